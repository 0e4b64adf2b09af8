/* A member adds a process that has proved, by TLS, that it knows the join secret.
 *
 *   read the members -> remove the former member at that address, if any -> add -> describe
 *
 * The former member has lost its log or never had one. It is not revived, since it may have voted
 * (decision 014); the newcomer has a new id. */
#include "base/alloc.h"
#include "base/view.h"
#include "node/ident_info.h"
#include "node/kvs_node.h"

struct admission {
    struct kvs_node *k;
    struct peer_question *question;
    struct node_read read;
    struct node_change change;
    uint64_t id;
    struct kvs_view url; /* of `url_bytes` */
    char url_bytes[];
};

static void admit_step(struct admission *a, int status);

static void admit_finish(struct admission *a, int status)
{
    BUF(out);

    buf_append_le32(&out, (uint32_t)status);
    if (status == 0) {
        size_t n_members;
        const struct kvs_member *members = apply_members(node_apply(a->k->node), &n_members);

        ident_info_encode(&out, members, n_members, replica_conf(node_replica(a->k->node)));
    }
    peer_question_answer(a->question, out.failed ? (struct kvs_view){0} : buf_view(&out));
    kvs_free(a);
}

static void admit_read_cb(struct node_read *read)
{
    admit_step(container_of(read, struct admission, read), read->status);
}

static void admit_change_cb(struct node_change *change)
{
    admit_step(container_of(change, struct admission, change), change->status);
}

static int admit_remove(struct admission *a, uint64_t id)
{
    struct transport *t = peer_transport_base(a->k->transport);
    struct transport_peer_stats stats;

    if (id == a->k->member_id || (t->ops->peer_stats(t, id, &stats) && stats.connected)) {
        return KVS_E_PEER_URL_EXISTS;
    }
    log_warn(a->k->log, "replacing a member that has come back without its data",
             LOG_HEX("peer-id", id), LOG_HEX("new-id", a->id));
    a->change =
        (struct node_change){.cb = admit_change_cb, .type = NODE_CHANGE_REMOVE, .member_id = id};
    return node_change_members(a->k->node, &a->change);
}

static int admit_change(struct admission *a)
{
    size_t n_members;
    const struct kvs_member *members = apply_members(node_apply(a->k->node), &n_members);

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
    return n_members < IDENT_MEMBERS_MAX ? node_change_members(a->k->node, &a->change)
                                         : KVS_E_TOO_LONG;
}

static void admit_step(struct admission *a, int status)
{
    if (status == 0 && apply_member_find(node_apply(a->k->node), a->id) == NULL) {
        /* The question of a killed process must not remove its successor. */
        status = peer_question_is_awaited(a->question) ? admit_change(a) : KVS_E_CANCELED;
        if (status == 0) {
            return;
        }
    }
    admit_finish(a, status);
}

void kvs_node_admit(void *ctx, struct peer_question *question, uint64_t id, struct kvs_view url)
{
    struct kvs_node *k = ctx;
    struct admission *a = k->node != NULL ? kvs_malloc(sizeof *a + url.len) : NULL;
    int err;

    if (a == NULL) {
        peer_question_answer(question, (struct kvs_view){0});
        return;
    }
    *a = (struct admission){.k = k, .question = question, .read.cb = admit_read_cb, .id = id};
    a->url = view_make(memcpy(a->url_bytes, url.data, url.len), url.len);
    err = node_read_cluster(k->node, &a->read);
    if (err != 0) {
        admit_finish(a, err);
    }
}
