/* What a pod asks for: amounts of each resource over all of its containers. */
#include <string.h>

#include "base/view.h"
#include "kube/control/scheduler/config.h"
#include "kube/object/json/json.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/scheduler_int.h"

/* What a container counts for when nodes are compared, if it says nothing itself. */
#define SCHED_DEFAULT_CPU    100
#define SCHED_DEFAULT_MEMORY ((int64_t)200 << 20)

/* Amounts by resource, few. */
struct request {
    struct sched_extra *at;
    size_t n;
};

static int64_t *request_of(struct request *r, uint32_t resource)
{
    for (size_t i = 0; i < r->n; i++) {
        if (r->at[i].resource == resource) {
            return &r->at[i].amount;
        }
    }
    r->at[r->n] = (struct sched_extra){.resource = resource};
    return &r->at[r->n++].amount;
}

static void request_add(struct request *r, const struct request *other)
{
    for (size_t i = 0; i < other->n; i++) {
        int64_t *amount = request_of(r, other->at[i].resource);

        *amount = sched_amount_limit(*amount + other->at[i].amount);
    }
}

static void request_raise(struct request *r, const struct request *other)
{
    for (size_t i = 0; i < other->n; i++) {
        int64_t *amount = request_of(r, other->at[i].resource);

        *amount = *amount > other->at[i].amount ? *amount : other->at[i].amount;
    }
}

/* A map of amounts. */
static int request_read(struct sched *s, yyjson_mut_val *map, bool fill, struct request *to)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(map);
    yyjson_mut_val *key;

    to->n = 0;
    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        uint32_t resource;

        if (sched_resource_get(s, kube_json_str(key), &resource) != 0) {
            return KVS_E_NOMEM;
        }
        *request_of(to, resource) =
            sched_amount(resource, kube_json_str(yyjson_mut_obj_iter_get_val(key)));
    }
    if (fill && kube_json_get(map, "cpu") == NULL) {
        *request_of(to, SCHED_CPU) = SCHED_DEFAULT_CPU;
    }
    if (fill && kube_json_get(map, "memory") == NULL) {
        *request_of(to, SCHED_MEMORY) = SCHED_DEFAULT_MEMORY;
    }
    return 0;
}

struct requests {
    struct sched *s;
    bool fill; /* with defaults, where containers say nothing */
    struct request total;
    struct request sidecars; /* those started so far */
    struct request start;    /* the most that any step of the start needs */
    struct request one;
};

static int requests_add(struct requests *r, yyjson_mut_val *containers)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(containers);
    yyjson_mut_val *container;

    while ((container = yyjson_mut_arr_iter_next(&it)) != NULL) {
        yyjson_mut_val *map = kube_json_get(kube_json_get(container, "resources"), "requests");

        if (request_read(r->s, map, r->fill, &r->one) != 0) {
            return KVS_E_NOMEM;
        }
        request_add(&r->total, &r->one);
    }
    return 0;
}

/* Init containers run one after the other, beside the sidecars that were started before. */
static int requests_add_start(struct requests *r, yyjson_mut_val *containers)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(containers);
    yyjson_mut_val *container;

    while ((container = yyjson_mut_arr_iter_next(&it)) != NULL) {
        yyjson_mut_val *map = kube_json_get(kube_json_get(container, "resources"), "requests");

        if (request_read(r->s, map, r->fill, &r->one) != 0) {
            return KVS_E_NOMEM;
        }
        if (kube_json_is(container, "restartPolicy", "Always")) {
            request_add(&r->total, &r->one);
            request_add(&r->sidecars, &r->one);
            request_raise(&r->start, &r->sidecars);
        } else {
            request_add(&r->one, &r->sidecars);
            request_raise(&r->start, &r->one);
        }
    }
    return 0;
}

static size_t containers_count(yyjson_mut_val *containers)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(containers);
    yyjson_mut_val *container;
    size_t n = 0;

    while ((container = yyjson_mut_arr_iter_next(&it)) != NULL) {
        n += yyjson_mut_obj_size(kube_json_get(kube_json_get(container, "resources"), "requests"));
    }
    return n;
}

static int requests_sum(struct requests *r, yyjson_mut_val *spec, struct arena *arena)
{
    yyjson_mut_val *containers = kube_json_get(spec, "containers");
    yyjson_mut_val *init = kube_json_get(spec, "initContainers");
    yyjson_mut_val *overhead = kube_json_get(spec, "overhead");
    size_t max = SCHED_AMOUNT_COUNT + containers_count(containers) + containers_count(init) +
                 yyjson_mut_obj_size(overhead);
    struct request *const all[] = {&r->total, &r->sidecars, &r->start, &r->one};

    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        all[i]->n = 0;
        all[i]->at = arena_calloc(arena, max, sizeof *all[i]->at);
        if (all[i]->at == NULL) {
            return KVS_E_NOMEM;
        }
    }
    if (requests_add(r, containers) != 0 || requests_add_start(r, init) != 0) {
        return KVS_E_NOMEM;
    }
    request_raise(&r->total, &r->start);
    if (request_read(r->s, overhead, false, &r->one) != 0) {
        return KVS_E_NOMEM;
    }
    request_add(&r->total, &r->one);
    return 0;
}

static bool is_ignored(const struct sched *s, const struct sched_profile *p, uint32_t resource)
{
    struct kvs_view name = sched_resource_name(s, resource);
    const char *slash;

    if (p == NULL || !sched_resource_is_extended(name)) {
        return false;
    }
    slash = memchr(name.data, '/', name.len);
    return sched_texts_have(&s->config->unfitted, name) ||
           sched_texts_have(&p->ignored_resources, name) ||
           sched_texts_have(&p->ignored_groups,
                            view_make(name.data, (size_t)(slash - (const char *)name.data)));
}

static int
extras_copy(const struct sched *s, const struct request *total, struct sched_class *class)
{
    class->extras = arena_calloc(&class->arena, total->n, sizeof *class->extras);
    if (class->extras == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < total->n; i++) {
        if (total->at[i].resource >= SCHED_AMOUNT_COUNT && total->at[i].amount > 0) {
            size_t at = class->n_extras++;

            if (!is_ignored(s, class->profile, total->at[i].resource)) {
                class->extras[at] = class->extras[class->n_fitted];
                at = class->n_fitted++;
            }
            class->extras[at] = total->at[i];
        }
    }
    return 0;
}

int sched_class_read_requests(struct sched *s, yyjson_mut_val *spec, struct sched_class *class)
{
    struct requests r = {.s = s};
    struct arena arena;
    int err;

    arena_init(&arena, 0);
    err = requests_sum(&r, spec, &arena);
    for (uint32_t i = 0; err == 0 && i < SCHED_AMOUNT_COUNT; i++) {
        class->request[i] = *request_of(&r.total, i);
    }
    err = err != 0 ? err : extras_copy(s, &r.total, class);
    r.fill = true;
    err = err != 0 ? err : requests_sum(&r, spec, &arena);
    for (uint32_t i = 0; err == 0 && i < SCHED_AMOUNT_COUNT; i++) {
        class->scored[i] = *request_of(&r.total, i);
    }
    arena_fini(&arena);
    return err;
}
