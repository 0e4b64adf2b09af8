/* Compression of whole files. Blocking; any thread. */
#ifndef GZIP_FILE_H
#define GZIP_FILE_H

#include <stdbool.h>

/* Replaces `path` with "`path`.gz", which is first written as "`path`.tmp". A symbolic link is an
 * error unless `follow_link` is set; then the link is replaced and its target is kept. KVS_E_IO:
 * `path` is unchanged, and no temporary file remains. */
int gzip_file(const char *path, bool follow_link);

#endif
