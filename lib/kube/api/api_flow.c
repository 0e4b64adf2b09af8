#include "kube/api/api_flow.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/api/upkeep/follow.h"
#include "kube/api/relay/params.h"

enum { WAIT_MAX_MS = 60000, NS_PER_MS = 1000000 };

struct api_flow {
    struct kube_api *api;
    struct kube_flow *flow;
    struct kube_flow_watchers watchers;
    struct loop_hook turn;    /* frees returned seats once per loop turn */
    struct loop_timer due;    /* frees seats that are held longer */
    struct loop_timer adjust; /* redistributes seats among the levels */
    struct api_follow levels;
    struct api_follow schemas;
    bool is_stale; /* the last reconfiguration failed */
};

static uint64_t flow_now(const struct api_flow *f)
{
    return clock_ns(loop_clock(f->api->loop));
}

/* --- configuration ---------------------------------------------------------------------------- */

/* The objects' JSON; NULL if out of memory. */
static struct kvs_view *flow_texts(const struct kube_cache *cache)
{
    const struct kvs_view all = {"", 0};
    struct kube_keymap_at at = kube_cache_seek(cache, all);
    struct kvs_view *texts = kvs_calloc(cache->objects.count + 1, sizeof *texts);
    const struct kube_item *item;

    for (size_t i = 0; texts != NULL && (item = kube_cache_next(cache, &at, all)) != NULL; i++) {
        texts[i] = kube_item_json(item);
    }
    return texts;
}

static int flow_configure(struct api_flow *f)
{
    struct kvs_view *levels = flow_texts(f->levels.cache);
    struct kvs_view *schemas = flow_texts(f->schemas.cache);
    int err = KVS_E_NOMEM;

    if (levels != NULL && schemas != NULL) {
        err = kube_flow_configure(f->flow, levels, f->levels.cache->objects.count, schemas,
                                  f->schemas.cache->objects.count, flow_now(f));
    }
    kvs_free(levels);
    kvs_free(schemas);
    return err;
}

/* If out of memory, the old configuration stays until the next adjustment. */
static void flow_reconfigure(struct api_flow *f)
{
    f->is_stale = flow_configure(f) != 0;
    if (f->is_stale) {
        log_error(f->api->log, "cannot read flow schemas and priority levels: out of memory");
    }
    loop_hook_mark(&f->turn);
}

static void flow_levels_changed(struct api_follow *follow)
{
    flow_reconfigure(container_of(follow, struct api_flow, levels));
}

static void flow_schemas_changed(struct api_follow *follow)
{
    flow_reconfigure(container_of(follow, struct api_flow, schemas));
}

/* --- dispatching ------------------------------------------------------------------------------ */

struct flow_waiting {
    struct api_call *call;
    void (*go)(struct api_call *c);
};

static void flow_turn(struct loop_hook *h)
{
    struct api_flow *f = container_of(h, struct api_flow, turn);
    uint64_t now_ns = flow_now(f);
    uint64_t next_ns = kube_flow_release(f->flow, now_ns);
    struct kube_flow_request *r;

    if (next_ns != UINT64_MAX) {
        loop_timer_start(&f->due, (next_ns - now_ns) / NS_PER_MS + 1);
    }
    while ((r = kube_flow_next(f->flow)) != NULL) {
        struct api_call *c = container_of(r, struct api_call, flow);
        struct flow_waiting *w = rpc_call_user(c->call);

        loop_timer_stop(&c->timeout);
        rpc_call_on_cancel(c->call, NULL);
        rpc_call_set_user(c->call, NULL);
        w->go(c);
    }
}

static void flow_is_due(struct loop_timer *t)
{
    loop_hook_mark(&container_of(t, struct api_flow, due)->turn);
}

static void flow_adjust(struct loop_timer *t)
{
    struct api_flow *f = container_of(t, struct api_flow, adjust);

    if (f->is_stale) {
        flow_reconfigure(f);
    }
    kube_flow_adjust(f->flow, flow_now(f));
    loop_hook_mark(&f->turn);
}

/* --- work estimates --------------------------------------------------------------------------- */

/* The number of objects of the resource; 0 if it is not stored here, as for extension APIs. */
static size_t flow_count_stored(const struct api_call *c)
{
    const struct kube_access *a = &c->access;
    struct kube_registry *registry = c->api->registry;
    const struct kube_resource *r =
        kube_catalog_find(kube_registry_catalog(registry), a->group, a->version, a->resource);
    const struct kube_cache *cache = r == NULL ? NULL : kube_registry_cache(registry, r);

    return cache == NULL ? 0 : cache->objects.count;
}

/* The cache has the current state; pages and exact revisions are read from the store's history. */
static bool flow_is_past(const struct kube_query *q)
{
    bool is_set = q->resource_version.len > 0 && !view_equal_str(q->resource_version, "0");

    return q->continue_token.len > 0 || view_equal_str(q->resource_version_match, "Exact") ||
           (q->resource_version_match.len == 0 && q->limit > 0 && is_set);
}

static struct kube_flow_work flow_list_work(const struct api_call *c)
{
    const struct kube_query *q = c->access.options;
    const struct kube_flow_list list = {.n_stored = flow_count_stored(c),
                                        .limit = q->limit,
                                        .is_past = !c->flow.is_watch && flow_is_past(q),
                                        .has_selector =
                                            q->label_selector.len + q->field_selector.len > 0};

    return kube_flow_list_work(&list, kube_flow_seats_max(&c->flow));
}

static void flow_estimate(struct api_flow *f, struct api_call *c)
{
    const struct kube_access *a = &c->access;
    bool lists =
        a->is_resource && a->name.len == 0 && a->options != NULL &&
        (view_equal_str(a->verb, "list") || (c->flow.is_watch && a->options->send_initial_events));

    c->flow.work = kube_flow_small_work();
    if (lists && (flow_is_past(a->options) || !kube_flow_is_of_node(a))) { /* else from an index */
        c->flow.work = flow_list_work(c);
    } else if (c->flow.writes) {
        c->flow.n_watchers = kube_flow_watchers_of(&f->watchers, a);
        if (!view_equal_str(a->verb, "deletecollection")) {
            c->flow.work = kube_flow_write_work(c->flow.n_watchers);
        }
    }
}

/* --- calls ------------------------------------------------------------------------------------ */

static void flow_refuse(struct api_call *c)
{
    const struct clock *clock = loop_clock(c->api->loop);
    char seconds[16];
    const struct rpc_http_field fields[] = {{"retry-after", seconds},
                                            {"x-content-type-options", "nosniff"}};
    struct buf text;

    (void)snprintf(seconds, sizeof seconds, "%u",
                   kube_flow_retry_after(&c->flow, clock->wall_ns(clock->ctx) / 1000000000));
    buf_init(&text);
    buf_append_str(&text, "Too many requests, please try again later.\n");
    api_metrics_terminated(c, 429);
    api_reply(c, 429, "text/plain; charset=utf-8", fields, ARRAY_LEN(fields), &text);
}

static void flow_give_up(struct api_call *c, enum kube_flow_reason reason)
{
    struct api_flow *f = c->api->flow;

    loop_timer_stop(&c->timeout);
    kube_flow_give_up(f->flow, &c->flow, reason, flow_now(f));
    loop_hook_mark(&f->turn);
}

static void flow_canceled(struct rpc_call *call)
{
    struct flow_waiting *w = rpc_call_user(call);

    if (w->call->flow.state == FLOW_WAITING) {
        flow_give_up(w->call, KUBE_FLOW_CANCELED);
    }
    api_drop(w->call);
}

static void flow_waited_too_long(struct loop_timer *t)
{
    struct api_call *c = container_of(t, struct api_call, timeout);

    if (c->flow.state == FLOW_WAITING) { /* else it is about to run */
        flow_give_up(c, KUBE_FLOW_TIMED_OUT);
        flow_refuse(c);
    }
}

/* Waits for at most a quarter of the request's timeout, as kube-apiserver does. */
static void flow_wait(struct api_call *c, void (*go)(struct api_call *c))
{
    struct flow_waiting *w = arena_alloc(c->arena, sizeof *w);
    uint64_t most_ms = api_late_after_ms(c) / 4;

    if (w == NULL) {
        flow_give_up(c, KUBE_FLOW_CANCELED);
        api_fail(c);
        return;
    }
    *w = (struct flow_waiting){.call = c, .go = go};
    rpc_call_set_user(c->call, w);
    rpc_call_on_cancel(c->call, flow_canceled);
    loop_timer_init(c->api->loop, &c->timeout, flow_waited_too_long);
    loop_timer_start(&c->timeout, most_ms == 0 || most_ms > WAIT_MAX_MS ? WAIT_MAX_MS : most_ms);
}

/* Clients get the UIDs of schema and level, not their names, which may be confidential. */
static bool flow_classify(struct api_flow *f, struct api_call *c)
{
    const char *schema;
    const char *level;

    kube_flow_classify(f->flow, &c->user, &c->access, &c->flow, &schema, &level);
    return rpc_http_add_field(c->call, "x-kubernetes-pf-flowschema-uid", schema) == 0 &&
           rpc_http_add_field(c->call, "x-kubernetes-pf-prioritylevel-uid", level) == 0;
}

static bool flow_writes(const struct kube_access *a)
{
    static const char *const reads[] = {"get", "list", "watch", "head", "options"};

    for (size_t i = 0; i < ARRAY_LEN(reads); i++) {
        if (view_equal_str(a->verb, reads[i])) {
            return false;
        }
    }
    return true;
}

void api_flow_enter(struct api_call *c, void (*go)(struct api_call *c))
{
    struct api_flow *f = c->api->flow;

    c->flow.is_watch = view_equal_str(c->access.verb, "watch");
    if (kube_access_is_long(&c->access) && !c->flow.is_watch) {
        go(c);
        return;
    }
    c->flow.writes = flow_writes(&c->access);
    if (!flow_classify(f, c)) {
        api_fail(c);
        return;
    }
    flow_estimate(f, c);
    switch (kube_flow_enter(f->flow, &c->flow, flow_now(f))) {
    case KUBE_FLOW_RUNS:
        go(c);
        break;
    case KUBE_FLOW_WAITS:
        loop_hook_mark(&f->turn);
        flow_wait(c, go);
        break;
    case KUBE_FLOW_REFUSED:
        flow_refuse(c);
        break;
    }
}

void api_flow_leave(struct api_call *c)
{
    struct api_flow *f = c->api->flow;

    if (c->flow.state == FLOW_RUNNING) {
        kube_flow_leave(f->flow, &c->flow, flow_now(f));
        loop_hook_mark(&f->turn);
    }
}

/* --- pages ------------------------------------------------------------------------------------ */

bool api_flow_page(struct api_call *c)
{
    static const char *const names[] = {[KUBE_FLOW_DUMP_LEVELS] = "priority_levels",
                                        [KUBE_FLOW_DUMP_QUEUES] = "queues",
                                        [KUBE_FLOW_DUMP_REQUESTS] = "requests"};
    const struct clock *clock = loop_clock(c->api->loop);
    struct kvs_view details;
    struct buf page;
    char path[80];

    for (size_t i = 0; c->api->flow != NULL && i < ARRAY_LEN(names); i++) {
        (void)snprintf(path, sizeof path, "/debug/api_priority_and_fairness/dump_%s", names[i]);
        if (view_equal_str(rpc_call_path(c->call), path)) {
            buf_init(&page);
            kube_flow_dump(
                c->api->flow->flow, (enum kube_flow_dump)i,
                relay_params_find(rpc_http_query(c->call), "includeRequestDetails", &details),
                clock_ns(clock), clock->wall_ns(clock->ctx), &page);
            api_reply(c, 200, "text/plain; charset=utf-8", NULL, 0, &page);
            return true;
        }
    }
    return false;
}

void api_flow_metrics(struct api_flow *f, struct buf *to)
{
    if (f != NULL) {
        kube_flow_metrics(f->flow, flow_now(f), to);
    }
}

/* --- watches ---------------------------------------------------------------------------------- */

struct kube_flow_watched *api_flow_watch(struct api_call *c)
{
    return c->api->flow == NULL ? NULL
                                : kube_flow_watchers_add(&c->api->flow->watchers, &c->access);
}

void api_flow_unwatch(struct api_call *c, struct kube_flow_watched *watched)
{
    if (c->api->flow != NULL) {
        kube_flow_watchers_remove(&c->api->flow->watchers, watched);
    }
}

/* --- lifecycle -------------------------------------------------------------------------------- */

static struct kube_cache *flow_cache(struct kube_api *api, const char *plural)
{
    return kube_registry_cache(api->registry,
                               kube_resource_find(view_str("flowcontrol.apiserver.k8s.io"),
                                                  view_str("v1"), view_str(plural)));
}

int api_flow_new(struct kube_api *api, unsigned seats, struct api_flow **ret_flow)
{
    struct api_flow *f = kvs_calloc(1, sizeof *f);
    int err;

    if (f == NULL) {
        return KVS_E_NOMEM;
    }
    f->api = api;
    kube_flow_watchers_init(&f->watchers);
    err = kube_flow_new(seats, flow_now(f), &f->flow);
    if (err != 0) {
        kvs_free(f);
        return err;
    }
    loop_hook_init(api->loop, &f->turn, LOOP_PHASE_WORK, flow_turn);
    loop_timer_init(api->loop, &f->due, flow_is_due);
    loop_timer_init(api->loop, &f->adjust, flow_adjust);
    loop_timer_start_repeat(&f->adjust, KUBE_FLOW_ADJUST_MS, KUBE_FLOW_ADJUST_MS);
    api_follow_open(&f->levels, api->registry, flow_cache(api, "prioritylevelconfigurations"),
                    flow_levels_changed);
    api_follow_open(&f->schemas, api->registry, flow_cache(api, "flowschemas"),
                    flow_schemas_changed);
    *ret_flow = f;
    err = flow_configure(f);
    return err;
}

void api_flow_free(struct api_flow *f)
{
    if (f == NULL) {
        return;
    }
    api_follow_close(&f->levels);
    api_follow_close(&f->schemas);
    loop_timer_stop(&f->due);
    loop_timer_stop(&f->adjust);
    loop_hook_fini(&f->turn);
    kube_flow_watchers_fini(&f->watchers);
    kube_flow_free(f->flow);
    kvs_free(f);
}
