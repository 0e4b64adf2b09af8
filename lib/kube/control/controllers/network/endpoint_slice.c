/* EndpointSlices of services: what kube-proxy, ingress controllers and DNS follow. */
#include "base/view.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/network/endpoint.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/network/slices.h"
#include "kube/control/controllers/text_id.h"
#include "kube/control/controllers/network/zone_hints.h"
#include "kube/object/meta/object_meta.h"

static const struct kvs_view manager = VIEW_LITERAL("endpointslice-controller.k8s.io");
static const struct kvs_view zone_label = VIEW_LITERAL(ZONE_LABEL);
static const struct kvs_view headless = VIEW_LITERAL("service.kubernetes.io/headless");

/* --- an endpoint ------------------------------------------------------------------------------ */

/* Memory of the controller. */
struct slice_state {
    struct endpoint_state endpoints; /* first: endpoint.h */
    struct slice_memory slices;
    struct zone_hints hints;
};

static void slice_state_fini(void *state)
{
    slice_memory_fini(&((struct slice_state *)state)->slices);
    zone_hints_fini(&((struct slice_state *)state)->hints);
    endpoint_state_fini(state);
}

enum { ZONES = 1024 };

/* The zone of a node, during a sync: many pods share one. */
struct slice_zone {
    uint64_t node_id;
    uint64_t sum;
    struct kvs_view name;
};

/* What all endpoints of a service are made with. */
struct slice_context {
    const struct service *service;
    const struct kube_cache *nodes;
    struct slice_zone *zones; /* ZONES; of nodes that meet in one the last */
    bool prefers_close;
    bool prefers_node;
    const struct endpoint *endpoints; /* of one family */
    const struct kvs_view *hints;     /* for each of these, by zone_hints_assign; may be NULL */
};

static const struct slice_zone *endpoint_zone(const struct slice_context *c,
                                              const struct endpoint *e)
{
    struct slice_zone *zone = &c->zones[e->node_id % ZONES];
    const struct kube_item *node;

    if (zone->node_id != e->node_id) {
        node = e->node.len == 0 ? NULL : kube_cache_get(c->nodes, e->node);
        *zone = (struct slice_zone){.node_id = e->node_id};
        if (node != NULL && kube_item_label(node, zone_label, &zone->name)) {
            zone->sum = text_id(zone->name);
        }
    }
    return zone;
}

static void read_distribution(struct control_sync *s, struct slice_context *c)
{
    struct kvs_view wanted = kube_json_get_str(c->service->spec, "trafficDistribution");
    bool knows_same =
        kube_gates_is_on(controllers_config(s)->gates, KUBE_GATE_PreferSameTrafficDistribution);

    if (!zone_hints_are_wanted(c->service->object)) {
        c->prefers_node = knows_same && view_equal_str(wanted, "PreferSameNode");
        c->prefers_close = c->prefers_node || view_equal_str(wanted, "PreferClose") ||
                           (knows_same && view_equal_str(wanted, "PreferSameZone"));
    }
}

/* The zone that a ready endpoint is to serve; empty: any. */
static struct kvs_view endpoint_hint(const struct slice_context *c, const struct endpoint *e)
{
    if (c->hints != NULL) {
        return c->hints[e - c->endpoints];
    }
    return c->prefers_close ? endpoint_zone(c, e)->name : view_make("", 0);
}

static void endpoint_add_hints(struct control_sync *s,
                               yyjson_mut_val *to,
                               const char *list,
                               struct kvs_view name)
{
    yyjson_mut_val *hint = edit_new(&s->edit);

    edit_text(&s->edit, hint, "name", name);
    edit_append(&s->edit, edit_object(&s->edit, to, "hints"), list, hint);
}

/* Of all that endpoint_make looks at. */
static uint64_t endpoint_sum(const struct slice_context *c, const struct endpoint *e)
{
    struct kvs_view hint = endpoint_hint(c, e);
    const uint64_t all[] = {e->sum, hint.len == 0 ? 0 : text_id(hint), endpoint_zone(c, e)->sum,
                            e->hostname.len == 0 ? 0 : text_id(e->hostname),
                            (uint64_t)e->pod->is_ready | (uint64_t)e->pod->is_deleting << 1 |
                                (uint64_t)c->service->publishes_not_ready << 2 |
                                (uint64_t)c->prefers_node << 3};

    return text_id(view_make(all, sizeof all));
}

static yyjson_mut_val *endpoint_make(struct control_sync *s, const void *ctx, const void *from)
{
    const struct slice_context *c = ctx;
    const struct service *service = c->service;
    const struct endpoint *e = from;
    yyjson_mut_val *to = edit_new(&s->edit);
    yyjson_mut_val *conditions;
    struct kvs_view zone = endpoint_zone(c, e)->name;
    bool is_serving = e->pod->is_ready;
    bool is_terminating = e->pod->is_deleting;
    bool is_ready = service->publishes_not_ready || (is_serving && !is_terminating);

    edit_append(&s->edit, to, "addresses", yyjson_mut_strncpy(s->edit.doc, e->ip.data, e->ip.len));
    conditions = edit_object(&s->edit, to, "conditions");
    edit_bool(&s->edit, conditions, "ready", is_ready);
    edit_bool(&s->edit, conditions, "serving", is_serving);
    edit_bool(&s->edit, conditions, "terminating", is_terminating);
    if (e->hostname.len > 0) {
        edit_text(&s->edit, to, "hostname", e->hostname);
    }
    edit_put(&s->edit, to, "targetRef", endpoint_target(s, e));
    if (e->node.len > 0) {
        edit_text(&s->edit, to, "nodeName", e->node);
    }
    if (zone.len > 0) {
        edit_text(&s->edit, to, "zone", zone);
    }
    if (is_ready && endpoint_hint(c, e).len > 0) {
        endpoint_add_hints(s, to, "forZones", endpoint_hint(c, e));
    }
    if (is_ready && c->prefers_node && e->node.len > 0) {
        endpoint_add_hints(s, to, "forNodes", e->node);
    }
    return to;
}

/* --- groups ----------------------------------------------------------------------------------- */

static yyjson_mut_val *
ports_make(struct control_sync *s, const struct service *service, const int32_t *numbers)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(kube_json_get(service->spec, "ports"));
    yyjson_mut_val *ports = yyjson_mut_arr(s->edit.doc);
    yyjson_mut_val *port;
    size_t n = 0;

    while ((port = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        int32_t number = numbers[n++];

        if (number != 0 && !yyjson_mut_arr_append(ports, endpoint_port(s, port, number, true))) {
            s->edit.failed = true;
        }
    }
    return ports;
}

struct groups {
    struct slice_group *items;
    const int32_t **numbers; /* of each group's ports */
    size_t count;
    int64_t trigger_s; /* by the pods of the first family */
};

static struct slice_group *group_of(struct control_sync *s,
                                    const struct slice_context *c,
                                    struct groups *groups,
                                    size_t first,
                                    const struct endpoint *e,
                                    size_t room)
{
    size_t size = service_port_count(c->service) * sizeof e->ports[0];
    struct slice_group *group;

    for (size_t i = first; i < groups->count; i++) {
        if (groups->numbers[i] == e->ports || memcmp(groups->numbers[i], e->ports, size) == 0) {
            return &groups->items[i];
        }
    }
    group = &groups->items[groups->count];
    groups->numbers[groups->count++] = e->ports;
    *group =
        (struct slice_group){.ports = ports_make(s, c->service, e->ports),
                             .make = endpoint_make,
                             .ctx = c,
                             .endpoints = arena_calloc(s->arena, room, sizeof *group->endpoints)};
    s->edit.failed = s->edit.failed || group->endpoints == NULL;
    return group;
}

static void groups_add_family(struct control_sync *s,
                              struct slice_context *c,
                              const char *address_type,
                              struct groups *groups)
{
    size_t first = groups->count;
    struct endpoint *endpoints;
    size_t n = endpoints_find(s, c->service, strcmp(address_type, "IPv6") == 0, true, &endpoints);
    struct slice_group *items = arena_calloc(s->arena, first + n + 1, sizeof *items);
    const int32_t **numbers = arena_calloc(s->arena, first + n + 1, sizeof *numbers);

    if (items == NULL || numbers == NULL) {
        s->edit.failed = true;
        return;
    }
    if (first > 0) {
        memcpy(items, groups->items, first * sizeof *items);
        memcpy(numbers, groups->numbers, first * sizeof *numbers);
    }
    c->endpoints = endpoints;
    c->hints = zone_hints_assign(s, &((struct slice_state *)s->state)->hints, c->service,
                                 address_type, endpoints, n);
    groups->items = items;
    groups->numbers = numbers;
    if (groups->trigger_s == 0) {
        groups->trigger_s = endpoints_trigger_s(s, c->service, endpoints, n);
    }
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        struct slice_group *group = group_of(s, c, groups, first, &endpoints[i], n - i);

        group->address_type = address_type;
        if (!s->edit.failed) {
            group->endpoints[group->n_endpoints++] =
                (struct slice_endpoint){.id = endpoints[i].id,
                                        .ip = endpoints[i].ip,
                                        .sum = endpoint_sum(c, &endpoints[i]),
                                        .from = &endpoints[i]};
        }
    }
}

/* --- the service ------------------------------------------------------------------------------ */

static void families_of(const struct service *service, const char *ret_types[3])
{
    yyjson_mut_val *families = kube_json_get(service->spec, "ipFamilies");
    size_t n = 0;

    ret_types[n++] = service->is_ipv6 ? "IPv6" : "IPv4";
    if (yyjson_mut_arr_size(families) > 1) {
        ret_types[n++] = service->is_ipv6 ? "IPv4" : "IPv6";
    }
    ret_types[n] = NULL;
}

/* The service's own, without what the slices say about themselves. */
static yyjson_mut_val *labels_of(struct control_sync *s, const struct service *service)
{
    yyjson_mut_val *labels = kube_json_copy(s->edit.doc, kube_meta_labels(service->object));

    if (labels == NULL) {
        labels = edit_new(&s->edit);
    }
    if (service->is_headless) {
        edit_map(&s->edit, labels, headless, VIEW_LITERAL(""));
    } else {
        (void)yyjson_mut_obj_remove_keyn(labels, headless.data, headless.len);
    }
    return labels;
}

static void slice_sync(struct control_sync *s, struct kvs_view key)
{
    struct slice_state *state = s->state;
    struct slice_context context = {.nodes = control_cache(s->control, "nodes")};
    struct slice_context families[2];
    struct groups groups = {0};
    const char *types[3];
    struct service service;
    struct slice_owner owner;

    if (view_equal_str(key, ZONE_HINTS_KEY)) {
        zone_hints_queue(s);
        return;
    }
    /* The slices of a service that has gone are the garbage collector's. */
    if (!service_read(s, key, &service) || kube_meta_is_deleting(service.object)) {
        endpoints_trigger_forget(s, key);
        return;
    }
    context.service = &service;
    context.zones = arena_calloc(s->arena, ZONES, sizeof *context.zones);
    if (context.zones == NULL) {
        s->edit.failed = true;
        return;
    }
    read_distribution(s, &context);
    families_of(&service, types);
    for (size_t i = 0; types[i] != NULL; i++) {
        families[i] = context;
        groups_add_family(s, &families[i], types[i], &groups);
    }
    owner = (struct slice_owner){.kind = "Service",
                                 .object = service.object,
                                 .namespace = service.namespace,
                                 .name = service.name,
                                 .uid = service.uid,
                                 .service = service.name,
                                 .manager = manager,
                                 .labels = labels_of(s, &service),
                                 .trigger_s = groups.trigger_s};
    if (!s->edit.failed) {
        slices_settle(s, &state->slices, &owner, groups.items, groups.count, types);
    }
}

/* Who changes or deletes one that is ours gets it as it was. */
static void
slice_map(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    const struct kube_item *slice = now == NULL ? old : now;
    struct slice_state *state = control_map_state(m);
    struct kvs_view by;

    if (now == NULL) {
        slice_memory_forget(&state->slices, old);
    }
    if (old != NULL && !control_map_is_own(m) &&
        kube_item_label(slice, VIEW_LITERAL("endpointslice.kubernetes.io/managed-by"), &by) &&
        view_equal(by, manager)) {
        control_map_owner(m, "Service", old, now);
    }
}

static void
slice_map_service(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    struct slice_state *state = control_map_state(m);

    if (now == NULL) {
        zone_hints_forget(&state->hints, old->uid);
    }
    service_map_service(m, old, now);
}

static void
slice_map_node(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    struct slice_state *state = control_map_state(m);

    zone_hints_map_node(m, &state->hints, old, now);
}

static const struct control_watch slice_watches[] = {
    {"services", slice_map_service},
    {"nodes", slice_map_node},
    {"pods", service_map_pod},
    {"endpointslices", slice_map},
    {NULL, NULL},
};

const struct controller controller_endpoint_slice = {
    .name = "endpoint-slice-controller",
    .watches = slice_watches,
    .sync = slice_sync,
    .may_overlap = true,
    .state_size = sizeof(struct slice_state),
    .state_fini = slice_state_fini,
};
