/* What the first members of a cluster know without asking anybody, each of them the same: who they
 * are, Raft's configuration, and where the log begins. For a cluster that is founded
 * (kvs_node_open.c) and for one that is made of a snapshot (snapshot_restore.c). */
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "node/ident_info.h"
#include "node/kvs_node.h"

/* As with etcd's flags: empty is not given. */
static const char *first_peer_urls(const struct kvs_node_options *o)
{
    const char *urls = o->initial_advertise_peer_urls;

    return urls != NULL && *urls != '\0' ? urls : NULL;
}

/* A store of its own: one member that nobody connects to still needs an address for its id. */
const char *kvs_node_peer_urls(const struct kvs_node_options *o)
{
    const char *given = first_peer_urls(o);

    return given != NULL ? given : "http://localhost:2380";
}

const char *kvs_node_initial_cluster(const struct kvs_node_options *o, struct arena *arena)
{
    const char *peer = kvs_node_peer_urls(o);
    size_t len = strlen(o->name) + strlen(peer) + 2;
    char *text;

    if (o->initial_cluster != NULL && *o->initial_cluster != '\0') {
        return o->initial_cluster;
    }
    text = arena_alloc(arena, len);
    if (text != NULL) {
        (void)snprintf(text, len, "%s=%s", o->name, peer);
    }
    return text;
}

static int first_find_self(const struct kvs_node_options *o,
                           struct arena *arena,
                           const struct ident_cluster *cluster,
                           uint64_t *ret_member_id,
                           struct kvs_error *ret_error)
{
    const struct kvs_member *self = ident_find_name(cluster, o->name);
    const char *peers = first_peer_urls(o);
    struct kvs_view *urls = NULL;
    size_t n_urls = 0;

    if (peers != NULL && ident_parse_urls(peers, arena, &urls, &n_urls) != 0) {
        return error_set(ret_error, KVS_E_INVALID, "bad --initial-advertise-peer-urls");
    }
    if (self == NULL) {
        return error_set(ret_error, KVS_E_INVALID, KVS_NODE_NOT_FOUND_TEXT, o->name);
    }
    if (n_urls > 0 && !ident_has_urls(self, urls, n_urls)) {
        return error_set(ret_error, KVS_E_INVALID,
                         "--initial-cluster has other URLs for \"%s\" than "
                         "--initial-advertise-peer-urls=%s",
                         o->name, peers);
    }
    *ret_member_id = self->id;
    return 0;
}

int kvs_node_first_members(const struct kvs_node_options *o,
                           struct arena *arena,
                           struct ident_cluster *ret_cluster,
                           uint64_t *ret_member_id,
                           struct kvs_error *ret_error)
{
    const char *text = kvs_node_initial_cluster(o, arena);
    struct kvs_error error = {0};
    int err = text == NULL
                  ? KVS_E_NOMEM
                  : ident_parse_cluster(text, o->initial_cluster_token, arena, ret_cluster, &error);

    if (err != 0) {
        return error_set(ret_error, err, "%s", error.msg);
    }
    return first_find_self(o, arena, ret_cluster, ret_member_id, ret_error);
}

int kvs_node_first_conf(const struct ident_cluster *cluster, struct rcbuf **ret_conf)
{
    uint64_t ids[IDENT_MEMBERS_MAX];
    struct replica_state first;
    int err;

    for (size_t i = 0; i < cluster->n_members; i++) {
        ids[i] = cluster->members[i].id;
    }
    err = replica_bootstrap(ids, cluster->n_members, &first);
    return err != 0 ? err
                    : core_conf_entry_encode(&first.applied.conf, (struct kvs_view){0}, ret_conf);
}

/* The hard state comes first: a log that goes on after something must never be without it, or this
 * member would take part before it has met the others. */
int kvs_node_begin_log(struct wal *wal, uint64_t index, uint64_t term, size_t n_members)
{
    const struct wal_hard_state hard = {.term = term, .vote = replica_first_vote(n_members)};
    int err = wal_append(wal, &hard, NULL, 0);

    if (err == 0) {
        err = wal_reset(wal, index, term);
    }
    return err != 0 ? err : wal_sync(wal);
}
