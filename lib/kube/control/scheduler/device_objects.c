/* DeviceClasses, ResourceSlices, ResourceClaims and DeviceTaintRules, and the indexes over them. */
#include "base/must.h"
#include "kube/control/scheduler/devices_int.h"
#include "kube/control/scheduler/hint.h"
#include "kube/object/cel/device.h"

struct device_entry {
    struct device_entry *next;
    struct kube_keymap *index;
    struct kvs_view key;
    struct kvs_view pool; /* that depends on the entry */
};

void *device_index_next(const struct kube_keymap *index,
                        struct kube_keymap_at *at,
                        struct kvs_view prefix)
{
    struct kvs_view key;
    void *value = kube_keymap_next(index, at, &key);

    return value != NULL && view_has_prefix(key, prefix) ? value : NULL;
}

static void entry_add(struct sched_devices *d,
                      struct device_object *o,
                      struct kube_keymap *index,
                      struct kvs_view key,
                      struct kvs_view pool,
                      void *value)
{
    struct device_entry *entry = arena_alloc(&o->arena, sizeof *entry);
    void *before;

    must(kube_keymap_put(index, key, value, &before));
    *entry = (struct device_entry){o->entries, index, key, pool};
    o->entries = entry;
    device_pool_free(kube_keymap_remove(&d->pools, pool));
}

static void entries_drop(struct sched_devices *d, struct device_object *o)
{
    for (; o->entries != NULL; o->entries = o->entries->next) {
        (void)kube_keymap_remove(o->entries->index, o->entries->key);
        device_pool_free(kube_keymap_remove(&d->pools, o->entries->pool));
    }
    arena_fini(&o->arena);
    kube_needs_unref(o->reach);
    o->reach = NULL;
}

static struct kvs_view
pool_key(struct device_object *o, yyjson_mut_val *with_driver, struct kvs_view pool)
{
    return arena_printf(&o->arena, "%.*s %.*s ",
                        PRINT_VIEW(kube_json_get_str(with_driver, "driver")), PRINT_VIEW(pool));
}

static void slice_index(struct sched_devices *d, struct device_object *o)
{
    yyjson_mut_val *spec = device_spec(o);
    struct kvs_view node = kube_json_get_str(spec, "nodeName");

    o->pool = pool_key(o, spec, kube_json_get_str(kube_json_get(spec, "pool"), "name"));
    entry_add(d, o, &d->by_pool,
              arena_printf(&o->arena, "%.*s%.*s", PRINT_VIEW(o->pool), PRINT_VIEW(o->key)), o->pool,
              o);
    entry_add(d, o, &d->by_node,
              arena_printf(&o->arena, "%.*s %.*s", PRINT_VIEW(node), PRINT_VIEW(o->key)), o->pool,
              o);
}

static int claim_index(struct sched_devices *d, struct device_object *o)
{
    yyjson_mut_val *allocation = device_allocation(o);
    yyjson_mut_val *selector = kube_json_get(allocation, "nodeSelector");
    int err = selector == NULL ? 0 : kube_needs_make(NULL, selector, NULL, NULL, &o->reach);
    size_t n = 0;

    JSON_EACH(result, kube_json_get(kube_json_get(allocation, "devices"), "results")) {
        struct kvs_view pool = pool_key(o, result, kube_json_get_str(result, "pool"));

        if (err == 0 && !kube_json_get_bool(result, "adminAccess")) {
            entry_add(
                d, o, &d->holds,
                arena_printf(&o->arena, "%.*s%.*s %zu", PRINT_VIEW(pool), PRINT_VIEW(o->key), n++),
                pool, result);
        }
    }
    return err;
}

static yyjson_mut_doc *doc_of(yyjson_mut_val *value)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());

    kvs_assert(value != NULL);
    yyjson_mut_doc_set_root(doc, kube_json_copy(doc, value));
    return doc;
}

int device_hold(struct sched_devices *d, struct device_object *claim, yyjson_mut_val *allocation)
{
    kvs_assert(device_allocation(claim) == NULL);
    claim->pending = doc_of(allocation);
    return claim_index(d, claim);
}

void device_let_go(struct sched_devices *d, struct device_object *claim)
{
    if (claim->pending != NULL && claim->waiters.count == 0 && !claim->is_writing &&
        !claim->may_be_written) {
        entries_drop(d, claim);
        yyjson_mut_doc_free(claim->pending);
        claim->pending = NULL;
        d->has_freed = true;
    }
}

static void object_free(struct sched_devices *d, struct device_object *o)
{
    d->has_freed = d->has_freed || o->entries != NULL;
    device_stir(d, o, true);
    entries_drop(d, o);
    yyjson_mut_doc_free(o->doc);
    yyjson_mut_doc_free(o->pending);
    pointers_fini(&o->waiters);
    buf_fini(&o->refusal);
    kvs_free(o);
}

static struct device_object *object_add(struct kube_keymap *map, struct kvs_view key)
{
    struct device_object *o = kvs_calloc(1, sizeof *o + key.len);

    o->key = view_make(memcpy(o + 1, key.data, key.len), key.len);
    must(sched_keep(map, o->key, o));
    return o;
}

struct device_object *device_draft_keep(struct sched_devices *d, const struct device_object *draft)
{
    struct device_object *o = object_add(&d->claims, draft->key);

    o->is_draft = true;
    o->doc = doc_of(draft->doc->root);
    return o;
}

void device_claim_forget(struct sched_devices *d, struct device_object *claim)
{
    object_free(d, kube_keymap_remove(&d->claims, claim->key));
}

/* No write to an earlier version can succeed any more. */
static int claim_renew(struct sched_devices *d, struct device_object *o)
{
    if (kube_claim_allocation(o->doc->root) != NULL) {
        yyjson_mut_doc_free(o->pending);
        o->pending = NULL;
    }
    o->is_draft = o->is_writing = o->may_be_written = false;
    buf_clear(&o->refusal);
    device_let_go(d, o);
    device_stir(d, o, false);
    return claim_index(d, o);
}

static int object_set(struct sched_devices *d,
                      enum sched_kind kind,
                      struct device_object *o,
                      yyjson_mut_val *object)
{
    bool was_held = o->entries != NULL;
    int err = 0;

    entries_drop(d, o);
    yyjson_mut_doc_free(o->doc);
    kube_meta_remove(object, "managedFields");
    o->doc = doc_of(object);
    if (kind == SCHED_DEVICE_SLICE) {
        slice_index(d, o);
    } else if (kind == SCHED_DEVICE_CLAIM) {
        err = claim_renew(d, o);
    }
    d->has_freed = d->has_freed || kind != SCHED_DEVICE_CLAIM || (was_held && o->entries == NULL);
    return err;
}

struct kube_keymap *sched_devices_map(struct sched *s, enum sched_kind kind)
{
    if (kind == SCHED_DEVICE_CLASS) {
        return &s->devices->classes;
    }
    if (kind == SCHED_DEVICE_RULE) {
        return &s->devices->rules;
    }
    return kind == SCHED_DEVICE_SLICE ? &s->devices->slices : &s->devices->claims;
}

int device_setup(struct sched *s)
{
    struct sched_devices *d;

    if (s->devices != NULL) {
        return 0;
    }
    d = kvs_calloc(1, sizeof *d);
    s->devices = d;
    list_init(&d->idle);
    list_init(&d->stirred);
    d->due_ms = UINT64_MAX;
    d->has_freed = true;
    d->cel = kube_cel_devices_new();
    return d->cel == NULL ? KVS_E_NOMEM : 0;
}

/* A draft's devices are only right for the claim if admission has not changed it. */
static bool is_version_of(const struct device_object *o, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = kube_json_get(object, "spec");

    return o->is_draft
               ? spec != NULL && kube_json_equal(device_spec(o), spec)
               : object != NULL && view_equal(kube_meta_uid(object), kube_meta_uid(o->doc->root));
}

struct sched_pod *
device_pod_named(struct sched *s, const struct device_object *claim, yyjson_mut_val *reference)
{
    struct sched_pod *pod;

    buf_clear(&s->scratch);
    buf_printf(&s->scratch, "%.*s/%.*s", PRINT_VIEW(kube_meta_namespace(claim->doc->root)),
               PRINT_VIEW(kube_json_get_str(reference, "name")));
    pod = kube_keymap_get(&s->pods, buf_view(&s->scratch));
    return pod != NULL && view_equal(pod->uid, kube_json_get_str(reference, "uid")) ? pod : NULL;
}

/* Pools borrow the taints of rules, and any rule may select any pool. */
static void pools_drop(struct sched_devices *d)
{
    struct kube_keymap_at at = {0};
    struct device_pool *pool;

    while ((pool = kube_keymap_next(&d->pools, &at, NULL)) != NULL) {
        device_pool_free(pool);
    }
    kube_keymap_fini(&d->pools);
    kube_keymap_init(&d->pools);
    d->has_freed = true;
}

int sched_devices_apply(struct sched *s,
                        enum sched_kind kind,
                        struct kvs_view key,
                        yyjson_mut_val *object,
                        uint64_t now_ms)
{
    struct sched_pod *owner = NULL;
    struct kube_keymap *map;
    struct device_object *o;
    int err = device_setup(s);

    if (err != 0) {
        return err;
    }
    map = sched_devices_map(s, kind);
    o = kube_keymap_get(map, key);
    s->changes++;
    if (kind == SCHED_DEVICE_RULE) {
        pools_drop(s->devices);
    }
    if (o != NULL) {
        owner = device_pod_named(s, o, kube_meta_controller(o->doc->root));
    }
    if (o != NULL && !is_version_of(o, object)) {
        object_free(s->devices, kube_keymap_remove(map, key));
        o = NULL;
    }
    if (object != NULL) {
        o = o != NULL ? o : object_add(map, key);
        err = object_set(s->devices, kind, o, object);
    }
    if (err == 0 && owner != NULL) {
        must(sched_queue_wake(s, owner, now_ms));
    }
    if (err != 0 || kind == SCHED_DEVICE_SLICE || kind == SCHED_DEVICE_RULE) {
        return err;
    }
    if (kind == SCHED_DEVICE_CLASS) {
        must(sched_hint_device_class(s, now_ms));
    } else {
        must(sched_hint_device_claim(s, key, now_ms));
    }
    return 0;
}

bool sched_devices_are_wanted(const struct sched *s)
{
    return s->wants_devices;
}

void sched_set_wall_time(struct sched *s, int64_t wall_s)
{
    s->wall_s = wall_s;
}

static void objects_free(struct sched_devices *d, struct kube_keymap *map)
{
    struct kube_keymap_at at = {0};
    struct device_object *o;

    while ((o = kube_keymap_next(map, &at, NULL)) != NULL) {
        object_free(d, o);
    }
    kube_keymap_fini(map);
}

void sched_devices_free(struct sched *s)
{
    struct sched_devices *d = s->devices;

    if (d == NULL) {
        return;
    }
    objects_free(d, &d->classes);
    objects_free(d, &d->slices);
    objects_free(d, &d->claims);
    objects_free(d, &d->rules);
    kube_keymap_fini(&d->by_node);
    kube_keymap_fini(&d->by_pool);
    kube_keymap_fini(&d->holds);
    kube_keymap_fini(&d->pools);
    kube_cel_devices_free(d->cel);
    tally_fini(&d->scores);
    buf_fini(&d->patch);
    kvs_free(d);
}
