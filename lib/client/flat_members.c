/* The members of the cluster, in the flat API. */
#include "client/flat_int.h"

static void members_push(struct kvs_call *call,
                         const struct kvs_member_list_resp *resp,
                         const struct kvs_member *m)
{
    struct flat_batch batch = {.resp = resp,
                               .n_rows = 1,
                               .kv.key = m->name,
                               .header = resp->header,
                               .type = m->is_learner ? KVS_TYPE_LEARNER : KVS_TYPE_VOTER};

    batch.header.member_id = m->id;
    if (m->n_peer_urls > 0) {
        batch.kv.value = m->peer_urls[0];
    }
    flat_push(call, &batch);
}

static void
members_cb(void *ctx, const struct kvs_error *error, const struct kvs_member_list_resp *resp)
{
    for (size_t i = 0; error->code == 0 && i < resp->n_members; i++) {
        members_push(ctx, resp, &resp->members[i]);
    }
    flat_end(ctx, error->code, error->msg);
    flat_unref(ctx);
}

struct kvs_call *kvs_db_members(struct kvs_db *db)
{
    const struct kvs_member_list_req req = {.linearizable = true};
    struct kvs_call *call = flat_call_new(db, sizeof *call);

    if (flat_begin(call)) {
        flat_begun(call, kvs_member_list(db->client, &req, NULL, members_cb, call));
    }
    return call;
}

struct kvs_call *kvs_db_member_remove(struct kvs_db *db, uint64_t id)
{
    return flat_unary(db, CLIENT_MEMBER_REMOVE, &(struct kvs_member_remove_req){.id = id});
}
