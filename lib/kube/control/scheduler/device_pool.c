/* A pool's devices, and what the allocations leave of them and of their shared counters. */
#include <stdlib.h>

#include "base/must.h"
#include "kube/control/scheduler/devices_int.h"
#include "kube/object/pod/taint_rule.h"

struct builder {
    struct sched *sched;
    struct device_pool *pool;
    struct kube_keymap counters; /* "set counter" -> device_amount */
    struct kube_keymap names;    /* -> struct device */
    bool failed;                 /* a node selector cannot be read */
};

/* Zero if absent. */
static struct kube_quantity quantity_of(yyjson_mut_val *value)
{
    struct kube_quantity q;

    return kube_quantity_parse(kube_json_str(value), &q, NULL) == 0 ? q : (struct kube_quantity){0};
}

static device_amount amount_in(yyjson_mut_val *object)
{
    return quantity_of(kube_json_get(object, "value")).nano;
}

static bool range_round(yyjson_mut_val *range, struct kube_quantity *q)
{
    struct kube_quantity min = quantity_of(kube_json_get(range, "min"));
    device_amount step = quantity_of(kube_json_get(range, "step")).nano;
    yyjson_mut_val *max = kube_json_get(range, "max");

    if (q->nano < min.nano) {
        *q = min;
    } else if (step > 0) {
        *q = (struct kube_quantity){min.nano + (q->nano - min.nano + step - 1) / step * step,
                                    KUBE_QUANTITY_BINARY_SI};
    }
    return max == NULL || q->nano <= quantity_of(max).nano;
}

bool device_share_of(const struct device_capacity *capacity,
                     yyjson_mut_val *request,
                     struct kube_quantity *ret)
{
    yyjson_mut_val *asked = kube_json_get_view(
        kube_json_get(kube_json_get(request, "capacity"), "requests"), capacity->name);
    yyjson_mut_val *policy = kube_json_get(capacity->json, "requestPolicy");
    yyjson_mut_val *usual = kube_json_get(policy, "default");

    if (asked == NULL) {
        *ret = quantity_of(usual != NULL ? usual : kube_json_get(capacity->json, "value"));
        return true;
    }
    *ret = quantity_of(asked);
    if (kube_json_get(policy, "validRange") != NULL) {
        return range_round(kube_json_get(policy, "validRange"), ret);
    }
    JSON_EACH(value, kube_json_get(policy, "validValues")) {
        if (ret->nano <= quantity_of(value).nano) {
            *ret = quantity_of(value);
            return true;
        }
    }
    /* A negative share would let others have more than there is. */
    return ret->nano >= 0 && kube_json_is_empty(kube_json_get(policy, "validValues"));
}

void device_use(struct device *d, int change)
{
    bool was_used = d->users > 0;

    d->users += (unsigned)change;
    for (size_t i = 0; was_used != (d->users > 0) && i < d->n_draws; i++) {
        *d->draws[i].left -= change * d->draws[i].amount;
    }
}

/* --- building --------------------------------------------------------------------------------- */

/* A name that is used twice makes the pool invalid. */
static void name_once(struct builder *b, struct kube_keymap *map, struct kvs_view name, void *value)
{
    void *before = NULL;

    must(kube_keymap_put(map, name, value, &before));
    b->pool->is_invalid = b->pool->is_invalid || before != NULL;
}

static struct kvs_view counter_key(struct builder *b, struct kvs_view set, yyjson_mut_val *name)
{
    return arena_printf(&b->pool->arena, "%.*s %.*s", PRINT_VIEW(set),
                        PRINT_VIEW(kube_json_str(name)));
}

static void counters_read(struct builder *b, yyjson_mut_val *spec)
{
    JSON_EACH(set, kube_json_get(spec, "sharedCounters")) {
        yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(kube_json_get(set, "counters"));
        device_amount *left = arena_calloc(&b->pool->arena, it.max, sizeof *left);
        yyjson_mut_val *key;

        name_once(b, &b->counters, kube_json_get_str(set, "name"), set);
        while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
            *left = amount_in(yyjson_mut_obj_iter_get_val(key));
            name_once(b, &b->counters, counter_key(b, kube_json_get_str(set, "name"), key), left++);
        }
    }
}

static void draws_read(struct builder *b, struct device *d)
{
    yyjson_mut_val *sets = kube_json_get(d->json, "consumesCounters");
    size_t n = 0;

    JSON_EACH(set, sets) {
        n += yyjson_mut_obj_size(kube_json_get(set, "counters"));
    }
    d->draws = arena_calloc(&b->pool->arena, n, sizeof *d->draws);
    JSON_EACH(set, sets) {
        JSON_EACH_KEY(key, kube_json_get(set, "counters")) {
            device_amount *left = kube_keymap_get(
                &b->counters, counter_key(b, kube_json_get_str(set, "counterSet"), key));

            if (left == NULL) {
                b->pool->is_invalid = true;
            } else {
                d->draws[d->n_draws++] =
                    (struct device_draw){left, amount_in(yyjson_mut_obj_iter_get_val(key))};
            }
        }
    }
}

static void capacities_read(struct builder *b, struct device *d)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(kube_json_get(d->json, "capacity"));
    yyjson_mut_val *key;

    d->capacities = arena_calloc(&b->pool->arena, it.max, sizeof *d->capacities);
    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        yyjson_mut_val *json = yyjson_mut_obj_iter_get_val(key);

        d->capacities[d->n_capacities++] =
            (struct device_capacity){kube_json_str(key), json, amount_in(json), amount_in(json)};
    }
}

static struct kube_needs *reach_read(struct builder *b, yyjson_mut_val *place)
{
    yyjson_mut_val *selector = kube_json_get(place, "nodeSelector");
    struct kube_needs *needs = NULL;

    if (selector != NULL && kube_needs_make(NULL, selector, NULL, NULL, &needs) != 0) {
        b->failed = true;
    } else if (needs != NULL) {
        must(pointers_add(&b->pool->needs, needs));
    }
    return needs;
}

static void rules_read(struct builder *b, struct device *d)
{
    struct resourcev1_resource_slice_spec slice = {.json = d->slice};
    struct kube_keymap_at at = {0};
    const struct device_object *o;

    while ((o = kube_keymap_next(&b->sched->devices->rules, &at, NULL)) != NULL) {
        struct resourcev1_device_taint_rule rule = {.json = o->doc->root};

        if (kube_taint_rule_selects(rule, FIELD_TEXT(slice, driver), FIELD_TEXT(slice, pool, name),
                                    kube_json_get_str(d->json, "name"))) {
            struct device_taint *taint = arena_alloc(&b->pool->arena, sizeof *taint);

            *taint = (struct device_taint){d->rule_taints, FIELD(rule, spec, taint).json};
            d->rule_taints = taint;
        }
    }
}

/* Devices that need a feature that is off are left out. */
static void devices_read(struct builder *b, yyjson_mut_val *spec)
{
    const struct kube_gates *gates = b->sched->gates;
    bool per_device = kube_json_get_bool(spec, "perDeviceNodeSelection");
    struct kube_needs *reach = reach_read(b, spec);

    JSON_EACH(json, kube_json_get(spec, "devices")) {
        bool has_conditions = !kube_json_is_empty(kube_json_get(json, "bindingConditions"));
        struct device *d = arena_calloc(&b->pool->arena, 1, sizeof *d);

        *d = (struct device){.json = json, .slice = spec, .place = per_device ? json : spec};
        d->node = kube_json_get_str(d->place, "nodeName");
        d->reach = per_device ? reach_read(b, json) : reach;
        d->is_shareable = kube_json_get_bool(json, "allowMultipleAllocations") &&
                          kube_gates_is_on(gates, KUBE_GATE_DRAConsumableCapacity);
        draws_read(b, d);
        capacities_read(b, d);
        rules_read(b, d);
        name_once(b, &b->names, kube_json_get_str(json, "name"), d);
        if ((has_conditions && !device_has_binding_conditions(b->sched)) ||
            ((per_device || d->n_draws > 0) &&
             !kube_gates_is_on(gates, KUBE_GATE_DRAPartitionableDevices))) {
            continue;
        }
        b->pool->has_conditions = b->pool->has_conditions || has_conditions;
        must(pointers_add(&b->pool->devices, d));
    }
}

static int64_t pool_number(yyjson_mut_val *spec, const char *name)
{
    return kube_json_get_int(kube_json_get(spec, "pool"), name, 0);
}

static void generation_read(struct builder *b, yyjson_mut_val *spec)
{
    b->pool->spec = spec;
}

/* Calls `fn` for the slices that are not older than pool->spec, and counts them. */
static int64_t each_slice(struct builder *b, void (*fn)(struct builder *b, yyjson_mut_val *spec))
{
    const struct kube_keymap *index = &b->sched->devices->by_pool;
    struct kube_keymap_at at = kube_keymap_seek(index, b->pool->key);
    const struct device_object *slice;
    int64_t n = 0;

    while ((slice = device_index_next(index, &at, b->pool->key)) != NULL) {
        if (view_equal(slice->pool, b->pool->key) &&
            pool_number(device_spec(slice), "generation") >=
                pool_number(b->pool->spec, "generation")) {
            fn(b, device_spec(slice));
            n++;
        }
    }
    return n;
}

static void holds_read(struct builder *b)
{
    const struct kube_keymap *index = &b->sched->devices->holds;
    struct kube_keymap_at at = kube_keymap_seek(index, b->pool->key);
    yyjson_mut_val *result;

    while ((result = device_index_next(index, &at, b->pool->key)) != NULL) {
        struct device *d = kube_keymap_get(&b->names, kube_json_get_str(result, "device"));

        if (d == NULL) {
            continue;
        }
        device_use(d, 1);
        d->is_taken = d->is_taken || !d->is_shareable || kube_json_get(result, "shareID") == NULL;
        for (size_t i = 0; i < d->n_capacities; i++) {
            d->capacities[i].left -=
                quantity_of(kube_json_get_view(kube_json_get(result, "consumedCapacity"),
                                               d->capacities[i].name))
                    .nano;
        }
    }
}

void device_pool_free(struct device_pool *pool)
{
    if (pool == NULL) {
        return;
    }
    for (uint32_t i = 0; i < pool->needs.count; i++) {
        kube_needs_unref(pool->needs.at[i]);
    }
    pointers_fini(&pool->needs);
    pointers_fini(&pool->devices);
    arena_fini(&pool->arena);
    kvs_free(pool);
}

/* Borrows `key` from one of the pool's slices. NULL if a node selector cannot be read. */
static struct device_pool *pool_build(struct sched *s, struct kvs_view key)
{
    struct device_pool *pool = kvs_calloc(1, sizeof *pool);
    struct builder b = {.sched = s, .pool = pool};

    pool->key = key;
    arena_init(&pool->arena, 0);
    (void)each_slice(&b, generation_read);
    (void)each_slice(&b, counters_read);
    pool->is_incomplete =
        each_slice(&b, devices_read) != pool_number(pool->spec, "resourceSliceCount");
    pool->is_invalid = pool->is_invalid && !pool->is_incomplete;
    holds_read(&b);
    kube_keymap_fini(&b.counters);
    kube_keymap_fini(&b.names);
    if (b.failed) {
        device_pool_free(pool);
        return NULL;
    }
    must(sched_keep(&s->devices->pools, key, pool));
    return pool;
}

/* --- the pools of a node ---------------------------------------------------------------------- */

static int pools_add(struct sched *s, struct kvs_view prefix, struct pointers *to)
{
    struct kube_keymap_at at = kube_keymap_seek(&s->devices->by_node, prefix);
    const struct device_object *slice;

    while ((slice = device_index_next(&s->devices->by_node, &at, prefix)) != NULL) {
        struct device_pool *pool = kube_keymap_get(&s->devices->pools, slice->pool);

        pool = pool != NULL ? pool : pool_build(s, slice->pool);
        if (pool == NULL) {
            return KVS_E_NOMEM;
        }
        must(pointers_add(to, pool));
    }
    return 0;
}

/* Devices that are usable at once come first. */
static int pool_order(const void *left, const void *right)
{
    const struct device_pool *a = *(void *const *)left;
    const struct device_pool *b = *(void *const *)right;

    return a->has_conditions != b->has_conditions ? a->has_conditions - b->has_conditions
                                                  : view_compare(a->key, b->key);
}

int device_pools_of(struct sched *s, const struct sched_node *n, struct pointers *to)
{
    uint32_t kept = 0;

    buf_clear(&s->scratch);
    buf_append_view(&s->scratch, n->name);
    buf_append_u8(&s->scratch, ' ');
    if (pools_add(s, buf_view(&s->scratch), to) != 0 || pools_add(s, VIEW_LITERAL(" "), to) != 0) {
        return KVS_E_NOMEM;
    }
    if (to->count > 1) {
        qsort(to->at, to->count, sizeof *to->at, pool_order);
    }
    for (uint32_t i = 0; i < to->count; i++) {
        if (kept == 0 || to->at[i] != to->at[kept - 1]) {
            to->at[kept++] = to->at[i];
        }
    }
    to->count = kept;
    return 0;
}
