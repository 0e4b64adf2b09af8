/* Endpoints: the addresses behind a service in one object, as clients older than EndpointSlices
 * read them. Ports that the same pods have stand together in a subset:
 *
 *     port of the service -> its pods by the number that they have for it -> subset of equal pods
 */
#include <stdlib.h>

#include "base/bytes.h"
#include "base/view.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/network/endpoint.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

enum { ADDRESSES_MAX = 1000 };

static const struct kvs_view over_capacity = VIEW_LITERAL("endpoints.kubernetes.io/over-capacity");
static const struct kvs_view trigger =
    VIEW_LITERAL("endpoints.kubernetes.io/last-change-trigger-time");
static const struct kvs_view headless = VIEW_LITERAL("service.kubernetes.io/headless");
static const struct kvs_view leader = VIEW_LITERAL("control-plane.alpha.kubernetes.io/leader");

struct subset {
    const struct endpoint **members; /* by address */
    size_t n_members;
    yyjson_mut_val *ports;
    size_t n_ready;     /* how many of them are shown */
    size_t n_not_ready; /* likewise */
};

struct subsets {
    struct subset *items;
    size_t count;
    int64_t trigger_s; /* 0: none */
};

/* --- grouping --------------------------------------------------------------------------------- */

/* An endpoint under the first bytes of its address, which mostly tell. */
struct by_ip {
    uint64_t first;
    uint64_t second;
    const struct endpoint *endpoint;
};

static uint64_t ip_bytes(struct kvs_view ip, size_t from)
{
    char bytes[8] = {0};

    if (ip.len > from) {
        memcpy(bytes, (const char *)ip.data + from, ip.len - from < 8 ? ip.len - from : 8);
    }
    return load_be64(bytes);
}

static int endpoint_order(const void *a, const void *b)
{
    const struct by_ip *x = a;
    const struct by_ip *y = b;
    int order;

    if (x->first != y->first) {
        return x->first < y->first ? -1 : 1;
    }
    if (x->second != y->second) {
        return x->second < y->second ? -1 : 1;
    }
    order = view_compare(x->endpoint->ip, y->endpoint->ip);
    return order != 0 ? order : view_compare(x->endpoint->pod->uid, y->endpoint->pod->uid);
}

/* A sorted copy; NULL after a failure. */
static struct endpoint *
endpoints_sort(struct control_sync *s, const struct endpoint *endpoints, size_t n)
{
    struct endpoint *sorted = arena_alloc(s->arena, (n + 1) * sizeof *sorted);
    struct by_ip *order = arena_alloc(s->arena, (n + 1) * sizeof *order);

    if (sorted == NULL || order == NULL) {
        s->edit.failed = true;
        return NULL;
    }
    for (size_t i = 0; i < n; i++) {
        order[i] = (struct by_ip){ip_bytes(endpoints[i].ip, 0), ip_bytes(endpoints[i].ip, 8),
                                  &endpoints[i]};
    }
    qsort(order, n, sizeof *order, endpoint_order);
    for (size_t i = 0; i < n; i++) {
        sorted[i] = *order[i].endpoint;
    }
    return sorted;
}

/* The members, if there were a subset of those that have `number` for `port`. */
static size_t subset_select(const struct endpoint *endpoints,
                            size_t n,
                            size_t port,
                            int32_t number,
                            const struct endpoint **members)
{
    size_t count = 0;

    for (size_t i = 0; i < n; i++) {
        if (endpoints[i].ports[port] == number) {
            members[count++] = &endpoints[i];
        }
    }
    return count;
}

static struct subset *
subset_find(struct subsets *subsets, const struct endpoint **members, size_t n_members)
{
    for (size_t i = 0; i < subsets->count; i++) {
        if (subsets->items[i].n_members == n_members &&
            memcmp(subsets->items[i].members, members, n_members * sizeof members[0]) == 0) {
            return &subsets->items[i];
        }
    }
    return NULL;
}

static struct subset *subset_add(struct control_sync *s,
                                 struct subsets *subsets,
                                 const struct endpoint **members,
                                 size_t n_members)
{
    struct subset *subset = &subsets->items[subsets->count++];

    *subset = (struct subset){members, n_members, yyjson_mut_arr(s->edit.doc), 0, 0};
    return subset;
}

static bool number_is_first(const struct endpoint *endpoints, size_t port, size_t at)
{
    for (size_t i = 0; i < at; i++) {
        if (endpoints[i].ports[port] == endpoints[at].ports[port]) {
            return false;
        }
    }
    return true;
}

static void subsets_add_port(struct control_sync *s,
                             struct subsets *subsets,
                             yyjson_mut_val *service_port,
                             size_t port,
                             const struct endpoint *endpoints,
                             size_t n)
{
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        int32_t number = endpoints[i].ports[port];
        const struct endpoint **members;
        struct subset *subset;
        size_t n_members;

        if (number == 0 || !number_is_first(endpoints, port, i)) {
            continue;
        }
        members = arena_calloc(s->arena, n, sizeof *members);
        if (members == NULL) {
            s->edit.failed = true;
            return;
        }
        n_members = subset_select(endpoints, n, port, number, members);
        subset = subset_find(subsets, members, n_members);
        if (subset == NULL) {
            subset = subset_add(s, subsets, members, n_members);
        }
        if (!yyjson_mut_arr_append(subset->ports, endpoint_port(s, service_port, number, false))) {
            s->edit.failed = true;
        }
    }
}

/* A headless service without ports has addresses only. */
static void subsets_add_bare(struct control_sync *s,
                             struct subsets *subsets,
                             const struct endpoint *endpoints,
                             size_t n)
{
    const struct endpoint **members = arena_calloc(s->arena, n + 1, sizeof *members);

    if (members == NULL) {
        s->edit.failed = true;
        return;
    }
    for (size_t i = 0; i < n; i++) {
        members[i] = &endpoints[i];
    }
    if (n > 0) {
        (void)subset_add(s, subsets, members, n);
    }
}

static struct subsets subsets_make(struct control_sync *s, const struct service *service)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(kube_json_get(service->spec, "ports"));
    struct subsets subsets = {NULL, 0, 0};
    struct endpoint *endpoints;
    yyjson_mut_val *port;
    size_t n = endpoints_find(s, service, service->is_ipv6, false, &endpoints);
    size_t n_ports = 0;

    if (s->edit.failed) {
        return subsets;
    }
    subsets.trigger_s = endpoints_trigger_s(s, service, endpoints, n);
    endpoints = endpoints_sort(s, endpoints, n);
    subsets.items =
        arena_calloc(s->arena, n * service_port_count(service) + 1, sizeof *subsets.items);
    if (endpoints == NULL || subsets.items == NULL) {
        s->edit.failed = true;
        return subsets;
    }
    while ((port = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        subsets_add_port(s, &subsets, port, n_ports++, endpoints, n);
    }
    if (n_ports == 0 && service->is_headless) {
        subsets_add_bare(s, &subsets, endpoints, n);
    }
    return subsets;
}

/* --- at most a thousand addresses ------------------------------------------------------------- */

static bool is_ready(const struct service *service, const struct endpoint *e)
{
    return service->publishes_not_ready || e->pod->is_ready;
}

static size_t min_of(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* Cuts one kind of addresses to `room` in all, each subset in proportion, rounded up. */
static void subsets_cut(struct subsets *subsets, bool ready, size_t total, size_t room)
{
    size_t left = room;

    for (size_t i = 0; i < subsets->count; i++) {
        struct subset *subset = &subsets->items[i];
        size_t *n = ready ? &subset->n_ready : &subset->n_not_ready;

        *n = min_of((*n * room + total - 1) / total, left);
        left -= *n;
        if (ready) {
            subset->n_not_ready = 0;
        }
    }
}

/* Ready ones go first. True if some are left out. */
static bool subsets_limit(const struct service *service, struct subsets *subsets)
{
    size_t ready = 0;
    size_t not_ready = 0;

    for (size_t i = 0; i < subsets->count; i++) {
        struct subset *subset = &subsets->items[i];

        for (size_t j = 0; j < subset->n_members; j++) {
            subset->n_ready += is_ready(service, subset->members[j]);
        }
        subset->n_not_ready = subset->n_members - subset->n_ready;
        ready += subset->n_ready;
        not_ready += subset->n_not_ready;
    }
    if (ready + not_ready <= ADDRESSES_MAX) {
        return false;
    }
    if (ready > ADDRESSES_MAX) {
        subsets_cut(subsets, true, ready, ADDRESSES_MAX);
    } else {
        subsets_cut(subsets, false, not_ready, ADDRESSES_MAX - ready);
    }
    return true;
}

/* --- the object ------------------------------------------------------------------------------- */

static yyjson_mut_val *address_make(struct control_sync *s, const struct endpoint *e)
{
    yyjson_mut_val *address = edit_new(&s->edit);

    edit_text(&s->edit, address, "ip", e->ip);
    if (e->hostname.len > 0) {
        edit_text(&s->edit, address, "hostname", e->hostname);
    }
    if (e->node.len > 0) {
        edit_text(&s->edit, address, "nodeName", e->node);
    }
    edit_put(&s->edit, address, "targetRef", endpoint_target(s, e));
    return address;
}

static void subset_add_addresses(struct control_sync *s,
                                 const struct service *service,
                                 const struct subset *subset,
                                 bool ready,
                                 yyjson_mut_val *to)
{
    size_t left = ready ? subset->n_ready : subset->n_not_ready;

    for (size_t i = 0; i < subset->n_members && left > 0; i++) {
        if (is_ready(service, subset->members[i]) == ready) {
            edit_append(&s->edit, to, ready ? "addresses" : "notReadyAddresses",
                        address_make(s, subset->members[i]));
            left--;
        }
    }
}

static void endpoints_fill(struct control_sync *s,
                           const struct service *service,
                           struct subsets *subsets,
                           yyjson_mut_val *object)
{
    bool is_cut = subsets_limit(service, subsets);
    yyjson_mut_val *metadata = edit_object(&s->edit, object, "metadata");

    kube_json_remove(object, "subsets");
    for (size_t i = 0; i < subsets->count; i++) {
        yyjson_mut_val *subset = edit_new(&s->edit);

        subset_add_addresses(s, service, &subsets->items[i], true, subset);
        subset_add_addresses(s, service, &subsets->items[i], false, subset);
        if (yyjson_mut_arr_size(subsets->items[i].ports) > 0) {
            edit_put(&s->edit, subset, "ports", subsets->items[i].ports);
        }
        edit_append(&s->edit, object, "subsets", subset);
    }
    edit_text(&s->edit, metadata, "name", service->name);
    edit_copy(&s->edit, metadata, "labels", kube_meta_labels(service->object));
    if (service->is_headless) {
        edit_map(&s->edit, edit_object(&s->edit, metadata, "labels"), headless, VIEW_LITERAL(""));
    }
    if (kube_gates_minor(controllers_config(s)->gates) >= 33) {
        edit_text(&s->edit, edit_object(&s->edit, metadata, "labels"),
                  "endpoints.kubernetes.io/managed-by", VIEW_LITERAL("endpoint-controller"));
    }
    if (kube_meta_set_annotation(s->edit.doc, object, over_capacity,
                                 is_cut ? &VIEW_LITERAL("truncated") : NULL) != 0) {
        s->edit.failed = true;
    }
}

static void endpoints_set_trigger(struct control_sync *s, yyjson_mut_val *object, int64_t trigger_s)
{
    char text[KUBE_TIME_TEXT_MAX];
    size_t len = kube_time_print((struct kube_time){.seconds = trigger_s}, text);
    const struct kvs_view value = view_make(text, len);

    if (kube_meta_set_annotation(s->edit.doc, object, trigger, trigger_s == 0 ? NULL : &value) !=
        0) {
        s->edit.failed = true;
    }
}

/* What triggered a change is told with the change, and is none. */
static void endpoints_write(struct control_sync *s,
                            struct kvs_view namespace,
                            const struct kube_item *item,
                            yyjson_mut_val *object,
                            int64_t trigger_s)
{
    struct control_effect *e;

    if (item != NULL && kube_json_equal(control_read(s, item), object)) {
        return;
    }
    endpoints_set_trigger(s, object, trigger_s);
    if (item != NULL) {
        e = control_update(s, "endpoints", NULL, object);
    } else {
        e = control_create(s, "endpoints", namespace, object);
        edit_text(&s->edit, kube_meta_get(object), "namespace", namespace); /* for the event */
    }
    control_event_failed(s, e, object,
                         item != NULL ? "FailedToUpdateEndpoint" : "FailedToCreateEndpoint",
                         "Error writing the Endpoints: %M");
}

/* Services may have been deleted while this controller did not run. This happens only once, since a
 * user may create Endpoints before their service. Locks of leader elections never have one. */
static void endpoints_queue_leftovers(struct control_sync *s)
{
    const struct control_filter all = {.field = NULL};
    struct endpoint_state *state = s->state;
    struct kube_item **items;
    size_t n = state->has_swept ? 0 : control_find(s, "endpoints", &all, &items);
    struct kvs_view holder;

    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        if (control_item(s->control, "services", items[i]->namespace, items[i]->name) == NULL &&
            !kube_meta_annotation(control_read(s, items[i]), leader, &holder) && !s->edit.failed) {
            control_queue(s, items[i]->key);
        }
    }
    state->has_swept = !s->edit.failed;
}

static void endpoints_sync(struct control_sync *s, struct kvs_view key)
{
    struct kvs_view namespace;
    struct kvs_view name;
    struct service service;
    struct subsets subsets;
    const struct kube_item *item;
    yyjson_mut_val *object;

    if (key.len == 0) {
        endpoints_queue_leftovers(s);
        return;
    }
    control_split_key(key, &namespace, &name);
    item = control_item(s->control, "endpoints", namespace, name);
    if (control_item(s->control, "services", namespace, name) == NULL) {
        endpoints_trigger_forget(s, key);
        /* They may be a user's, for a service that the cache does not show yet. */
        if (item != NULL &&
            control_has_seen(s, control_cache(s->control, "services"), item->revision)) {
            (void)control_delete_unchanged(s, "endpoints", item, NULL);
        }
        return;
    }
    if (!service_read(s, key, &service)) {
        return;
    }
    subsets = subsets_make(s, &service);
    object = item == NULL ? edit_new(&s->edit) : control_read(s, item);
    if (s->edit.failed) {
        return;
    }
    endpoints_fill(s, &service, &subsets, object);
    endpoints_write(s, namespace, item, object, subsets.trigger_s);
}

/* Who deletes them gets them again. */
static void
endpoints_map(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    if (now == NULL) {
        control_map_key(m, old->key);
    }
}

static const struct control_watch endpoints_watches[] = {
    {"services", service_map_service},
    {"pods", service_map_staying_pod},
    {"endpoints", endpoints_map},
    {NULL, NULL},
};

const struct controller controller_endpoints = {
    .name = "endpoint-controller",
    .watches = endpoints_watches,
    .sync = endpoints_sync,
    .state_size = sizeof(struct endpoint_state),
    .state_fini = endpoint_state_fini,
    .period_ms = UINT64_MAX, /* only at the start */
};
