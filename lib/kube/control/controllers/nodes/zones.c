#include "kube/control/controllers/nodes/zones.h"

#include "base/alloc.h"
#include "kube/control/controllers/config.h"

enum { STOPPED_ASK_AGAIN_MS = 5000 };

void zones_fini(struct zones *zones)
{
    kvs_free(zones->items);
}

void zones_begin(struct zones *zones)
{
    for (size_t i = 0; i < zones->count; i++) {
        zones->items[i].n_up = 0;
        zones->items[i].n_down = 0;
    }
}

static struct zone *zone_find(const struct zones *zones, uint64_t id)
{
    for (size_t i = 0; i < zones->count; i++) {
        if (zones->items[i].id == id) {
            return &zones->items[i];
        }
    }
    return NULL;
}

static struct zone *zone_add(struct control_sync *s, struct zones *zones, uint64_t id)
{
    if (zones->count == zones->capacity) {
        size_t capacity = 2 * zones->capacity + 4;
        struct zone *items = kvs_realloc(zones->items, capacity * sizeof *items);

        if (items == NULL) {
            s->edit.failed = true;
            return NULL;
        }
        zones->items = items;
        zones->capacity = capacity;
    }
    zones->items[zones->count] =
        (struct zone){.id = id, .rate = controllers_config(s)->node_eviction_rate};
    return &zones->items[zones->count++];
}

void zones_count(struct control_sync *s, struct zones *zones, uint64_t id, bool is_up)
{
    struct zone *zone = zone_find(zones, id);

    if (zone == NULL) {
        zone = zone_add(s, zones, id);
    }
    if (zone != NULL) {
        zone->n_up += is_up;
        zone->n_down += !is_up;
    }
}

static enum zone_state zone_judge(const struct controllers_config *config, const struct zone *zone)
{
    size_t n = zone->n_up + zone->n_down;

    if (zone->n_up == 0) {
        return ZONE_FULL;
    }
    return zone->n_down > 2 && (double)zone->n_down / (double)n >= config->unhealthy_zone_threshold
               ? ZONE_PARTIAL
               : ZONE_NORMAL;
}

static double zone_rate(const struct controllers_config *config, const struct zone *zone)
{
    if (zone->state != ZONE_PARTIAL) {
        return config->node_eviction_rate;
    }
    return zone->n_up + zone->n_down > config->large_cluster_size_threshold
               ? config->secondary_node_eviction_rate
               : 0;
}

static void zone_set_rate(struct control_sync *s, struct zone *zone, double rate)
{
    if (zone->rate != rate) {
        zone->rate = rate;
        zone->next_ns = s->steady_ns;
    }
}

static void zones_drop_empty(struct zones *zones)
{
    size_t kept = 0;

    for (size_t i = 0; i < zones->count; i++) {
        if (zones->items[i].n_up + zones->items[i].n_down > 0) {
            zones->items[kept++] = zones->items[i];
        }
    }
    zones->count = kept;
}

void zones_decide(struct control_sync *s, struct zones *zones, bool *ret_recovered)
{
    const struct controllers_config *config = controllers_config(s);
    bool was_down = zones->all_down;

    zones_drop_empty(zones);
    zones->all_down = zones->count > 0;
    for (size_t i = 0; i < zones->count; i++) {
        zones->items[i].state = zone_judge(config, &zones->items[i]);
        zones->all_down = zones->all_down && zones->items[i].state == ZONE_FULL;
    }
    for (size_t i = 0; i < zones->count; i++) {
        zone_set_rate(s, &zones->items[i],
                      zones->all_down ? 0 : zone_rate(config, &zones->items[i]));
    }
    *ret_recovered = was_down && !zones->all_down;
}

bool zones_may_evict(struct control_sync *s,
                     struct zones *zones,
                     uint64_t id,
                     uint64_t *ret_wait_ms)
{
    struct zone *zone = zone_find(zones, id);

    *ret_wait_ms = STOPPED_ASK_AGAIN_MS;
    if (zone == NULL || zone->rate <= 0) {
        return false;
    }
    if (s->steady_ns < zone->next_ns) {
        *ret_wait_ms = (zone->next_ns - s->steady_ns + 999999) / 1000000;
        return false;
    }
    zone->next_ns = s->steady_ns + (uint64_t)(1e9 / zone->rate);
    return true;
}
