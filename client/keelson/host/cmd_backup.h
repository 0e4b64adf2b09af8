/* keelson backup, and how it and keelson restore find a backup. False means exit status 1. */
#ifndef KEELSON_HOST_CMD_BACKUP_H
#define KEELSON_HOST_CMD_BACKUP_H

#include "cluster/backup/place.h"
#include "cluster/installed/content/archive.h"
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
    yyjson_mut_val *origin; /* with --from: migrate/origin.h */
};

/* `given` is the result of settings_gather, or NULL. */
bool backup_source_open(struct backup_source *s,
                        const char *path,
                        const struct backup_flags *flags,
                        yyjson_mut_val *given);
/* archive_read, from the beginning. */
yyjson_mut_val *backup_source_read(const struct backup_source *s);

/* `place` may be NULL in these two. */
bool cmd_backup(const char *place, const struct backup_flags *flags);
bool cmd_backup_list(const char *place, const struct backup_flags *flags);
bool cmd_backup_verify(const char *path, const struct backup_flags *flags);
bool cmd_backup_new_key(const char *path);
bool cmd_backup_scheduled(void);

#endif
