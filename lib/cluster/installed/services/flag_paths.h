/* Finds the files and sockets that a server's flags name, also those named in its files. */
#ifndef CLUSTER_INSTALLED_FLAG_PATHS_H
#define CLUSTER_INSTALLED_FLAG_PATHS_H

#include "cluster/script/scratch.h"

struct flag_paths {
    /* For each value that may be the name of something to read; most are not. Returns whether to
     * look for further names in it. Files of ours are skipped. */
    bool (*input)(struct flag_paths *paths, const char *path);
    /* For each file, folder or socket that is written. `folder` is the one that has to allow it. */
    void (*output)(struct flag_paths *paths, const char *path, const char *folder);
    yyjson_mut_val *configs; /* internal: files that may name further ones */
};

/* `args` is a list of "--FLAG=VALUE". */
void flag_paths_visit(struct flag_paths *paths, yyjson_mut_val *args);
/* The value of one flag in such a list; "" if it has none. */
const char *flag_paths_value(yyjson_mut_val *args, const char *flag);

#endif
