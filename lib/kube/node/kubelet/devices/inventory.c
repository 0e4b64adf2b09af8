#include "kube/node/kubelet/devices/inventory.h"

#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"

void inventory_init(struct device_inventory *all)
{
    list_init(&all->resources);
    list_init(&all->grants);
}

void inventory_fini(struct device_inventory *all)
{
    LIST_FOREACH_SAFE(it, after, &all->resources)
    {
        inventory_remove(list_entry(it, struct device_resource, node));
    }
    LIST_FOREACH_SAFE(it, after, &all->grants)
    {
        device_grant_free(list_entry(it, struct device_grant, node));
    }
}

/* --- resources -------------------------------------------------------------------------------- */

struct device_resource *inventory_find(const struct device_inventory *all, struct kvs_view name)
{
    LIST_FOREACH(it, &all->resources)
    {
        struct device_resource *r = list_entry(it, struct device_resource, node);

        if (view_equal_str(name, r->name)) {
            return r;
        }
    }
    return NULL;
}

struct device_resource *inventory_add(struct device_inventory *all, const char *name)
{
    struct device_resource *r = inventory_find(all, view_str(name));
    struct list *next = all->resources.next;
    size_t size = strlen(name) + 1;

    if (r != NULL) {
        return r;
    }
    r = kvs_calloc(1, sizeof *r + size);
    memcpy(r->name, name, size);
    while (next != &all->resources &&
           strcmp(list_entry(next, struct device_resource, node)->name, name) < 0) {
        next = next->next;
    }
    list_insert_before(next, &r->node);
    return r;
}

void inventory_remove(struct device_resource *r)
{
    list_remove(&r->node);
    arena_fini(&r->arena);
    kvs_free(r);
}

static int by_id(const void *a, const void *b)
{
    return strcmp(((const struct device *)a)->id, ((const struct device *)b)->id);
}

static void read_device(struct arena *arena, const Dp__Device *from, struct device *to)
{
    int64_t *nodes = arena_calloc(arena, from->topology->n_nodes, sizeof *nodes);

    for (size_t i = 0; i < from->topology->n_nodes; i++) {
        nodes[i] = from->topology->nodes[i]->id;
    }
    *to = (struct device){.id = arena_strndup(arena, from->id, strlen(from->id)),
                          .numa_nodes = nodes,
                          .n_numa_nodes = from->topology->n_nodes,
                          .is_healthy = strcmp(from->health, "Healthy") == 0};
}

void inventory_set_devices(struct device_resource *r, const Dp__DeviceList *list)
{
    arena_fini(&r->arena);
    r->n_devices = 0;
    r->devices = arena_calloc(&r->arena, list->n_devices, sizeof *r->devices);
    for (size_t i = 0; i < list->n_devices; i++) {
        read_device(&r->arena, list->devices[i], &r->devices[i]);
    }
    qsort(r->devices, list->n_devices, sizeof *r->devices, by_id);
    for (size_t i = 0; i < list->n_devices; i++) {
        if (r->n_devices == 0 || by_id(&r->devices[r->n_devices - 1], &r->devices[i]) != 0) {
            r->devices[r->n_devices++] = r->devices[i];
        }
    }
}

struct device *inventory_device(const struct device_resource *r, const char *id)
{
    return r->n_devices > 0 ? bsearch(&(struct device){.id = id}, r->devices, r->n_devices,
                                      sizeof *r->devices, by_id)
                            : NULL;
}

size_t inventory_count_healthy(const struct device_resource *r)
{
    size_t n = 0;

    for (size_t i = 0; i < r->n_devices; i++) {
        n += r->devices[i].is_healthy;
    }
    return n;
}

/* --- choosing --------------------------------------------------------------------------------- */

enum use { USE_FREE, USE_REUSABLE, USE_TAKEN };

static void mark_used(const struct device_resource *r,
                      const struct device_grant *g,
                      enum use use,
                      uint8_t *uses)
{
    for (size_t i = 0; i < g->n_devices; i++) {
        const struct device *d = inventory_device(r, g->devices[i].id);

        if (d != NULL && uses[d - r->devices] < use) {
            uses[d - r->devices] = (uint8_t)use;
        }
    }
}

static void add_candidates(const struct device_resource *r,
                           const uint8_t *uses,
                           enum use use,
                           struct device_candidates *to)
{
    for (size_t i = 0; i < r->n_devices; i++) {
        if (uses[i] == use && r->devices[i].is_healthy) {
            to->ids[to->n++] = r->devices[i].id;
        }
    }
}

void inventory_candidates(const struct device_inventory *all,
                          const struct device_resource *r,
                          const char *uid,
                          struct arena *arena,
                          struct device_candidates *ret)
{
    uint8_t *uses = arena_calloc(arena, r->n_devices, 1);

    *ret = (struct device_candidates){.ids = arena_calloc(arena, r->n_devices, sizeof *ret->ids)};
    LIST_FOREACH(it, &all->grants)
    {
        const struct device_grant *g = list_entry(it, struct device_grant, node);

        if (strcmp(g->resource, r->name) == 0) {
            mark_used(r, g, g->is_init && strcmp(g->uid, uid) == 0 ? USE_REUSABLE : USE_TAKEN,
                      uses);
        }
    }
    add_candidates(r, uses, USE_REUSABLE, ret);
    ret->n_reusable = ret->n;
    add_candidates(r, uses, USE_FREE, ret);
}

static unsigned nodes_of(const struct device *d)
{
    unsigned nodes = 0;

    for (size_t i = 0; i < d->n_numa_nodes; i++) {
        nodes |= d->numa_nodes[i] >= 0 && d->numa_nodes[i] < KUBELET_NUMA_MAX
                     ? 1u << d->numa_nodes[i]
                     : 0;
    }
    return nodes;
}

void inventory_align(const struct device_resource *r,
                     struct device_candidates *c,
                     unsigned nodes,
                     int64_t count)
{
    size_t front = c->n_reusable;

    for (size_t i = front; (int64_t)c->n >= count && i < c->n; i++) {
        const char *id = c->ids[i];

        if ((nodes_of(inventory_device(r, id)) & nodes) != 0) {
            c->ids[i] = c->ids[front];
            c->ids[front++] = id;
        }
    }
    if (front > c->n_reusable && (int64_t)front > count) {
        c->n = front;
    } else {
        c->n_reusable = front;
    }
}

void inventory_stock(const struct device_inventory *all,
                     const struct device_resource *r,
                     const char *uid,
                     const char *container,
                     struct kubelet_numa_stock *to)
{
    uint8_t *uses = kvs_calloc(r->n_devices + 1, 1);

    LIST_FOREACH(it, &all->grants)
    {
        const struct device_grant *g = list_entry(it, struct device_grant, node);
        bool is_own = strcmp(g->uid, uid) == 0 &&
                      (container == NULL || g->is_init || strcmp(g->container, container) == 0);

        if (strcmp(g->resource, r->name) == 0) {
            mark_used(r, g, is_own ? USE_REUSABLE : USE_TAKEN, uses);
        }
    }
    for (size_t i = 0; i < r->n_devices; i++) {
        kubelet_numa_stock_add(to, nodes_of(&r->devices[i]),
                               uses[i] == USE_TAKEN || !r->devices[i].is_healthy
                                   ? KUBELET_NUMA_TAKEN
                               : uses[i] == USE_REUSABLE ? KUBELET_NUMA_OWN
                                                         : KUBELET_NUMA_FREE);
    }
    kvs_free(uses);
}

void inventory_prefer(const struct device_resource *r,
                      struct device_candidates *c,
                      const char *const *ids,
                      size_t n)
{
    bool *is_preferred = kvs_calloc(r->n_devices + 1, sizeof *is_preferred);
    size_t front = c->n_reusable;

    for (size_t i = 0; i < n; i++) {
        const struct device *d = inventory_device(r, ids[i]);

        is_preferred[d != NULL ? (size_t)(d - r->devices) : r->n_devices] = true;
    }
    for (size_t i = front; i < c->n; i++) {
        const char *id = c->ids[i];

        if (is_preferred[inventory_device(r, id) - r->devices]) {
            c->ids[i] = c->ids[front];
            c->ids[front++] = id;
        }
    }
    kvs_free(is_preferred);
}

/* --- grants ----------------------------------------------------------------------------------- */

struct device_grant *
device_grant_new(const char *uid, const char *container, const char *resource, size_t n_devices)
{
    struct device_grant *g = kvs_calloc(1, sizeof *g);

    list_init(&g->node);
    g->uid = arena_strndup(&g->arena, uid, strlen(uid));
    g->container = arena_strndup(&g->arena, container, strlen(container));
    g->resource = arena_strndup(&g->arena, resource, strlen(resource));
    g->devices = arena_calloc(&g->arena, n_devices, sizeof *g->devices);
    return g;
}

void device_grant_add(struct device_grant *g, const struct device *device)
{
    int64_t *nodes = arena_calloc(&g->arena, device->n_numa_nodes, sizeof *nodes);
    const char *id = arena_strndup(&g->arena, device->id, strlen(device->id));

    for (size_t i = 0; i < device->n_numa_nodes; i++) {
        nodes[i] = device->numa_nodes[i];
    }
    g->devices[g->n_devices++] =
        (struct device){.id = id, .numa_nodes = nodes, .n_numa_nodes = device->n_numa_nodes};
}

void device_grant_free(struct device_grant *g)
{
    if (g != NULL) {
        list_remove(&g->node);
        arena_fini(&g->arena);
        kvs_free(g);
    }
}

struct device_grant *inventory_next_grant(const struct device_inventory *all,
                                          const char *uid,
                                          const char *container,
                                          const struct device_grant *after)
{
    for (struct list *it = after != NULL ? after->node.next : all->grants.next; it != &all->grants;
         it = it->next) {
        struct device_grant *g = list_entry(it, struct device_grant, node);

        if (strcmp(g->uid, uid) == 0 && strcmp(g->container, container) == 0) {
            return g;
        }
    }
    return NULL;
}
