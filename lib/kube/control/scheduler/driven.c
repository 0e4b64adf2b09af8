/* CSI state of nodes: attach limits (CSINode), free capacity by topology (CSIStorageCapacity), and
 * attached volumes (VolumeAttachment). */
#include "base/must.h"
#include "base/view.h"
#include "kube/object/json/edit.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/counter.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/pod.h"
#include "kube/control/scheduler/prepare.h"
#include "kube/control/scheduler/related.h"
#include "kube/control/scheduler/scheduler_int.h"

/* The arena holds the strings; `places` is allocated separately. */
struct driven {
    struct kvs_view key;
    struct arena arena;
    /* CSIDriver: */
    bool reports_capacity;
    bool is_required;
    /* CSINode: */
    struct sched_limit *limits;
    size_t n_limits;
    struct kvs_view *drivers;
    size_t n_drivers;
    /* CSIStorageCapacity: */
    struct kvs_view storage_class;
    struct kube_needs *places; /* NULL: everywhere */
    struct kube_quantity room;
    struct kube_quantity capacity;
    bool has_room;
    /* VolumeAttachment: */
    struct kvs_view place; /* the node's name, a 0 byte, and the key */
    struct kvs_view volume;
};

static void driven_free(struct driven *d)
{
    if (d != NULL) {
        kube_needs_unref(d->places);
        arena_fini(&d->arena);
        kvs_free(d);
    }
}

/* --- reading ---------------------------------------------------------------------------------- */

static void limits_read(struct driven *d, yyjson_mut_val *object)
{
    yyjson_mut_val *drivers = kube_json_get(kube_json_get(object, "spec"), "drivers");

    d->limits = arena_calloc(&d->arena, yyjson_mut_arr_size(drivers) + 1, sizeof *d->limits);
    JSON_EACH(driver, drivers) {
        struct sched_limit *l = &d->limits[d->n_limits];

        l->max = kube_json_get_int(kube_json_get(driver, "allocatable"), "count", -1);
        if (l->max < 0) {
            continue; /* no limit */
        }
        l->driver = arena_dup(&d->arena, kube_json_get_str(driver, "name"));
        d->n_limits++;
    }
}

static void drivers_read(struct driven *d, yyjson_mut_val *drivers)
{
    d->drivers = arena_calloc(&d->arena, yyjson_mut_arr_size(drivers) + 1, sizeof *d->drivers);
    JSON_EACH(driver, drivers) {
        d->drivers[d->n_drivers++] = arena_dup(&d->arena, kube_json_get_str(driver, "name"));
    }
}

/* Converts a label selector to a node selector term. */
static int places_read(yyjson_mut_val *topology, struct kube_needs **ret_needs)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *selector = edit_new(&e);
    yyjson_mut_val *term = edit_new(&e);
    yyjson_mut_obj_iter labels = yyjson_mut_obj_iter_with(kube_json_get(topology, "matchLabels"));
    yyjson_mut_val *key;
    int err;

    edit_copy(&e, term, "matchExpressions", kube_json_get(topology, "matchExpressions"));
    while ((key = yyjson_mut_obj_iter_next(&labels)) != NULL) {
        yyjson_mut_val *in = edit_new(&e);

        edit_text(&e, in, "key", kube_json_str(key));
        edit_text(&e, in, "operator", VIEW_LITERAL("In"));
        edit_append(&e, in, "values", kube_json_copy(e.doc, yyjson_mut_obj_iter_get_val(key)));
        edit_append(&e, term, "matchExpressions", in);
    }
    edit_append(&e, selector, "nodeSelectorTerms", term);
    err = e.failed ? KVS_E_NOMEM : kube_needs_make(NULL, selector, NULL, NULL, ret_needs);
    yyjson_mut_doc_free(e.doc);
    return err;
}

/* A missing topology matches no node; an empty one matches all. */
static int capacity_read(struct driven *d, yyjson_mut_val *object)
{
    yyjson_mut_val *topology = kube_json_get(object, "nodeTopology");
    struct kvs_view largest = kube_json_get_str(object, "maximumVolumeSize");
    struct kvs_view room = largest.len > 0 ? largest : kube_json_get_str(object, "capacity");

    d->has_room = kube_json_is_set(topology) && room.len > 0 &&
                  kube_quantity_parse(room, &d->room, NULL) == 0;
    if (kube_quantity_parse(kube_json_get_str(object, "capacity"), &d->capacity, NULL) != 0) {
        d->capacity = d->room;
    }
    d->storage_class = arena_dup(&d->arena, kube_json_get_str(object, "storageClassName"));
    return kube_json_is_empty(topology) ? 0 : places_read(topology, &d->places);
}

static void attachment_read(struct sched *s, struct driven *d, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    struct kvs_view volume =
        kube_json_get_str(kube_json_get(spec, "source"), "persistentVolumeName");

    buf_clear(&s->scratch);
    buf_append_view(&s->scratch, kube_json_get_str(spec, "nodeName"));
    buf_append_u8(&s->scratch, 0);
    buf_append_view(&s->scratch, d->key);
    d->place = arena_dup(&d->arena, buf_view(&s->scratch));
    d->volume = arena_dup(&d->arena, volume);
    must(sched_keep(&s->attached, d->place, d));
}

static struct kube_keymap *map_of(struct sched *s, enum sched_kind kind)
{
    if (kind == SCHED_CSI_DRIVER) {
        return &s->csi_drivers;
    }
    if (kind == SCHED_CSI_NODE) {
        return &s->csi_nodes;
    }
    return kind == SCHED_ATTACHMENT ? &s->attachments : &s->capacities;
}

int sched_driven_apply(struct sched *s,
                       enum sched_kind kind,
                       struct kvs_view key,
                       yyjson_mut_val *object)
{
    struct driven *d = kube_keymap_remove(map_of(s, kind), key);
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    bool may_require = kube_gates_is_on(s->gates, KUBE_GATE_VolumeLimitScaling);
    bool is_required = may_require && kube_json_get_bool(spec, "preventPodSchedulingIfMissing");
    bool reports_capacity = kube_json_get_bool(spec, "storageCapacity");
    int err = 0;

    if (d != NULL && kind == SCHED_ATTACHMENT) {
        (void)kube_keymap_remove(&s->attached, d->place);
    }
    driven_free(d);
    if (object == NULL || (kind == SCHED_CSI_DRIVER && !reports_capacity && !is_required)) {
        return 0;
    }
    d = kvs_calloc(1, sizeof *d);
    arena_init(&d->arena, 0);
    d->key = arena_dup(&d->arena, key);
    if (kind == SCHED_ATTACHMENT) {
        attachment_read(s, d, object);
    } else if (kind == SCHED_CSI_NODE) {
        limits_read(d, object);
        drivers_read(d, may_require ? kube_json_get(spec, "drivers") : NULL);
    } else if (kind == SCHED_CSI_DRIVER) {
        d->reports_capacity = reports_capacity;
        d->is_required = is_required;
    } else {
        err = capacity_read(d, object);
    }
    if (err != 0) {
        driven_free(d);
        return err;
    }
    must(sched_keep(map_of(s, kind), d->key, d));
    return 0;
}

void sched_driven_fini(struct sched *s)
{
    struct kube_keymap *const maps[] = {&s->csi_drivers, &s->csi_nodes, &s->capacities,
                                        &s->attachments};

    kube_keymap_fini(&s->attached);
    for (size_t i = 0; i < sizeof maps / sizeof maps[0]; i++) {
        struct kube_keymap_at at = {0};
        struct driven *d;

        while ((d = kube_keymap_next(maps[i], &at, NULL)) != NULL) {
            driven_free(d);
        }
        kube_keymap_fini(maps[i]);
    }
}

/* --- capacity --------------------------------------------------------------------------------- */

bool sched_has_room(const struct sched *s,
                    const struct sched_storage_class *storage,
                    const struct kube_quantity *size,
                    const struct sched_node *n,
                    int64_t *ret_capacity)
{
    struct kube_keymap_at at = {0};
    const struct driven *d = kube_keymap_get(&s->csi_drivers, storage->provisioner);

    *ret_capacity = -1;
    if (d == NULL || !d->reports_capacity) {
        return true;
    }
    while ((d = kube_keymap_next(&s->capacities, &at, NULL)) != NULL) {
        if (d->has_room && view_equal(d->storage_class, storage->key) &&
            kube_quantity_compare(&d->room, size) >= 0 &&
            (d->places == NULL || kube_needs_match(d->places, &n->face))) {
            *ret_capacity = kube_quantity_value(&d->capacity);
            return true;
        }
    }
    return false;
}

/* --- limits ----------------------------------------------------------------------------------- */

struct sched_claim *
sched_claim_of(struct sched *s, const struct sched_class *class, struct kvs_view name)
{
    struct buf *key = &s->scratch;

    buf_clear(key);
    buf_append_view(key, class->namespace->name);
    buf_append_u8(key, '/');
    buf_append_view(key, name);
    return kube_keymap_get(&s->claims, buf_view(key));
}

const struct sched_limit *
sched_limits_of(const struct sched *s, const struct sched_node *n, size_t *ret_count)
{
    const struct driven *d = kube_keymap_get(&s->csi_nodes, n->name);

    *ret_count = d == NULL ? 0 : d->n_limits;
    return d == NULL ? NULL : d->limits;
}

bool sched_lacks_driver(const struct sched *s, const struct sched_node *n, struct kvs_view driver)
{
    const struct driven *d = kube_keymap_get(&s->csi_drivers, driver);

    if (d == NULL || !d->is_required) {
        return false;
    }
    d = kube_keymap_get(&s->csi_nodes, n->name);
    for (size_t i = 0; d != NULL && i < d->n_drivers; i++) {
        if (view_equal(d->drivers[i], driver)) {
            return false;
        }
    }
    return true;
}

struct kube_keymap_at sched_attached_seek(const struct sched *s, const struct sched_node *n)
{
    return kube_keymap_seek(&s->attached, n->name);
}

bool sched_attached_next(const struct sched *s,
                         const struct sched_node *n,
                         struct kube_keymap_at *at,
                         struct kvs_view *ret_volume)
{
    const struct driven *d = kube_keymap_next(&s->attached, at, NULL);

    if (d == NULL || !view_equal_str(n->name, d->place.data)) {
        return false;
    }
    *ret_volume = d->volume;
    return true;
}
