/* Volumes as members of a tar archive: volumes/NAME/..., and then volumes.sha256. Pods may change
 * the trees meanwhile. False sets errno, as for streams. */
#ifndef CLUSTER_BACKUP_VOLUMES_H
#define CLUSTER_BACKUP_VOLUMES_H

#include "cluster/backup/tar.h"

struct volumes {
    const char *folder;     /* each of its entries is a volume */
    yyjson_mut_val *others; /* {NAME: PATH} of those elsewhere; may be NULL */
    /* Unpacking may write into a volume's empty folder. A pod that has mounted it could redirect
     * those writes. */
    bool has_no_pods;
    /* For unpacking; each may be NULL. */
    const char *(*missing_disk)(const char *path); /* a sentence, or NULL if none is missing */
    yyjson_mut_val *claims;                        /* as claims.h lists them */
    size_t *n_kept;                                /* counts those that exist already */
};

/* False for a folder of the system, and for a path that is not absolute or has "." or "..". */
bool volumes_may_be_at(const char *path);
/* Roughly the bytes that volumes_pack would write. */
uint64_t volumes_size(const struct volumes *v);
bool volumes_pack(struct tar *t, const struct volumes *v);
/* Adds the volumes that are missing, once all are verified. `v->folder` NULL: only
 * verifies. */
bool volumes_unpack(struct tar *t, const struct volumes *v);

#define VOLUMES_PREFIX "volumes/"
#define VOLUMES_SUM    "volumes.sha256"

enum { VOLUMES_SUM_LEN = 64 };

#endif
