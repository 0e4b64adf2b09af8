#include "node/service.h"

#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "node/contender.h"
#include "node/service_caller.h"
#include "node/service_reader.h"

/* A client that takes nothing of a long answer for so long. Meanwhile the store cannot reuse the
 * pages that the answer's view sees. */
#define SERVICE_STALL_MS 60000

static bool service_requires_leader(struct rpc_call *call)
{
    struct kvs_view value;

    /* The second name is how clients of etcd's gateway write the first. */
    return (rpc_call_header(call, "hasleader", &value) ||
            rpc_call_header(call, "grpc-metadata-hasleader", &value)) &&
           view_equal_str(value, "true");
}

int service_check_leader(struct service *s, struct rpc_call *call)
{
    if (replica_leader(node_replica(s->node)) == 0 && service_requires_leader(call)) {
        return KVS_E_NO_LEADER;
    }
    return 0;
}

/* Go clients recognize a learner's refusal, and try another endpoint, by its text and its code. The
 * code is UNAVAILABLE up to etcd 3.5 and FAILED_PRECONDITION from 3.6 on. */
void service_fail_rpc(struct rpc_call *call, int err)
{
    struct kvs_view version;

    if (err == KVS_E_NOT_SUPPORTED_FOR_LEARNER &&
        rpc_call_header(call, "client-api-version", &version) &&
        (view_equal_str(version, "3.4") || view_equal_str(version, "3.5"))) {
        rpc_fail(call, RPC_UNAVAILABLE, kvs_strerror(err));
    } else if (err == KVS_E_DAMAGED) {
        /* Clients then repeat a read at another member; they never repeat a write for it. */
        rpc_fail(call, RPC_UNAVAILABLE, "etcdserver: server stopped: stored data is damaged");
    } else {
        rpc_fail_err(call, err);
    }
}

bool service_stream_start(struct service *s,
                          struct service_stream *stream,
                          struct rpc_call *call,
                          const struct rpc_stream_ops *ops)
{
    int err =
        s->ending && !node_is_current(s->node) ? KVS_E_STOPPED : service_check_leader(s, call);

    if (err != 0) {
        rpc_fail_err(call, err);
        return false;
    }
    service_login_read(s, call, &stream->login);
    if (service_login_own(&stream->login) != 0) {
        rpc_fail_err(call, KVS_E_NOMEM);
        return false;
    }
    list_init(&stream->held);
    stream->call = call;
    stream->require_leader = service_requires_leader(call);
    list_push_back(&s->streams, &stream->link);
    rpc_call_set_user(call, stream);
    rpc_stream_start(call, ops);
    service_hold_stream(s, stream);
    return true;
}

void service_stream_end(struct service_stream *stream)
{
    list_remove(&stream->link);
    list_remove(&stream->held);
    service_login_free(&stream->login);
}

void service_end_streams(struct service *s, int err, bool only_require_leader)
{
    s->ending = s->ending || !only_require_leader;
    if (!only_require_leader) {
        contenders_end(s, err);
    }
    LIST_FOREACH_SAFE(it, after, &s->streams)
    {
        struct service_stream *stream = list_entry(it, struct service_stream, link);

        if (stream->require_leader || !only_require_leader) {
            rpc_stream_finish(stream->call, (enum rpc_status)kvs_err_grpc_status(err),
                              kvs_strerror(err));
        }
    }
    service_turn(s); /* a node that has failed takes no more turns */
}

void service_tick(struct service *s)
{
    uint64_t now_ms = loop_now_ms(s->loop);
    uint64_t patience_ms = 3 * (uint64_t)node_config(s->node)->election_ms;

    if (now_ms > SERVICE_STALL_MS) {
        service_end_ranges(s, now_ms - SERVICE_STALL_MS);
        service_end_backups(s, now_ms - SERVICE_STALL_MS);
    }
    if (replica_leader(node_replica(s->node)) != 0) {
        s->no_leader_since_ms = 0;
        return;
    }
    if (s->no_leader_since_ms == 0) {
        s->no_leader_since_ms = now_ms;
    } else if (now_ms - s->no_leader_since_ms >= patience_ms) {
        service_end_streams(s, KVS_E_NO_LEADER, true);
    }
}

static void method_enter(void *ctx, struct rpc_call *call)
{
    const struct service_method *m = ctx;

    if (!m->is_for_readers && service_reader_of(call) != NULL) {
        rpc_fail_err(call, KVS_E_PERMISSION_DENIED);
    } else if (m->kind == RPC_BIDI || !service_hold(m->service, call, m->lag, m->handler)) {
        m->handler(m->service, call);
    }
}

/* The exceptions are what an operator needs when the majority is lost. */
static enum service_lag method_lag(const char *path)
{
    static const char *const harmless[] = {
        "/etcdserverpb.Maintenance/Status", "/etcdserverpb.Maintenance/Hash",
        "/etcdserverpb.Maintenance/HashKV", "/etcdserverpb.Maintenance/Defragment",
        "/etcdserverpb.Cluster/MemberList",
    };

    for (size_t i = 0; i < ARRAY_LEN(harmless); i++) {
        if (strcmp(path, harmless[i]) == 0) {
            return SERVICE_LAG_HARMLESS;
        }
    }
    return strcmp(path, "/etcdserverpb.Maintenance/Snapshot") == 0 ? SERVICE_LAG_DELAYS
                                                                   : SERVICE_LAG_WAITS;
}

int service_method(struct service *s, const char *path, enum rpc_kind kind, rpc_handler handler)
{
    struct service_method *m = &s->methods[s->n_methods];

    kvs_assert(s->n_methods < SERVICE_METHODS_MAX);
    s->n_methods++;
    *m = (struct service_method){s, handler, kind, service_reader_may_call(path), method_lag(path)};
    return rpc_method(s->rpc, path, kind, method_enter, m);
}

int service_init(struct service *s, struct node *node, struct loop *loop, struct rpc_server *rpc)
{
    static int (*const parts[])(struct service *) = {
        service_kv_register,      service_watch_register,       service_lease_register,
        service_cluster_register, service_maintenance_register, service_auth_register,
        service_list_register,    service_recipe_register,      service_health_register,
        service_limits_register,
    };

    *s = (struct service){.node = node, .loop = loop, .rpc = rpc};
    list_init(&s->streams);
    list_init(&s->ranges);
    list_init(&s->backups);
    list_init(&s->contenders);
    list_init(&s->held);
    list_init(&s->held_streams);
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        int err = parts[i](s);

        if (err != 0) {
            return err;
        }
    }
    service_http_register(s);
    return 0;
}
