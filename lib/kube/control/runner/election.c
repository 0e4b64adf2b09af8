#include "kube/control/runner/election.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/arena.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/saturate.h"
#include "base/view.h"
#include "kube/control/runner/refusal.h"
#include "kube/object/json/json.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/timestamp.h"

enum { LEASE_MS = 15000, RENEW_MS = 10000, RETRY_MS = 2000, NOT_FOUND = 404, TEXT_MAX = 256 };
enum { FIRST_LOOK_MS = 500 }; /* A small cluster is loaded by then, and its API server is up. */

#define NS_PER_MS UINT64_C(1000000)
#define NS_PER_S  UINT64_C(1000000000)

/* A cache that has not yet seen the write that won the lease. */
struct election_wait {
    struct kube_cache_wait wait;
    struct control_election *election;
};

struct control_election {
    struct control_election_options options;
    char identity[TEXT_MAX];
    struct loop_timer timer;
    struct kube_call call;
    bool busy;        /* with a call */
    bool leading;     /* holds the lease */
    bool is_ready;    /* and its caches have caught up: `lead` has been called */
    bool is_observer; /* it has never tried to write */
    bool closing;
    bool released;               /* the lease, or tried to */
    struct election_wait *waits; /* by kube_resource_index */
    size_t n_behind;             /* of the waits */
    uint64_t renewed_ns;         /* monotonic: begin of the last write that succeeded */
    uint64_t asked_ns;           /* begin of the write under way */
    /* The lease as last seen, and since when it has not changed. */
    char version[32];
    char holder[TEXT_MAX];
    char acquired[KUBE_TIME_TEXT_MAX];
    int64_t transitions;
    uint64_t seen_ns;
    uint64_t lease_ms;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

static uint64_t election_now(const struct control_election *e)
{
    return clock_ns(e->options.clock);
}

bool control_election_is_leading(const struct control_election *e)
{
    return e->is_ready;
}

/* --- the lease as it is ----------------------------------------------------------------------- */

static void election_copy(char *to, size_t size, struct kvs_view text)
{
    (void)snprintf(to, size, "%.*s", (int)text.len, text.len == 0 ? "" : (const char *)text.data);
}

/* A lease that cannot be read counts as held by nobody. */
static void election_read(struct control_election *e, struct kvs_view json)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = NULL;
    yyjson_mut_val *root;
    yyjson_mut_val *spec;
    yyjson_mut_val *duration;
    struct kvs_view version;

    if (kube_json_read(json, &limits, kube_json_heap(), &doc, NULL) != 0) {
        return;
    }
    root = yyjson_mut_doc_get_root(doc);
    spec = kube_json_get(root, "spec");
    version = kube_meta_resource_version(root);
    if (!view_equal_str(version, e->version)) {
        election_copy(e->version, sizeof e->version, version);
        e->seen_ns = election_now(e);
    }
    election_copy(e->holder, sizeof e->holder, kube_json_get_str(spec, "holderIdentity"));
    election_copy(e->acquired, sizeof e->acquired, kube_json_get_str(spec, "acquireTime"));
    e->transitions = kube_json_get_int(spec, "leaseTransitions", 0);
    duration = kube_json_get(spec, "leaseDurationSeconds");
    e->lease_ms = yyjson_mut_is_int(duration) && yyjson_mut_get_sint(duration) > 0
                      ? (uint64_t)yyjson_mut_get_sint(duration) * 1000
                      : e->options.lease_ms;
    yyjson_mut_doc_free(doc);
}

/* --- leading ---------------------------------------------------------------------------------- */

static void election_forget_waits(struct control_election *e)
{
    for (size_t i = 0; e->waits != NULL && i < kube_resource_count(); i++) {
        if (e->waits[i].election != NULL) {
            kube_cache_wait_cancel(&e->waits[i].wait);
        }
    }
    kvs_free(e->waits);
    e->waits = NULL;
    e->n_behind = 0;
}

static void election_lose(struct control_election *e)
{
    bool was_ready = e->is_ready;

    kvs_assert(e->leading && !e->closing);
    e->leading = false;
    e->is_ready = false;
    election_forget_waits(e);
    log_warn(e->options.log, "leadership lost", LOG_STR("lease", e->options.name));
    if (was_ready) {
        e->options.lost(e->options.ctx); /* may close `e` */
    }
}

static void election_lead(struct control_election *e)
{
    kvs_assert(e->leading && !e->is_ready && !e->closing);
    e->is_ready = true;
    log_info(e->options.log, "leading", LOG_STR("lease", e->options.name),
             LOG_STR("identity", e->identity));
    e->options.lead(e->options.ctx);
}

static void election_caught_up(struct kube_cache_wait *wait)
{
    struct election_wait *w = container_of(wait, struct election_wait, wait);
    struct control_election *e = w->election;

    w->election = NULL;
    kvs_assert(e->n_behind > 0);
    if (--e->n_behind == 0) {
        election_lead(e);
    }
}

/* The last leader wrote nothing after the write that won the lease here. Once the caches have seen
 * that, they show all that it did, and nothing is done twice. False without memory. */
static bool election_catch_up(struct control_election *e)
{
    struct kube_client *client = e->options.client;
    uint64_t revision = strtoull(e->version, NULL, 10);
    size_t n_behind = 0;

    e->waits = kvs_calloc(kube_resource_count(), sizeof *e->waits);
    if (e->waits == NULL) {
        return false;
    }
    for (size_t i = 0; i < kube_resource_count(); i++) {
        struct kube_cache *cache = kube_client_cache(client, kube_resource_at(i));

        if (cache != NULL && !cache->unserved && cache->revision < revision) {
            n_behind++;
            e->waits[i].election = e;
            e->waits[i].wait.cb = election_caught_up;
            kube_client_wait(client, cache, &e->waits[i].wait, revision);
        }
    }
    e->n_behind = n_behind; /* waits end later, never inside the call */
    return true;
}

/* A cache that the client has given up since the win would never catch up. */
static void election_skip_unserved(struct control_election *e)
{
    for (size_t i = 0; e->n_behind > 0 && i < kube_resource_count(); i++) {
        if (e->waits[i].election != NULL &&
            kube_client_cache(e->options.client, kube_resource_at(i))->unserved) {
            bool is_last = e->n_behind == 1;

            kube_cache_wait_cancel(&e->waits[i].wait);
            election_caught_up(&e->waits[i].wait);
            if (is_last) {
                return; /* `lead` may have closed `e` */
            }
        }
    }
}

static void election_win(struct control_election *e)
{
    e->renewed_ns = e->asked_ns;
    if (e->leading) {
        election_skip_unserved(e);
        return;
    }
    election_forget_waits(e);
    e->leading = election_catch_up(e); /* without memory it wins again, later */
    if (e->leading && e->n_behind == 0) {
        election_lead(e);
    }
}

/* --- calls ------------------------------------------------------------------------------------ */

static void election_end(struct control_election *e)
{
    void (*cb)(void *ctx) = e->close_cb;
    void *ctx = e->close_ctx;

    kvs_assert(e->closing && !e->busy);
    loop_timer_stop(&e->timer);
    election_forget_waits(e);
    kvs_free(e);
    if (cb != NULL) {
        cb(ctx);
    }
}

static void election_send(struct control_election *e,
                          const char *method,
                          struct buf *body,
                          void (*cb)(struct kube_call *c))
{
    char path[TEXT_MAX];
    bool is_new = strcmp(method, "POST") == 0;

    kvs_assert(!e->busy);
    (void)snprintf(path, sizeof path, "/apis/coordination.k8s.io/v1/namespaces/%s/leases%s%s",
                   e->options.namespace, is_new ? "" : "/", is_new ? "" : e->options.name);
    e->asked_ns = election_now(e);
    e->call = (struct kube_call){.cb = cb,
                                 .method = method,
                                 .path = view_str(path),
                                 .body = buf_view(body),
                                 .is_last_chance = e->closing};
    e->busy = !body->failed && kube_client_call(e->options.client, &e->call) == 0;
    buf_fini(body);
}

static void election_release(struct control_election *e);

/* The answer that a close has waited for. A server that does not answer is not asked again. */
static void election_closed(struct control_election *e, const struct kube_call *call)
{
    if (kube_call_is_ok(call)) {
        election_read(e, call->json);
        election_release(e);
    }
    if (!e->busy) {
        election_end(e);
    }
}

static void election_written(struct kube_call *call)
{
    struct control_election *e = container_of(call, struct control_election, call);

    kvs_assert(e->busy);
    e->busy = false;
    if (e->closing) {
        election_closed(e, call);
        return;
    }
    if (kube_call_is_ok(call)) {
        election_read(e, call->json);
        election_win(e);
        return;
    }
    control_refused(e->options.log, e->options.name, "write", VIEW_LITERAL("leases"), call);
}

/* Writes the lease with this process as its holder; `release`: with nobody. */
static void election_write(struct control_election *e, bool release)
{
    bool mine = strcmp(e->holder, e->identity) == 0;
    uint64_t wall_ns = e->options.clock->wall_ns(e->options.clock->ctx);
    struct kube_time time = {.seconds = (int64_t)(wall_ns / NS_PER_S),
                             .nanos = (int32_t)(wall_ns % NS_PER_S)};
    char now[KUBE_TIME_TEXT_MAX];
    struct buf body;

    e->is_observer = false;
    (void)kube_time_print_micro(time, now);
    buf_init(&body);
    buf_printf(&body,
               "{\"apiVersion\":\"coordination.k8s.io/v1\",\"kind\":\"Lease\",\"metadata\":{"
               "\"name\":\"%s\",\"namespace\":\"%s\"",
               e->options.name, e->options.namespace);
    if (e->version[0] != '\0') {
        buf_printf(&body, ",\"resourceVersion\":\"%s\"", e->version);
    }
    buf_printf(&body,
               "},\"spec\":{\"holderIdentity\":\"%s\",\"leaseDurationSeconds\":%u,"
               "\"acquireTime\":\"%s\",\"renewTime\":\"%s\",\"leaseTransitions\":%" PRId64 "}}",
               release ? "" : e->identity, release ? 1 : (e->options.lease_ms + 999) / 1000,
               mine && e->acquired[0] != '\0' ? e->acquired : now, now,
               (int64_t)saturate_int32(e->transitions + (mine || e->version[0] == '\0' ? 0 : 1)));
    election_send(e, e->version[0] == '\0' ? "POST" : "PUT", &body, election_written);
}

/* Gives the lease back if it is held here, so that others need not wait for its end. */
static void election_release(struct control_election *e)
{
    if (!e->released && strcmp(e->holder, e->identity) == 0) {
        e->released = true;
        election_write(e, true);
    }
}

static bool election_is_free(const struct control_election *e)
{
    return e->holder[0] == '\0' || strcmp(e->holder, e->identity) == 0 ||
           election_now(e) - e->seen_ns > e->lease_ms * NS_PER_MS;
}

/* A process that is still loading its caches would keep the lease from one that could work. */
static void election_claim(struct control_election *e)
{
    if (e->leading || kube_client_is_ready(e->options.client)) {
        election_write(e, false);
    }
}

/* Looks again when the lease ends, if that is before the next turn. */
static void election_await_end(struct control_election *e)
{
    uint64_t seen_ms = (election_now(e) - e->seen_ns) / NS_PER_MS;
    uint64_t left_ms = seen_ms < e->lease_ms ? e->lease_ms - seen_ms : 0;

    if (left_ms < e->options.retry_ms) {
        loop_timer_start(&e->timer, left_ms + 1);
    }
}

static void election_asked(struct kube_call *call)
{
    struct control_election *e = container_of(call, struct control_election, call);

    kvs_assert(e->busy);
    e->busy = false;
    if (e->closing) {
        election_closed(e, call);
        return;
    }
    if (call->status == 0 && call->code == NOT_FOUND) {
        e->version[0] = '\0';
        e->holder[0] = '\0';
        election_claim(e);
    } else if (kube_call_is_ok(call)) {
        election_read(e, call->json);
        if (election_is_free(e)) {
            election_claim(e);
        } else if (e->leading) {
            election_lose(e); /* somebody else holds it */
        } else {
            election_await_end(e);
        }
    } else {
        control_refused(e->options.log, e->options.name, "GET", VIEW_LITERAL("leases"), call);
    }
}

static void election_turn(struct loop_timer *t)
{
    struct control_election *e = container_of(t, struct control_election, timer);
    struct buf none;

    buf_init(&none);
    loop_timer_start(&e->timer, e->options.retry_ms);
    if (!e->busy) {
        election_send(e, "GET", &none, election_asked);
    }
    if (e->leading && election_now(e) - e->renewed_ns > e->options.renew_ms * NS_PER_MS) {
        election_lose(e);
    }
}

/* --- life ------------------------------------------------------------------------------------- */

int control_election_open(const struct control_election_options *options,
                          struct control_election **ret_election)
{
    struct control_election *e = kvs_calloc(1, sizeof *e);

    if (e == NULL) {
        return KVS_E_NOMEM;
    }
    e->options = *options;
    e->options.namespace = options->namespace == NULL ? "kube-system" : options->namespace;
    e->options.lease_ms = options->lease_ms == 0 ? LEASE_MS : options->lease_ms;
    e->options.renew_ms = options->renew_ms == 0 ? RENEW_MS : options->renew_ms;
    e->options.retry_ms = options->retry_ms == 0 ? RETRY_MS : options->retry_ms;
    if (e->options.renew_ms >= e->options.lease_ms) { /* there could be two leaders */
        e->options.renew_ms = e->options.lease_ms / 3 * 2;
        log_warn(options->log, "the renew deadline must be shorter than the lease duration",
                 LOG_U64("used-ms", e->options.renew_ms));
    }
    (void)snprintf(e->identity, sizeof e->identity, "%s", options->identity);
    e->options.identity = e->identity;
    e->is_observer = true;
    loop_timer_init(options->loop, &e->timer, election_turn);
    loop_timer_start(&e->timer, kube_client_is_ready(options->client) ? 1 : FIRST_LOOK_MS);
    *ret_election = e;
    return 0;
}

void control_election_hurry(struct control_election *e)
{
    kvs_assert(!e->closing);
    loop_timer_start(&e->timer, 1);
}

void control_election_close(struct control_election *e, void (*cb)(void *ctx), void *ctx)
{
    kvs_assert(!e->closing);
    loop_timer_stop(&e->timer);
    election_forget_waits(e);
    e->close_cb = cb;
    e->close_ctx = ctx;
    e->closing = true;
    if (!e->busy) {
        election_release(e);
    }
    if (!e->busy) {
        election_end(e);
    } else if (cb != NULL && e->is_observer) {
        e->close_cb = NULL; /* It holds nothing, and its server may never answer. */
        cb(ctx);
    }
}
