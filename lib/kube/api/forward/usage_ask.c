#include "kube/api/forward/usage_ask.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/api/relay/kubelet.h"
#include "rpc/http_fetch.h"

enum {
    ASKED_MAX = 64, /* kubelets at a time */
    FRESH_MS = 5 * 1000,
    OLD_MS = 60 * 1000, /* an older sample is useless for the current CPU rate */
    REST_MS = 1000,
    ANSWER_MS = 5 * 1000,
    FAILED_MS = 15 * 1000, /* a kubelet that did not respond is not queried for this long */
    KEPT_MS = 120 * 1000,
    SWEEP_MS = 60 * 1000,
    BODY_MAX = 8 << 20,
};

/* Of all pages together: some 500,000 containers. */
static const size_t bytes_max = (size_t)128 << 20;

enum usage_state {
    IDLE,
    QUEUED,  /* in usage->queue */
    ASKED,   /* `fetch` is in progress */
    RESTING, /* until `timer` */
};

struct usage_waiter {
    struct list node;
    struct api_usage_wait *wait;
};

struct usage_node {
    struct api_usage *usage;
    struct list queued;
    struct list waiters; /* struct usage_waiter.node */
    struct loop_timer timer;
    enum usage_state state;
    struct usage_page *page; /* NULL: none */
    struct http_fetch fetch;
    bool is_second;       /* of two pages */
    uint64_t told_ms;     /* of the page; loop time, like the others */
    uint64_t failed_ms;   /* of the last failure; 0: it has responded since */
    uint64_t wanted_ms;   /* of the last request for it */
    struct kvs_view name; /* stored after the struct */
};

struct api_usage {
    struct kube_api *api;
    struct kube_keymap nodes; /* struct usage_node by name */
    struct list queue;
    size_t n_asked;
    size_t bytes; /* of all pages */
    bool stopping;
    struct loop_timer sweep;
};

/* --- nodes ------------------------------------------------------------------------------------ */

static void node_forget_page(struct usage_node *n)
{
    size_t bytes = n->page == NULL ? 0 : usage_page_bytes(n->page);

    kvs_assert(n->usage->bytes >= bytes);
    n->usage->bytes -= bytes;
    usage_page_free(n->page);
    n->page = NULL;
}

static void node_free(struct usage_node *n)
{
    node_forget_page(n);
    loop_timer_stop(&n->timer);
    http_fetch_fini(&n->fetch);
    kvs_free(n);
}

static void usage_on_sweep(struct loop_timer *t)
{
    struct api_usage *u = container_of(t, struct api_usage, sweep);
    uint64_t now_ms = loop_now_ms(u->api->loop);
    struct kube_keymap_at at = kube_keymap_seek(&u->nodes, view_make("", 0));
    struct usage_node *n;
    struct kvs_view name;

    while ((n = kube_keymap_next(&u->nodes, &at, &name)) != NULL) {
        if (n->state == IDLE && now_ms >= n->wanted_ms + KEPT_MS) {
            kvs_assert(list_empty(&n->waiters));
            (void)kube_keymap_remove(&u->nodes, name);
            node_free(n);
            at = kube_keymap_seek(&u->nodes, view_make("", 0));
        }
    }
    if (u->nodes.count > 0) {
        loop_timer_start(&u->sweep, SWEEP_MS);
    }
}

static void node_on_timer(struct loop_timer *t);

/* NULL: out of memory. */
static struct usage_node *usage_node_of(struct api_usage *u, struct kvs_view name)
{
    struct usage_node *n = kube_keymap_get(&u->nodes, name);
    void *old;
    char *text;

    if (n != NULL) {
        return n;
    }
    n = kvs_calloc(1, sizeof *n + name.len);
    if (n == NULL) {
        return NULL;
    }
    text = (char *)(n + 1);
    memcpy(text, name.data, name.len);
    n->name = view_make(text, name.len);
    n->usage = u;
    list_init(&n->queued);
    list_init(&n->waiters);
    loop_timer_init(u->api->loop, &n->timer, node_on_timer);
    if (kube_keymap_put(&u->nodes, n->name, n, &old) != 0) {
        kvs_free(n);
        return NULL;
    }
    if (!u->sweep.active) {
        loop_timer_start(&u->sweep, SWEEP_MS);
    }
    return n;
}

/* --- querying --------------------------------------------------------------------------------- */

static void usage_ask_next(struct api_usage *u);

/* Ends the query and wakes the waiters. A waiter's callback may stop the API server. */
static void node_settle(struct usage_node *n)
{
    struct list waiters;
    struct list *node;

    n->state = IDLE;
    n->is_second = false;
    list_init(&waiters);
    list_splice_back(&waiters, &n->waiters);
    while ((node = list_pop_front(&waiters)) != NULL) {
        struct api_usage_wait *w = list_entry(node, struct usage_waiter, node)->wait;

        kvs_assert(w->n > 0);
        if (--w->n == 0) {
            w->cb(w);
        }
    }
}

/* A recent page stays valid. */
static void node_fail(struct usage_node *n, const char *why)
{
    uint64_t now_ms = loop_now_ms(n->usage->api->loop);
    char name[300];

    (void)snprintf(name, sizeof name, "%.*s", (int)n->name.len, (const char *)n->name.data);
    log_warn(n->usage->api->log, "cannot get CPU and memory metrics from a kubelet",
             LOG_STR("node", name), LOG_STR("error", why));
    n->failed_ms = now_ms;
    if (now_ms >= n->told_ms + OLD_MS) {
        node_forget_page(n);
    }
    node_settle(n);
}

static void node_enqueue(struct usage_node *n)
{
    kvs_assert(n->state == RESTING && list_empty(&n->queued));
    n->state = QUEUED;
    list_push_back(&n->usage->queue, &n->queued);
}

/* The whole response has arrived. */
static void node_read(struct usage_node *n)
{
    struct api_usage *u = n->usage;
    const struct clock *clock = loop_clock(u->api->loop);
    int64_t now_ms = (int64_t)(clock->wall_ns(clock->ctx) / 1000000);
    struct usage_page *page;

    if (usage_page_read(buf_view(&n->fetch.body), now_ms, n->page, &page) != 0) {
        node_fail(n, "out of memory");
        return;
    }
    node_forget_page(n);
    if (u->bytes + usage_page_bytes(page) > bytes_max) {
        usage_page_free(page);
        node_fail(n, "the memory limit for node metrics is reached");
        return;
    }
    n->page = page;
    n->told_ms = loop_now_ms(u->api->loop);
    n->failed_ms = 0;
    u->bytes += usage_page_bytes(page);
    if (usage_page_is_complete(page) || n->is_second || u->stopping) {
        node_settle(n);
        return;
    }
    n->is_second = true;
    n->state = RESTING;
    loop_timer_start(&n->timer, REST_MS);
}

static void node_answered(struct http_fetch *fetch, const char *failure)
{
    struct usage_node *n = container_of(fetch, struct usage_node, fetch);
    struct api_usage *u = n->usage;
    char status[64];

    kvs_assert(n->state == ASKED && u->n_asked > 0);
    u->n_asked--;
    if (failure != NULL) {
        node_fail(n, failure);
    } else if (fetch->code != 200) {
        (void)snprintf(status, sizeof status, "/metrics/resource: status %u", fetch->code);
        node_fail(n, status);
    } else {
        node_read(n);
    }
    http_fetch_fini(&n->fetch);
    usage_ask_next(u);
    api_close_if_unused(u->api);
}

/* Looks up the node's current address. KVS_E_INVALID with the status set, KVS_E_NOMEM. */
static int node_find(struct usage_node *n, struct net_addr *ret, struct kube_status *status)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    struct kube_api *api = n->usage->api;
    const struct kube_resource *nodes =
        kube_resource_find(view_str(""), view_str("v1"), view_str("nodes"));
    const struct kube_item *item =
        kube_cache_get(kube_registry_cache(api->registry, nodes), n->name);
    yyjson_mut_doc *doc;
    int err;

    if (item == NULL) {
        kube_status_not_found(status, nodes, n->name);
        return KVS_E_INVALID;
    }
    err = kube_json_read(kube_item_json(item), &limits, kube_json_heap(), &doc, NULL);
    if (err == 0) {
        err = relay_kubelet_address(yyjson_mut_doc_get_root(doc), api->kubelets.address_types, ret,
                                    status);
        yyjson_mut_doc_free(doc);
    }
    return err;
}

static int node_start(struct usage_node *n, const struct net_addr *target)
{
    struct kube_api *api = n->usage->api;
    const struct http_fetch_options o = {.loop = api->loop,
                                         .via = api->cluster_proxy,
                                         .target = target,
                                         .tls = target->tls ? api->kubelets.tls : NULL,
                                         .method = VIEW_LITERAL("GET"),
                                         .path = VIEW_LITERAL("/metrics/resource"),
                                         .bytes_max = BODY_MAX,
                                         .timeout_ms = ANSWER_MS,
                                         .timeout_text = "the request timed out"};

    http_fetch_init(&n->fetch, node_answered);
    return http_fetch_start(&n->fetch, &o);
}

static void node_ask(struct usage_node *n)
{
    struct kube_status status;
    struct net_addr target;
    int err;

    kvs_assert(n->state == QUEUED);
    if (n->usage->stopping) {
        node_settle(n);
        return;
    }
    kube_status_init(&status);
    err = node_find(n, &target, &status);
    if (err == 0) {
        err = node_start(n, &target);
    }
    if (err == 0) {
        n->state = ASKED;
        n->usage->n_asked++;
    } else {
        buf_append_u8(&status.message, 0);
        node_fail(n, err == KVS_E_INVALID && !status.message.failed
                         ? (const char *)status.message.data
                         : kvs_strerror(err));
    }
    kube_status_fini(&status);
}

static void usage_ask_next(struct api_usage *u)
{
    struct list *node;

    while (u->n_asked < ASKED_MAX && (node = list_pop_front(&u->queue)) != NULL) {
        node_ask(list_entry(node, struct usage_node, queued));
    }
}

static void node_on_timer(struct loop_timer *t)
{
    struct usage_node *n = container_of(t, struct usage_node, timer);

    node_enqueue(n);
    usage_ask_next(n->usage);
}

/* --- requests for metrics --------------------------------------------------------------------- */

/* True if no new query is needed. */
static bool node_has_told(const struct usage_node *n, uint64_t now_ms)
{
    if (n->state != IDLE) {
        return false;
    }
    return (n->failed_ms > 0 && now_ms < n->failed_ms + FAILED_MS) ||
           (n->page != NULL && now_ms < n->told_ms + FRESH_MS && usage_page_is_complete(n->page));
}

int api_usage_ask(struct api_usage *u, struct kvs_view node, struct api_usage_wait *w)
{
    struct usage_node *n = usage_node_of(u, node);
    uint64_t now_ms = loop_now_ms(u->api->loop);
    struct usage_waiter *waiter;

    if (n == NULL) {
        return KVS_E_NOMEM;
    }
    n->wanted_ms = now_ms;
    if (node_has_told(n, now_ms) || u->stopping) {
        return 0;
    }
    waiter = arena_calloc(w->arena, 1, sizeof *waiter);
    if (waiter == NULL) {
        return KVS_E_NOMEM;
    }
    waiter->wait = w;
    w->n++;
    list_push_back(&n->waiters, &waiter->node);
    if (n->state == IDLE) {
        if (now_ms >= n->told_ms + OLD_MS) {
            node_forget_page(n);
        }
        n->state = RESTING; /* briefly, so that no callback runs inside this call */
        loop_timer_start(&n->timer, 1);
    }
    return 0;
}

const struct usage_page *api_usage_page(const struct api_usage *u, struct kvs_view node)
{
    const struct usage_node *n = kube_keymap_get(&u->nodes, node);

    return n == NULL ? NULL : n->page;
}

/* --- lifecycle -------------------------------------------------------------------------------- */

int api_usage_new(struct kube_api *api, struct api_usage **ret_usage)
{
    struct api_usage *u = kvs_calloc(1, sizeof *u);

    if (u == NULL) {
        return KVS_E_NOMEM;
    }
    u->api = api;
    kube_keymap_init(&u->nodes);
    list_init(&u->queue);
    loop_timer_init(api->loop, &u->sweep, usage_on_sweep);
    *ret_usage = u;
    return 0;
}

void api_usage_free(struct api_usage *u)
{
    struct kube_keymap_at at;
    struct usage_node *n;

    if (u == NULL) {
        return;
    }
    loop_timer_stop(&u->sweep);
    at = kube_keymap_seek(&u->nodes, view_make("", 0));
    while ((n = kube_keymap_next(&u->nodes, &at, NULL)) != NULL) {
        node_free(n);
    }
    kube_keymap_fini(&u->nodes);
    kvs_free(u);
}

void api_usage_stop(struct api_usage *u)
{
    struct kube_keymap_at at = kube_keymap_seek(&u->nodes, view_make("", 0));
    struct usage_node *n;

    u->stopping = true;
    while ((n = kube_keymap_next(&u->nodes, &at, NULL)) != NULL) {
        if (n->state == ASKED) {
            http_fetch_cut(&n->fetch, "the API server is stopping");
        }
    }
}

bool api_usage_is_idle(const struct api_usage *u)
{
    return u->n_asked == 0;
}
