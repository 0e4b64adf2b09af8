#include "grpcproxy/roster.h"

#include <unistd.h>

#include "base/view.h"
#include "rpc/etcd_pb.h"

enum {
    ROSTER_AGAIN_MS = 1000, /* after a failure, as etcd's proxy */
    ROSTER_CALL_MS = 5000,
};

/* ---- the entry of this proxy: grant, put, then renew until that fails ---- */

static void roster_grant(struct roster *r);

static void roster_go_on(struct roster *r, void (*step)(struct roster *r), uint64_t after_ms)
{
    r->step = step;
    if (!r->stopped) {
        loop_timer_start(&r->next, after_ms);
    }
}

static void roster_on_time(struct loop_timer *t)
{
    struct roster *r = container_of(t, struct roster, next);

    r->step(r);
}

static void roster_fail(struct roster *r, const char *text)
{
    if (r->stopped) {
        return;
    }
    log_warn(r->log, "cannot register this proxy", LOG_STR("prefix", r->prefix),
             LOG_STR("error", text));
    roster_go_on(r, roster_grant, ROSTER_AGAIN_MS);
}

/* Frees `request`. */
static void roster_ask(struct roster *r, const char *path, struct buf *request)
{
    struct rpc_client *connection = upstream_pick(r->way->upstream, 0);
    int err = request->failed ? KVS_E_NOMEM : 0;

    if (connection == NULL) {
        roster_go_on(r, r->step, ROSTER_AGAIN_MS);
    } else if (err == 0) {
        err = rpc_client_unary(connection, &r->asked, path, buf_view(request), ROSTER_CALL_MS);
    }
    if (err != 0) {
        roster_fail(r, kvs_strerror(err));
    }
    buf_fini(request);
}

static void roster_on_renewed(struct rpc_client_call *asked,
                              enum rpc_status status,
                              const char *text,
                              struct kvs_view response)
{
    struct roster *r = container_of(asked, struct roster, asked);

    (void)response;
    if (r->renewed) {
        roster_go_on(r, r->step, (uint64_t)r->ttl_s * 1000 / 3);
    } else {
        roster_fail(r, status == RPC_OK ? "its lease has expired" : text);
    }
}

static void roster_on_renewal(struct rpc_client_call *asked, struct kvs_view message)
{
    struct roster *r = container_of(asked, struct roster, asked);
    struct kvs_lease_keepalive_resp resp;
    ARENA(a);

    r->renewed = etcd_pb_decode_lease_keepalive_resp(&a, message, &resp) == 0 && resp.ttl_s > 0;
}

/* A stream for each renewal: it may go to another member. */
static void roster_renew(struct roster *r)
{
    const struct kvs_lease_keepalive_req req = {r->lease};
    struct rpc_client *connection = upstream_pick(r->way->upstream, 0);
    BUF(b);
    int err;

    if (connection == NULL) {
        roster_go_on(r, roster_renew, ROSTER_AGAIN_MS);
        return;
    }
    r->renewed = false;
    r->asked.on_done = roster_on_renewed;
    r->asked.on_message = roster_on_renewal;
    etcd_pb_encode_lease_keepalive_req(&b, &req);
    err = b.failed
              ? KVS_E_NOMEM
              : rpc_client_stream_start(connection, &r->asked, "/etcdserverpb.Lease/LeaseKeepAlive",
                                        NULL, 0, ROSTER_CALL_MS);
    if (err != 0) {
        roster_fail(r, kvs_strerror(err));
    } else if (rpc_client_send(&r->asked, buf_view(&b)) == 0) {
        rpc_client_half_close(&r->asked);
    } else {
        rpc_client_cancel(&r->asked);
    }
}

static void roster_on_put(struct rpc_client_call *asked,
                          enum rpc_status status,
                          const char *text,
                          struct kvs_view response)
{
    struct roster *r = container_of(asked, struct roster, asked);

    (void)response;
    if (status != RPC_OK) {
        roster_fail(r, text);
        return;
    }
    log_info(r->log, "registered this proxy", LOG_STR("address", r->address),
             LOG_STR("prefix", r->prefix), LOG_U64("lease-ttl", r->ttl_s));
    roster_go_on(r, roster_renew, (uint64_t)r->ttl_s * 1000 / 3);
}

static void roster_put(struct roster *r)
{
    const struct roster_entry entry = {view_str(r->address), view_str(r->name)};
    struct kvs_put_req req = {.lease = r->lease};
    ARENA(a);
    BUF(key);
    BUF(value);
    struct buf b;

    buf_init(&b);
    roster_write(&entry, r->prefix, &key, &value);
    req.key = buf_view(&key);
    req.value = buf_view(&value);
    if (key.failed || value.failed || space_enter_key(&r->way->space, &a, &req.key) != 0) {
        b.failed = true;
    }
    etcd_pb_encode_put_req(&b, &req);
    r->asked.on_done = roster_on_put;
    roster_ask(r, "/etcdserverpb.KV/Put", &b);
}

static void roster_on_granted(struct rpc_client_call *asked,
                              enum rpc_status status,
                              const char *text,
                              struct kvs_view response)
{
    struct roster *r = container_of(asked, struct roster, asked);
    struct kvs_lease_grant_resp resp;
    ARENA(a);

    if (status == RPC_OK && etcd_pb_decode_lease_grant_resp(&a, response, &resp) == 0) {
        r->lease = resp.id;
        roster_go_on(r, roster_put, 1);
    } else {
        roster_fail(r, text);
    }
}

static void roster_grant(struct roster *r)
{
    const struct kvs_lease_grant_req req = {.ttl_s = r->ttl_s};
    struct buf b;

    buf_init(&b);
    etcd_pb_encode_lease_grant_req(&b, &req);
    r->asked.on_done = roster_on_granted;
    roster_ask(r, "/etcdserverpb.Lease/LeaseGrant", &b);
}

void roster_init(struct roster *r,
                 struct passage_way *way,
                 struct log *log,
                 const char *address,
                 const char *prefix,
                 unsigned ttl_s)
{
    *r = (struct roster){
        .way = way, .log = log, .address = address, .prefix = prefix, .ttl_s = ttl_s};
    if (gethostname(r->name, sizeof r->name - 1) != 0) {
        r->name[0] = '\0';
    }
    loop_timer_init(way->loop, &r->next, roster_on_time);
}

void roster_start(struct roster *r)
{
    if (r->prefix[0] != '\0') {
        roster_go_on(r, roster_grant, 1);
    }
}

void roster_stop(struct roster *r)
{
    r->stopped = true;
    loop_timer_stop(&r->next);
    rpc_client_cancel(&r->asked);
}
