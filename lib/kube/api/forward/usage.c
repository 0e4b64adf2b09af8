/* Serves metrics.k8s.io for `kubectl top` and autoscalers, as metrics-server does. Only
 * api_dispatch calls this file, so an extension server for the group can replace it there.
 *
 *   select nodes or pods -> query their kubelets (forward/usage_ask.h) -> objects with metrics
 *
 * Simulated nodes have no metrics, like a node whose kubelet does not respond. Invented values
 * would look real, and autoscalers would act on them. */
#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/api/forward/usage_ask.h"
#include "kube/storage/registry/filter.h"

struct usage_call {
    struct api_usage_wait wait;
    struct api_call *call;
    bool is_node;
    struct kube_item **items; /* nodes or pods, with a reference each */
    size_t n;
    struct kube_keymap kinds; /* of the nodes seen so far: `simulated`, or `real` */
    bool has_simulated;
    bool failed; /* out of memory */
};

/* The resource names used in errors. */
static const struct kube_resource errors_of_nodes = {.group = "metrics.k8s.io",
                                                     .plural = "nodemetrics"};
static const struct kube_resource errors_of_pods = {.group = "metrics.k8s.io",
                                                    .plural = "podmetrics"};

static const struct kube_resource *usage_subject(const struct usage_call *u)
{
    return kube_resource_find(view_str(""), view_str("v1"),
                              view_str(u->is_node ? "nodes" : "pods"));
}

static const struct kube_cache *usage_cache(const struct usage_call *u)
{
    return kube_registry_cache(u->call->api->registry, usage_subject(u));
}

static struct kvs_view usage_field(const struct kube_item *item, const char *name)
{
    struct kvs_view value = {"", 0};

    (void)kube_item_field(item, view_str(name), &value);
    return value;
}

static struct kvs_view usage_node_of(const struct usage_call *u, const struct kube_item *item)
{
    return u->is_node ? item->name : usage_field(item, "spec.nodeName");
}

/* --- responses -------------------------------------------------------------------------------- */

static void usage_end(struct usage_call *u)
{
    for (size_t i = 0; i < u->n; i++) {
        kube_item_unref(u->items[i]);
    }
    kube_keymap_fini(&u->kinds);
}

static void usage_refuse(struct usage_call *u, int err, struct kube_status *status)
{
    if (err == KVS_E_NOMEM) {
        kube_status_internal(status, "out of memory");
    }
    api_reply_status(u->call, status);
    usage_end(u);
}

/* False: there are no metrics. */
static bool usage_write(const struct usage_call *u, const struct kube_item *item, struct buf *to)
{
    const struct clock *clock = loop_clock(u->call->api->loop);
    int64_t now_s = (int64_t)(clock->wall_ns(clock->ctx) / 1000000000);
    const char *version = u->call->route.resource->version;
    const struct usage_page *page = api_usage_page(u->call->api->usage, usage_node_of(u, item));

    if (page == NULL) {
        return false;
    }
    return u->is_node ? usage_write_node(page, item, version, now_s, to)
                      : usage_write_pod(page, item, version, now_s, to);
}

static void usage_reply(struct usage_call *u, size_t n, struct buf *body)
{
    static const struct rpc_http_field fields[] = {
        {"cache-control", "no-cache, private"},
        {"warning", "299 - \"simulated nodes and their pods have no CPU and memory metrics\""}};

    api_reply_object(u->call, 200, fields, n == 0 && u->has_simulated ? 2 : 1, body);
    usage_end(u);
}

static void usage_reply_list(struct usage_call *u)
{
    const struct kube_list_facts facts = {0};
    struct api_call *c = u->call;
    struct buf body;
    BUF(type);
    BUF(one);
    size_t n = 0;

    buf_init(&body);
    kube_list_type(c->route.resource, &type);
    if (c->format == API_TABLE) {
        api_table_begin(c, &facts, &body);
    } else {
        kube_list_begin(c->route.resource, &facts, &body);
    }
    for (size_t i = 0; i < u->n; i++) {
        buf_clear(&one);
        if (!usage_write(u, u->items[i], &one)) {
            continue;
        }
        if (c->format == API_TABLE) {
            buf_append_str(&body, n == 0 ? "" : ",");
            api_table_row(c, buf_view(&one), &body);
        } else {
            kube_list_add(buf_view(&one), buf_view(&type), n == 0, &body);
        }
        n++;
    }
    body.failed = body.failed || one.failed || type.failed;
    buf_append_str(&body, "]}");
    usage_reply(u, n, &body);
}

static void usage_reply_one(struct usage_call *u)
{
    struct kube_status status;
    char name[600];
    struct buf body;

    buf_init(&body);
    if (usage_write(u, u->items[0], &body)) {
        if (u->call->format == API_TABLE) {
            api_reply_table(u->call, 200, buf_view(&body));
            buf_fini(&body);
            usage_end(u);
        } else {
            usage_reply(u, 1, &body);
        }
        return;
    }
    (void)snprintf(name, sizeof name, "%.*s", (int)u->items[0]->key.len,
                   (const char *)u->items[0]->key.data);
    kube_status_init(&status);
    kube_status_not_found(&status, u->is_node ? &errors_of_nodes : &errors_of_pods, view_str(name));
    usage_refuse(u, 0, &status);
    kube_status_fini(&status);
}

static void usage_has_told(struct api_usage_wait *w)
{
    struct usage_call *u = container_of(w, struct usage_call, wait);

    if (u->failed) {
        usage_end(u);
        api_fail(u->call);
        return;
    }
    if (rpc_call_is_canceled(u->call->call)) {
        usage_end(u);
        api_drop(u->call);
    } else if (u->call->route.action == KUBE_ACTION_GET) {
        usage_reply_one(u);
    } else {
        usage_reply_list(u);
    }
}

/* --- selection -------------------------------------------------------------------------------- */

static const char simulated[] = "simulated";
static const char real[] = "real";

/* Searches the object's text instead of parsing it: there may be thousands, and all were written by
 * our own encoder. */
static const char *usage_look_at(const struct kube_item *node)
{
    static const char fake[] = "\"containerRuntimeVersion\":\"fakeRuntime:";
    struct kvs_view json = kube_item_json(node);

    return memmem(json.data, json.len, fake, sizeof fake - 1) != NULL ? simulated : real;
}

/* Checks each node once, not once per pod. */
static bool usage_is_simulated(struct usage_call *u, struct kvs_view name)
{
    const struct kube_resource *nodes =
        kube_resource_find(view_str(""), view_str("v1"), view_str("nodes"));
    const char *kind = kube_keymap_get(&u->kinds, name);
    const struct kube_item *node;
    void *old;

    if (kind == NULL) {
        node = kube_cache_get(kube_registry_cache(u->call->api->registry, nodes), name);
        kind = node == NULL ? real : usage_look_at(node);
        u->failed =
            u->failed || kube_keymap_put(&u->kinds, name, (void *)(uintptr_t)kind, &old) != 0;
    }
    return kind == simulated;
}

static void usage_ask_all(struct usage_call *u)
{
    for (size_t i = 0; i < u->n && !u->failed; i++) {
        struct kvs_view node = usage_node_of(u, u->items[i]);

        if (!u->is_node && !view_equal_str(usage_field(u->items[i], "status.phase"), "Running")) {
            continue;
        }
        if (usage_is_simulated(u, node)) {
            u->has_simulated = true;
        } else if (node.len > 0) {
            u->failed = u->failed || api_usage_ask(u->call->api->usage, node, &u->wait) != 0;
        }
    }
}

static int usage_find(struct usage_call *u, struct kube_status *status)
{
    struct api_call *c = u->call;
    struct kube_filter filter;
    BUF(key);
    int err;

    if (c->route.action == KUBE_ACTION_LIST) {
        err = kube_filter_parse(&c->route, &c->query, kube_registry_gates(c->api->registry),
                                &filter, status);
        if (err == 0) {
            err = kube_filter_collect(&filter, usage_cache(u), c->arena, &u->items, &u->n);
            kube_filter_fini(&filter);
        }
        return err;
    }
    u->items = arena_calloc(c->arena, 1, sizeof(void *));
    buf_append_view(&key, c->route.namespace);
    buf_append_str(&key, c->route.namespace.len > 0 ? "/" : "");
    buf_append_view(&key, c->route.name);
    if (u->items == NULL || key.failed) {
        return KVS_E_NOMEM;
    }
    u->items[0] = kube_cache_get(usage_cache(u), buf_view(&key));
    if (u->items[0] == NULL) {
        kube_status_not_found(status, usage_subject(u), c->route.name);
        return KVS_E_INVALID;
    }
    (void)kube_item_ref(u->items[0]);
    u->n = 1;
    return 0;
}

bool api_usage(struct api_call *c)
{
    struct usage_call *u;
    struct kube_status status;
    int err;

    if (strcmp(c->route.resource->group, "metrics.k8s.io") != 0 ||
        (c->route.action != KUBE_ACTION_LIST && c->route.action != KUBE_ACTION_GET)) {
        return false;
    }
    u = arena_calloc(c->arena, 1, sizeof *u);
    if (u == NULL) {
        api_fail(c);
        return true;
    }
    u->call = c;
    u->is_node = !c->route.resource->namespaced;
    u->wait = (struct api_usage_wait){.n = 1, .arena = c->arena, .cb = usage_has_told};
    kube_status_init(&status);
    err = usage_find(u, &status);
    if (err != 0) {
        usage_refuse(u, err, &status);
    } else {
        usage_ask_all(u);
        if (--u->wait.n == 0) { /* one was for this function */
            usage_has_told(&u->wait);
        }
    }
    kube_status_fini(&status);
    return true;
}
