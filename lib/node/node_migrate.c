/* When a store of format 1 is rewritten in format 2: once all members can read it, because
 * snapshots are copies of the file (docs/internals/decisions/018-levels.md). */
#include "node/node_int.h"
#include "node/node_level.h"

#define MIGRATE_BYTES_PER_MS 16384 /* a slow disk */
#define MIGRATE_RETRY_MS     60000

/* Only a member that has caught up knows who the others are. */
static bool migrate_is_allowed(struct node *n)
{
    struct kvs_view context;

    return node_is_ready(n) && apply_member_find(n->apply, n->config.member_id) != NULL &&
           replica_conf_next(n->replica, mvcc_applied_index(n->mvcc), &context) == 0 &&
           node_feature_check(n, FEATURE_FORMAT_2, NULL, NULL) == 0;
}

/* A member stores nothing while it migrates, and all become free to do so at the same moment. They
 * go one after the other, so that a majority keeps accepting writes. */
static uint64_t migrate_delay_ms(struct node *n)
{
    const struct core_set *voters = &replica_conf(n->replica)->voters;
    struct backend_size file;
    size_t overlay_bytes;
    uint64_t place = 0;

    while (place < voters->n && voters->ids[place] != n->config.member_id) {
        place++;
    }
    mvcc_get_size(n->mvcc, &file, &overlay_bytes);
    return place * (file.in_use_bytes / MIGRATE_BYTES_PER_MS);
}

static void migrate_ended(struct node *n, int err, uint64_t now_ms)
{
    n->migration = 0;
    n->migrate_at_ms = err != 0 ? now_ms + MIGRATE_RETRY_MS : 0;
    if (err != 0) {
        log_warn(n->env.log, "cannot migrate the store to format 2; keeping format 1 and retrying",
                 LOG_STR("error", kvs_strerror(err)));
    } else if (mvcc_format(n->mvcc) == MVCC_FORMAT_OWN) {
        log_info(n->env.log, "migrated the store to format 2");
    }
}

void node_migrate_tick(struct node *n, uint64_t now_ms)
{
    struct mvcc_data_size size;
    int err;

    if (n->migration != 0) {
        if (mvcc_has_shrunk(n->mvcc, n->migration, &err)) {
            migrate_ended(n, err, now_ms);
        }
        return;
    }
    if (mvcc_format(n->mvcc) != MVCC_FORMAT_FIRST || !migrate_is_allowed(n)) {
        return;
    }
    if (n->migrate_at_ms == 0) {
        n->migrate_at_ms = now_ms + migrate_delay_ms(n);
    }
    if (now_ms < n->migrate_at_ms) {
        return;
    }
    mvcc_get_data_size(n->mvcc, &size);
    err = node_copy_check_room(n, size.in_use_bytes);
    if (err != 0) {
        migrate_ended(n, err, now_ms);
    } else {
        log_info(n->env.log, "migrating the store to format 2");
        n->migration = mvcc_migrate(n->mvcc);
    }
}
