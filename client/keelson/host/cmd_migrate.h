/* keelson migrate; commands.c describes it. False means exit status 1. */
#ifndef KEELSON_HOST_CMD_MIGRATE_H
#define KEELSON_HOST_CMD_MIGRATE_H

#include "cluster/installed/procedures/settings.h"

struct migrate_flags {
    const char *token; /* may be NULL */
    struct flag_list stopped;
    bool yes;
    bool dry_run;
    bool stop;
    bool undo;
};

/* `server` is NULL on the first server. */
bool cmd_migrate(const char *server,
                 const struct migrate_flags *flags,
                 const struct settings_flags *settings);

#endif
