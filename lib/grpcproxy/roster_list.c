/* MemberList: the proxies that are registered, or at least this one. */
#include "base/view.h"
#include "grpcproxy/roster.h"
#include "rpc/etcd_pb.h"

enum { LIST_MS = 5000 };

struct list_call { /* in the call's arena */
    struct roster *roster;
    struct rpc_call *call;
    struct rpc_client_call asked;
};

static void list_reply(struct list_call *c, struct roster_entry *entries, size_t n)
{
    struct arena *a = rpc_call_arena(c->call);
    struct kvs_member_list_resp resp = {.n_members = n};
    BUF(b);

    resp.members = arena_calloc(a, n, sizeof *resp.members);
    if (resp.members == NULL) {
        rpc_fail_err(c->call, KVS_E_NOMEM);
        return;
    }
    for (size_t i = 0; i < n; i++) {
        resp.members[i].name = entries[i].name;
        resp.members[i].client_urls = &entries[i].address;
        resp.members[i].n_client_urls = 1;
    }
    etcd_pb_encode_member_list_resp(&b, &resp);
    if (b.failed) {
        rpc_fail_err(c->call, KVS_E_NOMEM);
    } else {
        rpc_reply_copy(c->call, buf_view(&b));
    }
}

static void list_reply_self(struct list_call *c)
{
    struct roster_entry self = {view_str(c->roster->address), view_str(c->roster->name)};

    list_reply(c, &self, 1);
}

/* How many entries there are among the keys. */
static size_t
list_read(struct arena *a, struct kvs_view response, struct roster_entry **ret_entries)
{
    struct kvs_range_resp resp;
    struct roster_entry *entries;
    size_t n = 0;

    if (etcd_pb_decode_range_resp(a, response, &resp) != 0) {
        return 0;
    }
    entries = arena_calloc(a, resp.n_kvs, sizeof *entries);
    for (size_t i = 0; i < resp.n_kvs && entries != NULL; i++) {
        n += roster_read(resp.kvs[i].value, a, &entries[n]) ? 1 : 0;
    }
    *ret_entries = entries;
    return n;
}

static void list_on_done(struct rpc_client_call *asked,
                         enum rpc_status status,
                         const char *text,
                         struct kvs_view response)
{
    struct list_call *c = container_of(asked, struct list_call, asked);
    struct arena *a = rpc_call_arena(c->call);
    struct roster_entry *entries = NULL;
    struct kvs_view copy;
    size_t n = 0;

    (void)text; /* a proxy that cannot tell of the others is one all the same */
    if (status == RPC_OK && arena_copy(a, response, &copy) == 0) {
        n = list_read(a, copy, &entries);
    }
    if (n > 0) {
        list_reply(c, entries, n);
    } else {
        list_reply_self(c);
    }
}

static int list_ask(struct list_call *c, struct rpc_client *connection)
{
    struct passage_way *way = c->roster->way;
    struct arena *a = rpc_call_arena(c->call);
    struct space entries; /* all keys below the prefix */
    struct kvs_range_req req = {0};
    BUF(b);
    int err;

    buf_append_str(&b, c->roster->prefix);
    buf_append_str(&b, "/");
    err = b.failed ? KVS_E_NOMEM : arena_copy(a, buf_view(&b), &req.key);
    buf_clear(&b);
    if (err == 0) {
        err = space_init(&entries, req.key, a);
    }
    if (err == 0) {
        req.range_end = entries.end;
        err = space_enter_range(&way->space, a, &req.key, &req.range_end);
    }
    if (err == 0) {
        etcd_pb_encode_range_req(&b, &req);
        err = b.failed ? KVS_E_NOMEM
                       : rpc_client_unary(connection, &c->asked, "/etcdserverpb.KV/Range",
                                          buf_view(&b), LIST_MS);
    }
    return err;
}

void roster_list(void *ctx, struct rpc_call *call)
{
    struct roster *r = ctx;
    struct rpc_client *connection =
        r->prefix[0] != '\0' ? upstream_pick(r->way->upstream, 0) : NULL;
    struct list_call *c = arena_calloc(rpc_call_arena(call), 1, sizeof *c);

    if (c == NULL) {
        rpc_fail_err(call, KVS_E_NOMEM);
        return;
    }
    c->roster = r;
    c->call = call;
    c->asked.on_done = list_on_done;
    if (connection == NULL || list_ask(c, connection) != 0) {
        list_reply_self(c);
    }
}
