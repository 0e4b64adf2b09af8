#include "node/service_unary.h"

#include "base/assert.h"
#include "node/service_reader.h"

struct service_call *service_call_new(struct service *s, struct rpc_call *rpc)
{
    int err = service_check_leader(s, rpc);
    struct service_call *c;

    if (err != 0) {
        rpc_fail_err(rpc, err);
        return NULL;
    }
    c = arena_calloc(rpc_call_arena(rpc), 1, sizeof *c);
    if (c == NULL) {
        rpc_fail_err(rpc, KVS_E_NOMEM);
        return NULL;
    }
    c->service = s;
    c->rpc = rpc;
    service_login_read(s, rpc, &c->login);
    return service_caller(c, &c->caller) ? c : NULL;
}

/* --- Who may ---------------------------------------------------------------------------------- */

static struct auth_store *auth_of(const struct service_call *c)
{
    return apply_auth_store(node_apply(c->service->node));
}

bool service_caller(struct service_call *c, struct auth_caller *ret_caller)
{
    int err = service_login_caller(c->service, &c->login, ret_caller);

    if (err != 0) {
        service_fail(c, err);
    }
    return err == 0;
}

static bool permitted(struct service_call *c, int err)
{
    if (err != 0) {
        service_fail(c, err);
    }
    return err == 0;
}

bool service_permit_user(struct service_call *c)
{
    struct auth_caller caller;

    return service_caller(c, &caller) && permitted(c, auth_check_user(auth_of(c), &caller));
}

bool service_permit_root(struct service_call *c)
{
    struct auth_caller caller;

    return service_caller(c, &caller) && permitted(c, auth_check_root(auth_of(c), &caller));
}

int service_check_read(struct service_call *c, struct kvs_view key, struct kvs_view range_end)
{
    const char *prefixes = service_reader_of(c->rpc);
    struct auth_caller caller;
    int err;

    if (prefixes != NULL && !service_reader_may_read(prefixes, key, range_end)) {
        return KVS_E_PERMISSION_DENIED;
    }
    err = service_login_caller(c->service, &c->login, &caller);
    return err != 0 ? err : auth_check_read(auth_of(c), &caller, key, range_end);
}

bool service_permit_read(struct service_call *c, struct kvs_view key, struct kvs_view range_end)
{
    return permitted(c, service_check_read(c, key, range_end));
}

/* --- Writes and answers ----------------------------------------------------------------------- */

struct node_write *service_write(struct service_call *c)
{
    rpc_call_set_writes(c->rpc, true);
    c->u.write.arena = rpc_call_arena(c->rpc);
    c->u.write.caller = &c->caller;
    return &c->u.write;
}

void service_fail(struct service_call *c, int err)
{
    kvs_assert(err != 0);
    service_fail_rpc(c->rpc, err);
}

void service_fill_header(const struct service_call *c, struct kvs_header *header)
{
    kvs_revision revision = header->revision;

    *header = node_header(c->service->node);
    header->revision = revision;
}

/* Nobody waits any more: a client that tries again should not meet its first try later on. */
static void write_canceled(struct rpc_call *rpc)
{
    struct service_call *c = rpc_call_user(rpc);

    if (node_write_withdraw(c->service->node, &c->u.write)) {
        service_fail(c, KVS_E_CANCELED);
    }
}

static void write_fail(struct service_call *c, int err)
{
    if (c->u.write.result.limit != NULL) {
        rpc_fail(c->rpc, (enum rpc_status)kvs_err_grpc_status(err), c->u.write.result.limit);
    } else {
        service_fail(c, err);
    }
}

void service_write_submit(struct service_call *c, void (*cb)(struct node_write *w), int err)
{
    if (err != 0) {
        write_fail(c, err);
        return;
    }
    c->u.write.cb = cb;
    rpc_call_set_user(c->rpc, c);
    rpc_call_on_cancel(c->rpc, write_canceled);
}

bool service_write_ok(struct service_call *c)
{
    int err = c->u.write.status != 0 ? c->u.write.status : c->u.write.result.status;

    if (err != 0) {
        write_fail(c, err);
        return false;
    }
    return true;
}

bool service_decoded(struct service_call *c, int err)
{
    if (err == 0) {
        return true;
    }
    if (err == KVS_E_MALFORMED) {
        /* The words of a gRPC server in Go that cannot unmarshal a request. */
        rpc_fail(c->rpc, RPC_INTERNAL, "grpc: error while unmarshaling request");
    } else {
        service_fail(c, err);
    }
    return false;
}

void service_reply_buf(struct service_call *c, struct buf *b)
{
    if (b->failed) {
        buf_fini(b);
        service_fail(c, KVS_E_NOMEM);
        return;
    }
    rpc_reply(c->rpc, buf_take(b));
}

static void scan_canceled(struct rpc_call *rpc)
{
    node_scan_abandon(rpc_call_user(rpc));
}

bool service_scan_is_over(struct service_call *c, struct node_scan *scan, int *ret_err)
{
    *ret_err = node_scan(c->service->node, scan);
    if (*ret_err == KVS_E_AGAIN) {
        rpc_call_set_user(c->rpc, scan);
        rpc_call_on_cancel(c->rpc, scan_canceled);
    }
    return *ret_err != KVS_E_AGAIN;
}
