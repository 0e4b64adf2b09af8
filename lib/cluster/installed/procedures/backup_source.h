/* Finds and reads a backup, with the settings of this member, or else of the configuration file. */
#ifndef CLUSTER_INSTALLED_BACKUP_SOURCE_H
#define CLUSTER_INSTALLED_BACKUP_SOURCE_H

#include "cluster/backup/place.h"
#include "cluster/installed/content/archive.h"
#include "cluster/installed/state/given.h"
#include "cluster/installed/state/state.h"
#include "flags/flags.h"

/* NULL: not given. */
struct backup_flags {
    const char *endpoint;
    const char *region;
    const char *ca;
    const char *key;
    const char *only;
    const char *from;
    struct flag_list encrypt_to;
    bool volumes;
};

struct backup_source {
    struct s3 *s3;
    struct archive archive;
};

/* Changes the setting `backup` for one command. The caller does not save it. */
bool backup_source_apply_flags(struct cluster_state *cluster, const struct backup_flags *flags);
/* The state from which a place is opened. `path` and `given` may be NULL. */
bool backup_source_settings(struct host *ret_host,
                            const char *path,
                            const struct backup_flags *flags,
                            const struct given *given);
/* `given` may be NULL. */
bool backup_source_open(struct backup_source *s,
                        const char *path,
                        const struct backup_flags *flags,
                        const struct given *given);
/* archive_read, from the beginning. */
yyjson_mut_val *backup_source_read(const struct backup_source *s);

#endif
