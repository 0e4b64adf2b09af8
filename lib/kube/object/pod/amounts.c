#include "kube/object/pod/amounts.h"

#include <stdlib.h>
#include <string.h>

#include "base/view.h"

struct kube_amounts kube_amounts_make(struct arena *arena)
{
    return (struct kube_amounts){.arena = arena};
}

/* Quantities are 128 bits wide and want to be aligned so; arenas align to 8 bytes. */
static void *amounts_alloc(struct arena *arena, size_t count, size_t size)
{
    enum { ALIGNMENT = 16 };
    char *memory = count > SIZE_MAX / size - 1 ? NULL : arena_alloc(arena, count * size + 8);

    return memory == NULL ? NULL : memory + (uintptr_t)memory % ALIGNMENT;
}

/* Arenas do not grow what they gave: the old room stays until the request ends. */
static bool amounts_grow(struct kube_amounts *a)
{
    size_t capacity = a->capacity == 0 ? 8 : a->capacity * 2;
    struct kube_amount *items = amounts_alloc(a->arena, capacity, sizeof *items);

    if (items == NULL) {
        a->failed = true;
        return false;
    }
    if (a->n > 0) {
        memcpy(items, a->items, a->n * sizeof *items);
    }
    a->items = items;
    a->capacity = capacity;
    return true;
}

void kube_amounts_add(struct kube_amounts *a, struct kvs_view name, struct kube_quantity value)
{
    if (a->n == a->capacity && !amounts_grow(a)) {
        return;
    }
    a->items[a->n++] = (struct kube_amount){.name = name, .value = value};
}

static int amount_order(const void *a, const void *b)
{
    return view_compare(((const struct kube_amount *)a)->name,
                        ((const struct kube_amount *)b)->name);
}

void kube_amounts_sort(struct kube_amounts *a)
{
    if (a->n > 1) {
        qsort(a->items, a->n, sizeof *a->items, amount_order);
    }
}

struct kube_amounts kube_amounts_read(struct arena *arena, yyjson_mut_val *map)
{
    struct kube_amounts amounts = kube_amounts_make(arena);
    yyjson_mut_obj_iter at = yyjson_mut_obj_iter_with(map);
    yyjson_mut_val *key;

    while ((key = yyjson_mut_obj_iter_next(&at)) != NULL) {
        struct kube_quantity value;

        if (kube_quantity_parse(kube_json_str(yyjson_mut_obj_iter_get_val(key)), &value, NULL) ==
            0) {
            kube_amounts_add(&amounts, kube_json_str(key), value);
        }
    }
    kube_amounts_sort(&amounts);
    return amounts;
}

const struct kube_amount *kube_amounts_find(const struct kube_amounts *a, struct kvs_view name)
{
    const struct kube_amount wanted = {.name = name};

    return a->n == 0 ? NULL : bsearch(&wanted, a->items, a->n, sizeof *a->items, amount_order);
}

void kube_amount_print(const struct kube_quantity *value, struct buf *out)
{
    char text[KUBE_QUANTITY_TEXT_MAX];

    buf_append(out, text, kube_quantity_print(value, text));
}

/* --- pods ------------------------------------------------------------------------------------- */

/* One amount of one container. A pod may have many of both, so that they are sorted by resource
 * and looked at once. */
struct pod_amount {
    struct kvs_view name;
    struct kube_quantity value;
    enum {
        POD_SIDECAR, /* begins before the containers, and stays */
        POD_INIT,    /* has ended before the containers begin */
        POD_CONTAINER,
        POD_LEVEL,
        POD_OVERHEAD,
    } part;
    bool is_default;
    size_t order;
};

struct pod_amounts {
    struct pod_amount *items;
    size_t n;
    size_t capacity;
    const char *which;                  /* "requests" or "limits" */
    const struct kube_amount *defaults; /* for containers that do not name the resource */
    size_t n_defaults;
    bool only_containers;
    bool has_defaults; /* among the items */
};

static size_t pod_count(const struct pod_amounts *p, yyjson_mut_val *containers)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(containers);
    yyjson_mut_val *item;
    size_t n = yyjson_mut_arr_size(containers) * p->n_defaults;

    while ((item = yyjson_mut_arr_iter_next(&at)) != NULL) {
        n += yyjson_mut_obj_size(kube_json_get(kube_json_get(item, "resources"), p->which));
    }
    return n;
}

static void pod_add_map(struct pod_amounts *p, yyjson_mut_val *map, unsigned part)
{
    yyjson_mut_obj_iter at = yyjson_mut_obj_iter_with(map);
    yyjson_mut_val *key;

    while ((key = yyjson_mut_obj_iter_next(&at)) != NULL && p->n < p->capacity) {
        struct pod_amount *item = &p->items[p->n];

        *item = (struct pod_amount){.name = kube_json_str(key), .order = p->n};
        item->part = part;
        if (part == POD_LEVEL && !kube_amount_is_pod_level(item->name)) {
            continue;
        }
        if (kube_quantity_parse(kube_json_str(yyjson_mut_obj_iter_get_val(key)), &item->value,
                                NULL) == 0) {
            p->n++;
        }
    }
}

static void pod_add_defaults(struct pod_amounts *p, yyjson_mut_val *map, unsigned part)
{
    for (size_t i = 0; i < p->n_defaults; i++) {
        const struct kube_amount *d = &p->defaults[i];

        if (kube_json_get_view(map, d->name) == NULL) {
            p->items[p->n] = (struct pod_amount){.name = d->name,
                                                 .value = d->value,
                                                 .part = part,
                                                 .is_default = true,
                                                 .order = p->n};
            p->n++;
            p->has_defaults = true;
        }
    }
}

static void pod_add_containers(struct pod_amounts *p, yyjson_mut_val *containers, bool is_init)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(containers);
    yyjson_mut_val *item;

    while ((item = yyjson_mut_arr_iter_next(&at)) != NULL) {
        yyjson_mut_val *map = kube_json_get(kube_json_get(item, "resources"), p->which);
        unsigned part = POD_CONTAINER;

        if (is_init) {
            part = kube_json_is(item, "restartPolicy", "Always") ? POD_SIDECAR : POD_INIT;
        }
        pod_add_map(p, map, part);
        pod_add_defaults(p, map, part);
    }
}

static int pod_amount_order(const void *a, const void *b)
{
    const struct pod_amount *one = a;
    const struct pod_amount *other = b;
    int order = view_compare(one->name, other->name);

    return order != 0 ? order : one->order < other->order ? -1 : one->order > other->order;
}

/* All amounts of one resource, in the order in which containers start. */
static struct kube_quantity
pod_total(const struct pod_amount *items, size_t n, bool defaults, bool *ret_has)
{
    struct kube_quantity running = {0};
    struct kube_quantity most = {0};
    struct kube_quantity overhead = {0};

    *ret_has = false;
    for (size_t i = 0; i < n; i++) {
        struct kube_quantity at_once = running;

        if (items[i].is_default && !defaults) {
            continue;
        }
        if (items[i].part == POD_OVERHEAD) {
            kube_quantity_add(&overhead, &items[i].value);
            continue;
        }
        *ret_has = true;
        if (items[i].part == POD_LEVEL) {
            most = items[i].value;
            continue;
        }
        kube_quantity_add(&at_once, &items[i].value);
        if (items[i].part != POD_INIT) {
            running = at_once;
        }
        if (kube_quantity_compare(&at_once, &most) > 0 || kube_quantity_is_zero(&most)) {
            most = at_once;
        }
    }
    kube_quantity_add(&most, &overhead);
    return most;
}

/* Sets `items` to NULL if out of memory. */
static void
pod_read(struct pod_amounts *p, struct arena *arena, yyjson_mut_val *spec, bool overhead)
{
    yyjson_mut_val *init = kube_json_get(spec, "initContainers");
    yyjson_mut_val *containers = kube_json_get(spec, "containers");
    yyjson_mut_val *fixed = overhead ? kube_json_get(spec, "overhead") : NULL;
    yyjson_mut_val *own =
        p->only_containers ? NULL : kube_json_get(kube_json_get(spec, "resources"), p->which);

    p->capacity = pod_count(p, init) + pod_count(p, containers) + yyjson_mut_obj_size(fixed) +
                  yyjson_mut_obj_size(own);
    p->items = amounts_alloc(arena, p->capacity + 1, sizeof *p->items);
    if (p->items == NULL) {
        return;
    }
    pod_add_containers(p, init, true);
    pod_add_containers(p, containers, false);
    pod_add_map(p, own, POD_LEVEL);
    pod_add_map(p, fixed, POD_OVERHEAD);
    qsort(p->items, p->n, sizeof *p->items, pod_amount_order);
}

static struct kube_amounts pod_sum(const struct pod_amounts *p, struct arena *arena, bool defaults)
{
    struct kube_amounts total = kube_amounts_make(arena);

    if (p->items == NULL) {
        total.failed = true;
        return total;
    }
    for (size_t i = 0, next; i < p->n; i = next) {
        struct kube_quantity value;
        bool has;

        for (next = i + 1; next < p->n && view_equal(p->items[next].name, p->items[i].name);) {
            next++;
        }
        value = pod_total(&p->items[i], next - i, defaults, &has);
        /* A runtime's overhead raises a limit, and makes none. */
        if (has || strcmp(p->which, "requests") == 0) {
            kube_amounts_add(&total, p->items[i].name, value);
        }
    }
    return total;
}

struct kube_amounts
kube_amounts_of_pod(struct arena *arena, yyjson_mut_val *pod, const char *which, bool overhead)
{
    struct pod_amounts p = {.which = which};

    pod_read(&p, arena, kube_json_get(pod, "spec"), overhead);
    return pod_sum(&p, arena, false);
}

struct kube_amounts
kube_amounts_of_containers(struct arena *arena, yyjson_mut_val *spec, const char *which)
{
    struct pod_amounts p = {.which = which, .only_containers = true};

    pod_read(&p, arena, spec, false);
    return pod_sum(&p, arena, false);
}

bool kube_pod_has_own_amounts(yyjson_mut_val *spec)
{
    yyjson_mut_val *resources = kube_json_get(spec, "resources");

    return !kube_json_is_empty(kube_json_get(resources, "requests")) ||
           !kube_json_is_empty(kube_json_get(resources, "limits"));
}

bool kube_amount_is_pod_level(struct kvs_view name)
{
    return view_equal_str(name, "cpu") || view_equal_str(name, "memory") ||
           view_starts_with(name, "hugepages-");
}

struct kube_requests kube_requests_read(struct arena *arena,
                                        yyjson_mut_val *spec,
                                        const struct kube_amount *defaults,
                                        size_t n_defaults)
{
    struct pod_amounts p = {.which = "requests", .defaults = defaults, .n_defaults = n_defaults};
    struct kube_requests requests;

    pod_read(&p, arena, spec, true);
    requests.stated = pod_sum(&p, arena, false);
    requests.with_defaults = p.has_defaults ? pod_sum(&p, arena, true) : requests.stated;
    return requests;
}
