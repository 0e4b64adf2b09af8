/* `keelson restore`: makes this machine the first server of the cluster in a backup. */
#ifndef CLUSTER_INSTALLED_RESTORE_H
#define CLUSTER_INSTALLED_RESTORE_H

#include "cluster/installed/procedures/backup_source.h"
#include "cluster/installed/procedures/settings.h"
#include "cluster/installed/procedures/steps.h"
#include "cluster/installed/procedures/succession.h"

struct restore {
    struct task task; /* only `is_dry_run` is for the caller to set */
    const struct settings_flags *flags;
    enum succession_mode mode;

    /* The caller of restore_cluster sets these too. */
    struct backup_source source;
    const struct given *given;
    yyjson_mut_val *state; /* as from backup_source_read */
    /* For the snapshot of another product. If not NULL, these write the store, and adapt its
     * objects once the API server runs. */
    bool (*write_store)(struct restore *r);
    bool (*adapt_objects)(struct restore *r, struct api *api);

    struct keys *keys;
    const char *other_nodes;
    yyjson_mut_val *vacant; /* claims for token_create */
};

bool restore_backup(struct restore *r, const char *file, const struct backup_flags *backup);
/* `description` completes "Restored the backup of". */
bool restore_cluster(struct restore *r, const char *description);

/* Replaces this machine's store with the one in a backup, whose state must equal `state`. */
bool restore_store(const struct host *h, struct backup_source *source, yyjson_mut_val *state);
/* Frees the leases and the lock that the servers from before a restore have held. */
bool restore_release_leases(struct api *api);

#endif
