/* A member adds a process without data.
 *
 *   read the members -> remove the former member at that address, if any -> add
 *
 * The former member has lost its log or never had one. It is not revived, since it may have voted
 * (decision 014); the newcomer has a new id. */
#include "node/ident_info.h"
#include "node/node_int.h"

static void admit_step(struct node_admission *a, int status);

static void admit_read_cb(struct node_read *read)
{
    admit_step(container_of(read, struct node_admission, read), read->status);
}

static void admit_change_cb(struct node_change *change)
{
    admit_step(container_of(change, struct node_admission, change), change->status);
}

static int admit_remove(struct node_admission *a, uint64_t id)
{
    if (id == a->node->config.member_id || node_peer_is_connected(a->node, id)) {
        return KVS_E_PEER_URL_EXISTS;
    }
    log_warn(a->node->env.log, "replacing a member that has come back without its data",
             LOG_HEX("peer-id", id), LOG_HEX("new-id", a->id));
    a->change =
        (struct node_change){.cb = admit_change_cb, .type = NODE_CHANGE_REMOVE, .member_id = id};
    return node_change_members(a->node, &a->change);
}

static int admit_change(struct node_admission *a)
{
    size_t n_members;
    const struct kvs_member *members = apply_members(a->node->apply, &n_members);

    for (size_t i = 0; i < n_members; i++) {
        if (ident_has_urls(&members[i], &a->url, 1)) {
            return admit_remove(a, members[i].id);
        }
    }
    a->change = (struct node_change){.cb = admit_change_cb,
                                     .type = NODE_CHANGE_JOIN,
                                     .member_id = a->id,
                                     .peer_urls = &a->url,
                                     .n_peer_urls = 1};
    return n_members < IDENT_MEMBERS_MAX ? node_change_members(a->node, &a->change)
                                         : KVS_E_TOO_LONG;
}

static void admit_step(struct node_admission *a, int status)
{
    if (status == 0 && apply_member_find(a->node->apply, a->id) == NULL) {
        /* The question of a killed process must not remove its successor. */
        status = a->is_awaited(a) ? admit_change(a) : KVS_E_CANCELED;
        if (status == 0) {
            return;
        }
    }
    a->status = status;
    a->cb(a);
}

int node_admit(struct node *n, struct node_admission *a)
{
    a->node = n;
    a->read.cb = admit_read_cb;
    return node_read_cluster(n, &a->read);
}
