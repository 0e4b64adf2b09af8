/* Who this member is, and the log that says so. In this order: the log's header (a restart); the
 * cluster's answer (joining, kvs_node_join.c); the initial cluster's flags (a new cluster, which is
 * made durable before anything is started). */
#include <inttypes.h>

#include "base/error.h"
#include "base/rand.h"
#include "node/kvs_node.h"

enum { IDENTITY_MEMORY_SEGMENT_BYTES = 256 * 1024 };

uint64_t kvs_node_random_id(const struct kvs_node *k)
{
    struct rng rng;

    rng_init(&rng, k->seed + k->n_identities);
    return rng_next(&rng) | 1;
}

int kvs_node_identify_new(struct kvs_node *k, struct kvs_error *ret_error)
{
    int err = kvs_node_first_members(&k->options, &k->arena, &k->cluster, &k->member_id, ret_error);

    if (err == 0 && k->options.join_secret == NULL) {
        k->cluster_id = k->cluster.cluster_id;
    } else if (err == 0 && k->cluster_id == 0) {
        /* A founder that has lost its data must not pass for a member of its former cluster. */
        k->cluster_id = kvs_node_random_id(k);
    }
    return err;
}

/* Log and store belong together: neither may have been lost or replaced without the other. A log
 * that was lost is empty at the next start, too: it was made by the one that refused. */
static int identity_check_log(const struct kvs_node_log *log,
                              uint64_t stored_index,
                              struct kvs_error *ret_error)
{
    bool is_new = log->found.last_index == 0 && log->found.hard.term == 0;

    if (is_new && stored_index > 0) {
        return error_set(ret_error, KVS_E_DAMAGED,
                         "the store has entries up to %" PRIu64 ", but the log is missing",
                         stored_index);
    }
    if (log->found.base_index > stored_index && log->found.last_index > 1) {
        return error_set(ret_error, KVS_E_DAMAGED,
                         "entries are missing: the log starts after entry %" PRIu64
                         ", but the store ends at entry %" PRIu64,
                         log->found.base_index, stored_index);
    }
    return 0;
}

int kvs_node_open_log(struct kvs_node *k,
                      const char *dir,
                      struct kvs_node_log *log,
                      struct kvs_error *ret_error)
{
    uint64_t stored_index = mvcc_stored_index(k->store);
    uint64_t keep = k->options.snapshot_count;
    const struct wal_options options = {
        .dir = dir,
        .disk = disk_posix(),
        .log = k->log,
        .cluster_id = k->cluster_id,
        .member_id = k->member_id,
        .from_index = stored_index > keep ? stored_index - keep : 0,
        .segment_bytes_first = k->options.in_memory ? IDENTITY_MEMORY_SEGMENT_BYTES : 0,
        .segment_bytes_max = k->options.in_memory ? IDENTITY_MEMORY_SEGMENT_BYTES : 0,
        .on_entry = replica_state_entry,
        .ctx = &log->state,
    };
    int err = wal_open(&options, &log->found, &log->wal, ret_error);

    if (err != 0) {
        return err;
    }
    err = identity_check_log(log, stored_index, ret_error);
    if (err != 0) {
        return err;
    }
    k->cluster_id = log->found.cluster_id;
    k->member_id = log->found.member_id;
    log->state.hard = (struct core_hard_state){
        .term = log->found.hard.term,
        .vote = log->found.hard.vote,
        .commit = log->found.hard.commit,
    };
    return 0;
}

/* A new cluster's first entry is the same everywhere, so that it need not be agreed upon. */
int kvs_node_found_log(struct kvs_node_log *log, size_t n_members)
{
    const struct wal_hard_state hard = {.term = 1, .vote = replica_first_vote(n_members)};
    int err = kvs_node_begin_log(log->wal, 1, 1, n_members);

    log->state.hard = (struct core_hard_state){.term = 1, .vote = hard.vote, .commit = 1};
    /* Once more: a salvage tells this log from a restored one by it (wal_remains.c). */
    err = err != 0 ? err : wal_append(log->wal, &hard, NULL, 0);
    return err != 0 ? err : wal_sync(log->wal);
}

int kvs_node_found_store(struct kvs_node *k)
{
    struct rcbuf *conf = NULL;
    int err = kvs_node_first_conf(&k->cluster, &conf);

    if (err == 0) {
        err = apply_bootstrap(node_apply(k->node), k->cluster_id, k->cluster.members,
                              k->cluster.n_members, rcbuf_view(conf));
        rcbuf_unref(conf);
    }
    if (err == 0) {
        mvcc_flush(node_mvcc(k->node));
        err = mvcc_is_storing(node_mvcc(k->node)) ? 0 : KVS_E_NOMEM;
    }
    while (err == 0 && !mvcc_is_clean(node_mvcc(k->node))) {
        (void)loop_turn(k->loop, true);
        err = mvcc_failure(node_mvcc(k->node));
    }
    return err;
}

int kvs_node_identify(struct kvs_node *k, const char *wal_dir, struct kvs_error *ret_error)
{
    if (wal_exists(disk_posix(), wal_dir) || k->options.join_urls != NULL) {
        return 0; /* the log says who we are, or kvs_node_enter will */
    }
    return k->options.initial_cluster_existing ? kvs_node_identify_joining(k, ret_error)
                                               : kvs_node_identify_new(k, ret_error);
}
