/* HTTP beside gRPC on the same port: /health, /livez, /readyz, /version, /metrics, /debug/vars;
 * what is under /v3/ is service_gateway.c's. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include "base/assert.h"
#include "base/view.h"
#include "kvstore/node.h"
#include "node/service.h"
#include "node/service_metrics.h"

struct http_request {
    struct service *service;
    struct rpc_call *rpc;
    struct node_read read;
    void (*answer)(struct http_request *r, int err);
};

static void
http_reply_text(struct rpc_call *rpc, unsigned status, const char *type, const char *text)
{
    struct buf b;

    buf_init(&b);
    buf_append_str(&b, text);
    if (b.failed) {
        rpc_fail_err(rpc, KVS_E_NOMEM);
        return;
    }
    rpc_http_reply(rpc, status, type, NULL, 0, buf_take(&b));
}

void service_http_not_allowed(struct rpc_call *rpc, const char *allowed)
{
    const struct rpc_http_field allow = {"allow", allowed};
    struct buf b;

    buf_init(&b);
    buf_append_str(&b, "Method Not Allowed\n");
    if (b.failed) {
        rpc_fail_err(rpc, KVS_E_NOMEM);
        return;
    }
    rpc_http_reply(rpc, 405, "text/plain; charset=utf-8", &allow, 1, buf_take(&b));
}

static void http_read_cb(struct node_read *read)
{
    struct http_request *r = container_of(read, struct http_request, read);

    r->answer(r, read->status);
}

/* Asks whether reads can be served, locally or by the whole cluster, and answers. */
static void http_check(struct service *s,
                       struct rpc_call *rpc,
                       bool serializable,
                       void (*answer)(struct http_request *r, int err))
{
    struct http_request *r = arena_calloc(rpc_call_arena(rpc), 1, sizeof *r);
    int err;

    if (r == NULL) {
        rpc_fail_err(rpc, KVS_E_NOMEM);
        return;
    }
    r->service = s;
    r->rpc = rpc;
    r->answer = answer;
    r->read.cb = http_read_cb;
    err = node_read_check(s->node, true);
    if (err != 0 || serializable) {
        answer(r, err);
        return;
    }
    err = node_read(s->node, &r->read);
    if (err != 0) {
        answer(r, err);
    }
}

/* True if `item` ("name" or "name=value") is one of the query's. */
static bool http_query_has(struct rpc_call *rpc, const char *item)
{
    struct kvs_view query = rpc_http_query(rpc);
    const char *at = query.data;
    size_t left = query.len;
    size_t len = strlen(item);

    while (left > 0) {
        const char *end = memchr(at, '&', left);
        size_t n = end != NULL ? (size_t)(end - at) : left;

        if (n == len && memcmp(at, item, len) == 0) {
            return true;
        }
        if (end == NULL) {
            return false;
        }
        left -= n + 1;
        at = end + 1;
    }
    return false;
}

/* --- /health --- */

static const char *health_alarm(struct service *s, struct rpc_call *rpc)
{
    struct apply *apply = node_apply(s->node);

    if (apply_alarm_is_set(apply, KVS_ALARM_NOSPACE) && !http_query_has(rpc, "exclude=NOSPACE")) {
        return "ALARM NOSPACE";
    }
    if (apply_alarm_is_set(apply, KVS_ALARM_CORRUPT) && !http_query_has(rpc, "exclude=CORRUPT")) {
        return "ALARM CORRUPT";
    }
    return NULL;
}

static void health_reply(struct service *s, struct rpc_call *rpc, const char *reason)
{
    char body[256];

    if (reason == NULL) {
        node_stats(s->node)->health_success++;
    } else {
        node_stats(s->node)->health_failures++;
    }
    (void)snprintf(body, sizeof body, "{\"health\":\"%s\",\"reason\":\"%s\"}",
                   reason == NULL ? "true" : "false", reason == NULL ? "" : reason);
    http_reply_text(rpc, reason == NULL ? 200 : 503, "text/plain; charset=utf-8", body);
}

static void health_answer(struct http_request *r, int err)
{
    char reason[160];

    if (err != 0) {
        (void)snprintf(reason, sizeof reason, "RANGE ERROR:%s", kvs_strerror(err));
    }
    health_reply(r->service, r->rpc, err != 0 ? reason : NULL);
}

static void health_handle(struct service *s, struct rpc_call *rpc)
{
    bool serializable = http_query_has(rpc, "serializable=true");
    const char *alarm = health_alarm(s, rpc);
    char reason[160];

    if (alarm != NULL) {
        health_reply(s, rpc, alarm);
    } else if (!serializable && replica_leader(node_replica(s->node)) == 0) {
        health_reply(s, rpc, "RAFT NO LEADER");
    } else if (!serializable && node_stalled(s->node) != NULL) {
        (void)snprintf(reason, sizeof reason, "DISK STALLED:%s", node_stalled(s->node));
        health_reply(s, rpc, reason);
    } else {
        http_check(s, rpc, serializable, health_answer);
    }
}

/* --- /livez, /readyz --- */

static const char *probe_corruption(struct service *s, int err)
{
    (void)err;
    return apply_alarm_is_set(node_apply(s->node), KVS_ALARM_CORRUPT) ? "alarm activated: CORRUPT"
                                                                      : NULL;
}

static const char *probe_serializable(struct service *s, int err)
{
    (void)err;
    err = node_read_check(s->node, true);
    return err != 0 ? kvs_strerror(err) : NULL;
}

static const char *probe_linearizable(struct service *s, int err)
{
    if (node_stalled(s->node) != NULL) {
        return "skipped because a disk is stalled";
    }
    return err != 0 ? kvs_strerror(err) : NULL;
}

static const char *probe_disk(struct service *s, int err)
{
    (void)err;
    return node_stalled(s->node);
}

static const char *probe_learner(struct service *s, int err)
{
    (void)err;
    if (!node_serves(s->node)) {
        return "member is learner";
    }
    return node_has_settled(s->node) ? NULL : "the cluster still needs this member's vote";
}

/* What is wrong, or NULL. `err` is the outcome of a linearizable read, for whom it concerns. */
static const struct {
    const char *name;
    const char *(*find)(struct service *s, int err);
    bool live;  /* of /livez, too */
    bool reads; /* needs the read */
    bool quiet; /* not etcd's: listed when it fails */
} probes[] = {
    {"data_corruption", probe_corruption, false, false, false},
    {"serializable_read", probe_serializable, true, false, false},
    {"linearizable_read", probe_linearizable, false, true, false},
    {"non_learner", probe_learner, false, false, false},
    {"disk", probe_disk, false, false, true},
};

/* "/readyz/NAME" */
static bool probe_is_alone(struct rpc_call *rpc, size_t at)
{
    struct kvs_view path = rpc_call_path(rpc);
    const char *slash = memrchr(path.data, '/', path.len);
    size_t len = path.len - (size_t)(slash - (const char *)path.data);

    return view_equal_str(view_make(slash + 1, len - 1), probes[at].name);
}

/* "/readyz" has all, "/livez" those of a process that is alive, "/readyz/NAME" one. */
static bool probe_is_asked(struct rpc_call *rpc, size_t at)
{
    struct kvs_view path = rpc_call_path(rpc);
    char exclude[64];

    (void)snprintf(exclude, sizeof exclude, "exclude=%s", probes[at].name);
    return !http_query_has(rpc, exclude) &&
           (view_equal_str(path, "/readyz") ||
            (view_equal_str(path, "/livez") && probes[at].live) || probe_is_alone(rpc, at));
}

/* Who fails says all; else only who asks for it hears more than "ok". */
static void probe_answer(struct http_request *r, int err)
{
    bool verbose = http_query_has(r->rpc, "verbose") || http_query_has(r->rpc, "verbose=true");
    bool good = true;
    struct buf all;

    buf_init(&all);
    for (size_t i = 0; i < ARRAY_LEN(probes); i++) {
        const char *wrong;

        if (!probe_is_asked(r->rpc, i)) {
            continue;
        }
        wrong = probes[i].find(r->service, err);
        good = good && wrong == NULL;
        if (wrong == NULL && probes[i].quiet && !probe_is_alone(r->rpc, i)) {
            continue;
        }
        if (wrong == NULL) {
            buf_printf(&all, "[+]%s ok\n", probes[i].name);
        } else {
            buf_printf(&all, "[-]%s failed: %s\n", probes[i].name, wrong);
        }
    }
    buf_append_str(&all, good ? "ok\n" : "");
    buf_append_u8(&all, 0);
    http_reply_text(r->rpc, good ? 200 : 503, "text/plain; charset=utf-8",
                    all.failed || (good && !verbose) ? "ok\n" : (const char *)all.data);
    buf_fini(&all);
}

static void probe_handle(struct service *s, struct rpc_call *rpc)
{
    bool reads = false;

    for (size_t i = 0; i < ARRAY_LEN(probes); i++) {
        reads = reads || (probes[i].reads && probe_is_asked(rpc, i));
    }
    /* Who asks should not wait for a disk. */
    http_check(s, rpc, !reads || node_stalled(s->node) != NULL, probe_answer);
}

/* --- /version, /metrics, /debug/vars --- */

static void version_handle(struct service *s, struct rpc_call *rpc)
{
    char body[128];

    (void)s; /* the same for every node */
    (void)snprintf(body, sizeof body,
                   "{\"etcdserver\":\"%s\",\"etcdcluster\":\"%s\",\"storage\":\"%s\"}",
                   kvs_version(), kvs_version(), kvs_version());
    http_reply_text(rpc, 200, "application/json", body);
}

static void metrics_reply(struct service *s, struct rpc_call *rpc)
{
    struct buf b;

    buf_init(&b);
    service_metrics_write(s, &b);
    if (b.failed) {
        buf_fini(&b);
        rpc_fail_err(rpc, KVS_E_NOMEM);
        return;
    }
    rpc_http_reply(rpc, 200, "text/plain; version=0.0.4; charset=utf-8", NULL, 0, buf_take(&b));
}

struct metrics_request {
    struct service *service;
    struct rpc_call *rpc;
    struct node_census census;
};

static void metrics_counted_cb(struct node_census *census)
{
    const struct metrics_request *r = container_of(census, struct metrics_request, census);

    if (census->scan.status == KVS_E_STOPPED) {
        http_reply_text(r->rpc, 503, "text/plain; charset=utf-8", "the member is stopping\n");
    } else {
        metrics_reply(r->service, r->rpc);
    }
}

static void metrics_handle(struct service *s, struct rpc_call *rpc)
{
    struct metrics_request *r = arena_alloc(rpc_call_arena(rpc), sizeof *r);

    if (r == NULL) {
        rpc_fail_err(rpc, KVS_E_NOMEM);
        return;
    }
    *r = (struct metrics_request){.service = s, .rpc = rpc, .census.cb = metrics_counted_cb};
    if (!node_census(s->node, &r->census)) {
        metrics_reply(s, rpc);
    }
}

/* What etcd tells there of itself, but for Go's memory and the command line. */
static void debug_vars_handle(struct service *s, struct rpc_call *rpc)
{
    struct kvs_status_resp status;
    struct rlimit files = {0};
    const char *state;
    char body[512];
    int err = node_status(s->node, rpc_call_arena(rpc), &status);

    if (err != 0) {
        rpc_fail_err(rpc, err);
        return;
    }
    state = status.leader == 0                         ? "StateCandidate"
            : status.leader == status.header.member_id ? "StateLeader"
                                                       : "StateFollower";
    (void)getrlimit(RLIMIT_NOFILE, &files);
    (void)snprintf(body, sizeof body,
                   "{\n\"file_descriptor_limit\": %" PRIu64 ",\n"
                   "\"raft.status\": {\"id\":\"%" PRIx64 "\",\"term\":%" PRIu64
                   ",\"commit\":%" PRIu64 ",\"lead\":\"%" PRIx64
                   "\",\"raftState\":\"%s\",\"applied\":%" PRIu64 "}\n}\n",
                   (uint64_t)files.rlim_cur, status.header.member_id, status.raft_term,
                   status.raft_index, status.leader, state, status.raft_applied_index);
    http_reply_text(rpc, 200, "application/json; charset=utf-8", body);
}

static const struct {
    const char *path;
    void (*handle)(struct service *s, struct rpc_call *rpc);
} http_paths[] = {
    {"/health", health_handle},
    {"/livez", probe_handle},
    {"/livez/serializable_read", probe_handle},
    {"/readyz", probe_handle},
    {"/readyz/data_corruption", probe_handle},
    {"/readyz/serializable_read", probe_handle},
    {"/readyz/linearizable_read", probe_handle},
    {"/readyz/non_learner", probe_handle},
    {"/readyz/disk", probe_handle},
    {"/version", version_handle},
    {"/metrics", metrics_handle},
    {"/debug/vars", debug_vars_handle},
};

static void http_handle(void *ctx, struct rpc_call *rpc)
{
    struct kvs_view path = rpc_call_path(rpc);

    if ((rpc_call_listener_tag(rpc) != SERVICE_METRICS_PORT && !service_http_admit(ctx, rpc)) ||
        service_gateway_handle(ctx, rpc) || service_repair_handle(ctx, rpc)) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(http_paths); i++) {
        if (!view_equal_str(path, http_paths[i].path)) {
            continue;
        }
        if (view_equal_str(rpc_http_method(rpc), "GET")) {
            http_paths[i].handle(ctx, rpc);
        } else {
            service_http_not_allowed(rpc, "GET");
        }
        return;
    }
    http_reply_text(rpc, 404, "text/plain; charset=utf-8", "404 page not found\n");
}

void service_http_register(struct service *s)
{
    rpc_http(s->rpc, http_handle, s);
}
