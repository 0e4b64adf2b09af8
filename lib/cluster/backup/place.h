/* Where backups are: paths of this machine if `s3` is NULL, else URLs in that store. */
#ifndef CLUSTER_BACKUP_PLACE_H
#define CLUSTER_BACKUP_PLACE_H

#include "cluster/backup/s3.h"

/* An unfinished file has this and six more characters after its name. */
#define PLACE_UNFINISHED ".unfinished-"

static inline bool place_is_s3(const char *path)
{
    return view_starts_with(view_str(path), S3_SCHEME);
}

/* Whether a name has one of the endings of backups. */
bool place_names_backup(const char *name);
/* In a store, whether it is a bucket or ends with a slash. */
bool place_is_folder(const char *path);
/* `path` with a slash at its end. */
const char *place_folder(const char *path);
/* The names in such a folder that begin with `start`. */
yyjson_mut_val *place_list(const struct s3 *s3, const char *folder, const char *start);
/* Refuses a name that exists. A file is read back from its disk before it gets its name; a store
 * verifies the checksum of each part. */
bool place_write(const struct s3 *s3,
                 const char *path,
                 uint64_t expected_bytes, /* as for s3_write */
                 s3_content_fn *content,
                 const void *argument);
/* NULL sets errno. */
FILE *place_read(const struct s3 *s3, const char *path);
bool place_remove(const struct s3 *s3, const char *path);

#endif
