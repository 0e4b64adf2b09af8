/* --force-new-cluster: a member whose cluster is lost goes on alone. Everything in its log counts,
 * whether a majority had it or not; then the others are recorded as removed, so that they stop if
 * they come back, and the log begins anew behind that. Started with the flag again after a crash,
 * it does the same again. */
#include "base/error.h"
#include "base/view.h"
#include "node/kvs_node.h"
#include "node/salvage.h"

int alone_apply_one(struct apply *a,
                    uint64_t index,
                    const struct core_entry *entry,
                    uint64_t now_ms)
{
    const struct apply_input input = {
        .index = index, .term = entry->term, .now_ms = now_ms, .owner = entry->owner};
    struct kvs_view context;
    struct apply_result result;
    struct core_conf conf;
    struct rcbuf *bare;
    int err;

    if (entry->type != CORE_ENTRY_CONFIG) {
        return apply_entry(a, &input, entry->data, &result);
    }
    err = core_conf_entry_decode(entry->data, &conf, &context);
    if (err == 0) {
        (void)replica_conf_id(context, &context);
        err = core_conf_entry_encode(&conf, (struct kvs_view){0}, &bare);
    }
    if (err == 0) {
        err = apply_conf(a, &input, rcbuf_view(bare), context, &result);
        rcbuf_unref(bare);
    }
    return err;
}

static int alone_apply_log(struct kvs_node *k, struct apply *a, const struct replica_state *state)
{
    uint64_t now_ms = clock_ms(loop_clock(k->loop));
    int err = 0;

    for (size_t i = 0; i < state->n_entries && err == 0; i++) {
        uint64_t index = state->first_index + i;

        if (index > mvcc_applied_index(k->store)) {
            err = alone_apply_one(a, index, &state->entries[i], now_ms);
        }
    }
    return err;
}

/* Addresses are those of the flags, as for a member that founds a cluster. It need not be in the
 * table: the log may end with its own removal. */
static int alone_take_members(struct kvs_node *k, struct apply *a)
{
    struct ident_cluster cluster = {.cluster_id = k->cluster_id, .n_members = 1};
    struct kvs_view *urls = NULL;
    struct rcbuf *conf;
    size_t n_urls = 0;
    int err = ident_parse_urls(kvs_node_peer_urls(&k->options), &k->arena, &urls, &n_urls);

    if (err != 0) {
        return err;
    }
    cluster.members[0] = (struct kvs_member){.id = k->member_id,
                                             .name = view_str(k->options.name),
                                             .peer_urls = urls,
                                             .n_peer_urls = n_urls,
                                             .client_urls = k->advertised,
                                             .n_client_urls = k->n_advertised};
    err = kvs_node_first_conf(&cluster, &conf);
    if (err == 0) {
        err = apply_refound(a, k->cluster_id, cluster.members, 1, rcbuf_view(conf));
        rcbuf_unref(conf);
    }
    return err;
}

static int alone_remove_others(struct kvs_node *k, struct apply *a)
{
    size_t n_members;
    size_t n_removed;
    const struct kvs_member *members = apply_members(a, &n_members);
    const uint64_t *removed = apply_members_removed(a, &n_removed);
    size_t n_ids = n_members + n_removed;
    uint64_t *ids = arena_calloc(&k->arena, n_ids, sizeof *ids);
    int err;

    if (ids == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < n_ids; i++) {
        ids[i] = i < n_members ? members[i].id : removed[i - n_members];
    }
    err = alone_take_members(k, a);
    for (size_t i = 0; i < n_ids && err == 0; i++) {
        err = ids[i] != k->member_id ? apply_refound_without(a, ids[i]) : 0;
    }
    return err;
}

static int alone_store(struct kvs_node *k)
{
    int err = 0;

    mvcc_flush(k->store);
    while (err == 0 && !mvcc_is_clean(k->store)) {
        (void)loop_turn(k->loop, true);
        err = mvcc_failure(k->store);
    }
    return err;
}

static int alone_begin_log(const struct kvs_node *k, struct kvs_node_log *log)
{
    const struct wal_hard_state hard = {.term = log->found.hard.term};
    int closed;
    int err = wal_append(log->wal, &hard, NULL, 0);

    if (err == 0) {
        err = wal_reset(log->wal, mvcc_stored_index(k->store), mvcc_stored_term(k->store));
    }
    if (err == 0) {
        err = wal_sync(log->wal);
    }
    closed = wal_close(log->wal);
    replica_state_fini(&log->state);
    *log = (struct kvs_node_log){0};
    return err != 0 ? err : closed;
}

int kvs_node_go_alone(struct kvs_node *k,
                      const char *wal_dir,
                      struct kvs_node_log *log,
                      struct kvs_error *ret_error)
{
    struct apply *apply = NULL;
    int err = apply_new(k->store, 0, &apply);

    if (err == 0) {
        err = alone_apply_log(k, apply, &log->state);
    }
    if (err == 0) {
        err = alone_remove_others(k, apply);
    }
    if (err == 0) {
        err = alone_store(k);
    }
    apply_free(apply);
    if (err == 0) {
        err = alone_begin_log(k, log);
    }
    if (err != 0) {
        return error_set(ret_error, err, "cannot create a one-member cluster from this member: %s",
                         kvs_strerror(err));
    }
    log_warn(
        k->log,
        "this member is now a one-member cluster; start it without --force-new-cluster from now on",
        LOG_HEX("local-member-id", k->member_id));
    return kvs_node_open_log(k, wal_dir, log, ret_error);
}
