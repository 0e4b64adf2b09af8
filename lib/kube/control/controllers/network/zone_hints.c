#include "kube/control/controllers/network/zone_hints.h"

#include <string.h>

#include "base/alloc.h"
#include "base/must.h"
#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/text_id.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/quantity.h"

#define OVERLOAD_MAX 1.2

enum { LABEL_VALUE_MAX = 63 };

struct zone_share {
    char name[LABEL_VALUE_MAX + 1];
    double cpu;
    double surplus; /* in one assignment: endpoints above its share; negative: below */
    size_t giving;  /* likewise: how many of its endpoints serve other zones */
    size_t taking;  /* and how many of others serve it */
};

void zone_hints_fini(struct zone_hints *h)
{
    kvs_free(h->zones);
    map_fini(&h->hinted);
}

bool zone_hints_are_wanted(yyjson_mut_val *service)
{
    struct kvs_view mode = {NULL, 0};

    if (!kube_meta_annotation(service, VIEW_LITERAL("service.kubernetes.io/topology-aware-hints"),
                              &mode)) {
        (void)kube_meta_annotation(service, VIEW_LITERAL("service.kubernetes.io/topology-mode"),
                                   &mode);
    }
    return view_equal_str(mode, "Auto") || view_equal_str(mode, "auto");
}

/* --- zones ------------------------------------------------------------------------------------ */

static struct kvs_view node_zone(const struct kube_item *node)
{
    struct kvs_view zone = {NULL, 0};

    if (node != NULL) {
        (void)kube_item_label(node, VIEW_LITERAL(ZONE_LABEL), &zone);
    }
    return zone;
}

static bool node_counts(const struct kube_item *node)
{
    struct kvs_view value;

    return node != NULL && node->is_ready &&
           !kube_item_label(node, VIEW_LITERAL("node-role.kubernetes.io/control-plane"), &value) &&
           !kube_item_label(node, VIEW_LITERAL("node-role.kubernetes.io/master"), &value);
}

static double node_cpu(struct control_sync *s, const struct kube_item *node)
{
    yyjson_mut_val *status = kube_json_get(control_read(s, node), "status");
    struct kvs_view text = kube_json_get_str(kube_json_get(status, "allocatable"), "cpu");
    struct kube_quantity cpu;

    return kube_quantity_parse(text, &cpu, NULL) == 0 ? (double)kube_quantity_milli(&cpu) : 0;
}

static struct zone_share *zone_find(const struct zone_hints *h, struct kvs_view name)
{
    for (size_t i = 0; i < h->n_zones; i++) {
        if (view_equal_str(name, h->zones[i].name)) {
            return &h->zones[i];
        }
    }
    return NULL;
}

static void zones_read(struct control_sync *s, struct zone_hints *h)
{
    const struct control_filter all = {.field = NULL};
    struct kube_item **nodes;
    size_t n = control_find(s, "nodes", &all, &nodes);

    h->n_zones = 0;
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        struct kvs_view name = node_zone(nodes[i]);
        struct zone_share *zone = zone_find(h, name);
        double cpu;

        if (!node_counts(nodes[i])) {
            continue;
        }
        cpu = node_cpu(s, nodes[i]);
        if (name.len == 0 || name.len > LABEL_VALUE_MAX || cpu <= 0) {
            h->n_zones = 0;
            break;
        }
        if (zone == NULL) {
            struct zone_share *zones = kvs_realloc(h->zones, (h->n_zones + 1) * sizeof *zones);

            h->zones = zones;
            zone = &zones[h->n_zones++];
            *zone = (struct zone_share){.cpu = 0};
            memcpy(zone->name, name.data, name.len);
        }
        zone->cpu += cpu;
    }
    h->is_current = !s->edit.failed;
}

/* --- shares ----------------------------------------------------------------------------------- */

/* Starts each zone with a deficit of its whole share. False if the zones' minimums exceed
 * `n_ready`. */
static bool shares_begin(struct zone_hints *h, size_t n_ready)
{
    size_t needed = 0;
    double cpu = 0;

    for (size_t i = 0; i < h->n_zones; i++) {
        cpu += h->zones[i].cpu;
    }
    for (size_t i = 0; i < h->n_zones; i++) {
        struct zone_share *zone = &h->zones[i];
        double share = zone->cpu / cpu * (double)n_ready;
        double bearable = share * (1 / OVERLOAD_MAX);
        size_t least = (size_t)bearable + (bearable > (double)(size_t)bearable);

        needed += least;
        zone->surplus = share > (double)least ? -share : -(double)least;
        zone->giving = 0;
        zone->taking = 0;
    }
    return needed <= n_ready;
}

/* Moves one endpoint at a time from the richest zone to the poorest, while that is an improvement.
 */
static void shares_balance(struct zone_hints *h)
{
    for (;;) {
        struct zone_share *rich = h->zones;
        struct zone_share *poor = h->zones;

        for (struct zone_share *zone = h->zones; zone < h->zones + h->n_zones; zone++) {
            rich = zone->surplus > rich->surplus ? zone : rich;
            poor = zone->surplus < poor->surplus ? zone : poor;
        }
        if (rich->surplus < 0.5 || poor->surplus > -0.5 ||
            (rich->surplus < 1 && poor->surplus > -1)) {
            return;
        }
        rich->surplus--;
        rich->giving++;
        poor->surplus++;
        poor->taking++;
    }
}

/* Changes `hints` from the endpoints' own zones to those that they serve. */
static void shares_hand_out(struct zone_hints *h, struct kvs_view *hints, size_t n)
{
    struct zone_share *taker = h->zones;

    for (size_t i = 0; i < n; i++) {
        struct zone_share *own = zone_find(h, hints[i]);

        if (own != NULL) {
            own->surplus++;
        }
    }
    shares_balance(h);
    for (size_t i = 0; i < n; i++) {
        struct zone_share *own = zone_find(h, hints[i]);

        if (own != NULL && own->giving > 0) {
            while (taker->taking == 0) {
                taker++;
            }
            own->giving--;
            taker->taking--;
            hints[i] = view_str(taker->name);
        }
    }
}

/* Fills `hints`, or returns why there can be none. */
static const char *hints_fill(struct control_sync *s,
                              struct zone_hints *h,
                              const struct service *service,
                              const struct endpoint *endpoints,
                              size_t n,
                              struct kvs_view *hints)
{
    const struct kube_cache *nodes = control_cache(s->control, "nodes");
    const char *why = NULL;
    bool lacks_zone = false;
    size_t n_ready = 0;

    for (size_t i = 0; i < n; i++) {
        const struct endpoint *e = &endpoints[i];

        if (service->publishes_not_ready || (e->pod->is_ready && !e->pod->is_deleting)) {
            hints[i] = node_zone(e->node.len == 0 ? NULL : kube_cache_get(nodes, e->node));
            lacks_zone = lacks_zone || hints[i].len == 0;
            n_ready++;
        }
    }
    if (h->n_zones < 2) {
        return "Insufficient Node information: allocatable CPU or zone not specified on one or "
               "more nodes";
    }
    if (n_ready < h->n_zones) {
        why = "Insufficient number of endpoints";
    } else if (!shares_begin(h, n_ready)) {
        why = "Unable to allocate minimum required endpoints to each zone without exceeding "
              "overload threshold";
    }
    if (why != NULL) {
        return sync_print(s, "%s (%zu endpoints, %zu zones)", why, n_ready, h->n_zones).data;
    }
    if (lacks_zone) {
        return "One or more endpoints do not have a zone specified";
    }
    shares_hand_out(h, hints, n);
    return NULL;
}

static uint64_t hinted_id(struct kvs_view uid, const char *address_type)
{
    return text_id_add(text_id(uid), view_str(address_type));
}

struct kvs_view *zone_hints_assign(struct control_sync *s,
                                   struct zone_hints *h,
                                   const struct service *service,
                                   const char *address_type,
                                   const struct endpoint *endpoints,
                                   size_t n)
{
    uint64_t id = hinted_id(service->uid, address_type);
    bool had_hints = map_remove(&h->hinted, id) != NULL;
    const char *why = "Topology Aware Hints has been disabled";
    struct kvs_view *hints = NULL;

    if (zone_hints_are_wanted(service->object)) {
        if (!h->is_current) {
            zones_read(s, h);
        }
        hints = arena_calloc(s->arena, n + 1, sizeof *hints);
        why = hints_fill(s, h, service, endpoints, n, hints);
    } else if (!had_hints) {
        return NULL;
    }
    if (why != NULL) {
        control_event(s, service->object, "Warning", "TopologyAwareHintsDisabled",
                      "%s, addressType: %s", why, address_type);
        return NULL;
    }
    if (!had_hints) {
        control_event(s, service->object, "Normal", "TopologyAwareHintsEnabled",
                      "Topology Aware Hints has been enabled, addressType: %s", address_type);
    }
    must(map_put(&h->hinted, id, h));
    return hints;
}

void zone_hints_forget(struct zone_hints *h, struct kvs_view uid)
{
    (void)map_remove(&h->hinted, hinted_id(uid, "IPv4"));
    (void)map_remove(&h->hinted, hinted_id(uid, "IPv6"));
}

/* --- changes of nodes ------------------------------------------------------------------------- */

/* The text of status.allocatable, without parsing each heartbeat. */
static struct kvs_view node_allocatable(const struct kube_item *node)
{
    static const char member[] = "\"allocatable\":{";
    struct kvs_view json = kube_item_json(node);
    const char *begin = memmem(json.data, json.len, member, sizeof member - 1);
    const char *end = NULL;

    if (begin != NULL) {
        end = memchr(begin, '}', json.len - (size_t)(begin - (const char *)json.data));
    }
    return end == NULL ? view_make("", 0) : view_make(begin, (size_t)(end - begin));
}

void zone_hints_map_node(struct control_map *m,
                         struct zone_hints *h,
                         const struct kube_item *old,
                         const struct kube_item *now)
{
    if (node_counts(old) == node_counts(now) &&
        (!node_counts(now) || (view_equal(node_zone(old), node_zone(now)) &&
                               view_equal(node_allocatable(old), node_allocatable(now))))) {
        return;
    }
    h->is_current = false;
    control_map_key(m, VIEW_LITERAL(ZONE_HINTS_KEY));
}

void zone_hints_queue(struct control_sync *s)
{
    static const char prefix[] = "\"service.kubernetes.io/topology-";
    const struct control_filter all = {.field = NULL};
    struct kube_item **services;
    size_t n = control_find(s, "services", &all, &services);

    for (size_t i = 0; i < n; i++) {
        struct kvs_view json = kube_item_json(services[i]);

        if (memmem(json.data, json.len, prefix, sizeof prefix - 1) != NULL) {
            control_queue(s, services[i]->key);
        }
    }
}
