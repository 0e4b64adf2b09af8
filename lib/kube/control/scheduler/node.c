#include "kube/control/scheduler/node.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/checksum.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/meta/object_meta.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/counter.h"
#include "kube/control/scheduler/pod.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/topology.h"

/* ---- slots ---- */

static int slots_grow(struct sched *s)
{
    size_t max = s->slots_max * 2;
    struct sched_node **slots;

    if (sched_topology_reserve(s, max) != 0) {
        return KVS_E_NOMEM;
    }
    slots = kvs_realloc(s->slots, max * sizeof(void *));
    if (slots == NULL) {
        return KVS_E_NOMEM;
    }
    s->slots = slots;
    s->slots_max = max;
    return 0;
}

static int slot_take(struct sched *s, struct sched_node *n)
{
    for (size_t i = 0; s->n_free_slots > 0 && i < s->n_slots; i++) {
        if (s->slots[i] == NULL) {
            s->n_free_slots--;
            n->slot = (uint32_t)i;
            s->slots[i] = n;
            return 0;
        }
    }
    if (s->n_slots == s->slots_max && slots_grow(s) != 0) {
        return KVS_E_NOMEM;
    }
    n->slot = (uint32_t)s->n_slots;
    s->slots[s->n_slots++] = n;
    return 0;
}

/* ---- a node ---- */

int sched_node_get(struct sched *s, struct kvs_view name, struct sched_node **ret_node)
{
    struct sched_node *n = kube_keymap_get(&s->nodes, name);

    if (n != NULL) {
        *ret_node = n;
        return 0;
    }
    n = kvs_calloc(1, sizeof *n);
    if (n == NULL) {
        return KVS_E_NOMEM;
    }
    n->name = view_make(kvs_strndup(name.data, name.len), name.len);
    if (n->name.data == NULL || sched_keep(&s->nodes, n->name, n) != 0) {
        kvs_free((void *)n->name.data);
        kvs_free(n);
        return KVS_E_NOMEM;
    }
    list_init(&n->pods);
    list_init(&n->nominated);
    arena_init(&n->arena, 0);
    n->slot = UINT32_MAX;
    n->face.name = n->name;
    *ret_node = n;
    return slot_take(s, n); /* The scheduler has the node, whatever happens. */
}

void sched_node_free(struct sched *s, struct sched_node *n)
{
    sched_node_drop_images(s, n);
    (void)kube_keymap_remove(&s->nodes, n->name);
    if (n->slot != UINT32_MAX) {
        s->slots[n->slot] = NULL;
        s->n_free_slots++;
    }
    arena_fini(&n->arena);
    kvs_free(n->extras);
    kvs_free(n->ports);
    kvs_free((void *)n->name.data);
    kvs_free(n);
}

void sched_node_release(struct sched *s, struct sched_node *n)
{
    if (!n->exists && list_empty(&n->pods) && list_empty(&n->nominated)) {
        sched_node_free(s, n);
    }
}

/* ---- what its object says ---- */

/* Of the JSON of some members, so that an update that does not touch them is seen to be none. */
static int sum_of(struct sched *s, yyjson_mut_val *const *members, size_t n, uint64_t *ret_sum)
{
    buf_clear(&s->scratch);
    for (size_t i = 0; i < n; i++) {
        if (members[i] != NULL) {
            s->scratch.failed = kube_json_write(&s->scratch, members[i]) != 0 || s->scratch.failed;
        }
        buf_append_u8(&s->scratch, '\n');
    }
    *ret_sum = checksum64(s->scratch.data, s->scratch.len, 1);
    return s->scratch.failed ? KVS_E_NOMEM : 0;
}

static int taints_read(struct sched_node *n, yyjson_mut_val *list)
{
    size_t count = yyjson_mut_arr_size(list);
    struct kube_taint *taints = arena_calloc(&n->arena, count, sizeof *taints);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);

    for (size_t i = 0; taints != NULL && i < count; i++) {
        taints[i] = kube_taint_read(yyjson_mut_arr_iter_next(&it));
        if (arena_copy(&n->arena, taints[i].key, &taints[i].key) != 0 ||
            arena_copy(&n->arena, taints[i].value, &taints[i].value) != 0) {
            return KVS_E_NOMEM;
        }
    }
    n->face.taints = taints;
    n->face.n_taints = count;
    return taints != NULL ? 0 : KVS_E_NOMEM;
}

/* Region and zone, by the names of today. */
static int zone_read(struct sched_node *n)
{
    static const char *const keys[] = {"topology.kubernetes.io/region",
                                       "topology.kubernetes.io/zone"};
    struct buf zone;
    int err;

    buf_init(&zone);
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        const struct kube_label *label =
            kube_label_find(n->face.labels, n->face.n_labels, view_str(keys[i]));

        buf_append_view(&zone, label != NULL ? label->value : view_make(NULL, 0));
        buf_append_u8(&zone, '\n');
    }
    err = zone.failed ? KVS_E_NOMEM : arena_copy(&n->arena, buf_view(&zone), &n->zone);
    buf_fini(&zone);
    return err;
}

static bool declares(yyjson_mut_val *object, enum kube_gate feature)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(
        kube_json_get(kube_json_get(object, "status"), "declaredFeatures"));
    yyjson_mut_val *name;

    while ((name = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (yyjson_mut_equals_str(name, kube_gate_name(feature))) {
            return true;
        }
    }
    return false;
}

static int face_read(struct sched_node *n, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    struct kube_label *labels;

    arena_fini(&n->arena);
    n->face = (struct kube_node_view){.name = n->name};
    n->restarts_all = declares(object, KUBE_GATE_RestartAllContainersOnContainerExits);
    n->unschedulable = yyjson_mut_is_true(kube_json_get(spec, "unschedulable"));
    if (kube_labels_read(kube_meta_labels(object), &n->arena, &labels, &n->face.n_labels) != 0) {
        return KVS_E_NOMEM;
    }
    n->face.labels = labels;
    return taints_read(n, kube_json_get(spec, "taints")) != 0 ? KVS_E_NOMEM : zone_read(n);
}

/* Whatever is counted by domain has to follow the node from its old domains to its new ones. */
static int face_change(struct sched *s, struct sched_node *n, yyjson_mut_val *object)
{
    uint64_t zone = checksum64(n->zone.data, n->zone.len, 2);
    int err = 0;

    LIST_FOREACH(it, &n->pods)
    {
        sched_ignore(sched_count_pod(list_entry(it, struct sched_pod, on_node), -1));
    }
    sched_topology_leave(s, n);
    s->order_is_old = s->order_is_old || n->exists != (object != NULL);
    n->exists = object != NULL;
    err = face_read(n, object);
    if (err == 0 && checksum64(n->zone.data, n->zone.len, 2) != zone) {
        s->order_is_old = true;
    }
    if (err == 0 && n->exists) {
        err = sched_topology_enter(s, n);
    }
    LIST_FOREACH(it, &n->pods)
    {
        if (err == 0) {
            err = sched_count_pod(list_entry(it, struct sched_pod, on_node), 1);
        }
    }
    return err;
}

static int extra_get(struct sched_node *n, uint32_t resource, struct sched_extra **ret_extra)
{
    struct sched_extra *extras;

    for (size_t i = 0; i < n->n_extras; i++) {
        if (n->extras[i].resource == resource) {
            *ret_extra = &n->extras[i];
            return 0;
        }
    }
    extras = kvs_realloc(n->extras, (n->n_extras + 1) * sizeof *extras);
    if (extras == NULL) {
        return KVS_E_NOMEM;
    }
    n->extras = extras;
    n->extras[n->n_extras] = (struct sched_extra){.resource = resource};
    *ret_extra = &n->extras[n->n_extras++];
    return 0;
}

static int amounts_read(struct sched *s, struct sched_node *n, yyjson_mut_val *map)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(map);
    yyjson_mut_val *key;

    memset(n->allocatable, 0, sizeof n->allocatable);
    n->pods_max = 0;
    for (size_t i = 0; i < n->n_extras; i++) {
        n->extras[i].amount = 0;
    }
    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        struct kvs_view amount = kube_json_str(yyjson_mut_obj_iter_get_val(key));
        struct sched_extra *extra;
        uint32_t resource;

        if (view_equal_str(kube_json_str(key), "pods")) {
            n->pods_max = sched_amount(SCHED_AMOUNT_COUNT, amount);
            continue;
        }
        if (sched_resource_get(s, kube_json_str(key), &resource) != 0) {
            return KVS_E_NOMEM;
        }
        if (resource < SCHED_AMOUNT_COUNT) {
            n->allocatable[resource] = sched_amount(resource, amount);
        } else if (extra_get(n, resource, &extra) == 0) {
            extra->amount = sched_amount(resource, amount);
        } else {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

/* Reads what has changed of an object, part by part. */
static int
node_update(struct sched *s, struct sched_node *n, yyjson_mut_val *object, unsigned *changes)
{
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    yyjson_mut_val *status = kube_json_get(object, "status");
    yyjson_mut_val *const face[] = {kube_meta_labels(object), kube_json_get(spec, "taints"),
                                    kube_json_get(spec, "unschedulable"),
                                    kube_json_get(status, "declaredFeatures")};
    yyjson_mut_val *const amounts = kube_json_get(status, "allocatable");
    yyjson_mut_val *const images = kube_json_get(status, "images");
    uint64_t face_sum;
    uint64_t amount_sum;
    uint64_t image_sum;
    int err = 0;

    if (sum_of(s, face, sizeof face / sizeof face[0], &face_sum) != 0 ||
        sum_of(s, &amounts, 1, &amount_sum) != 0 || sum_of(s, &images, 1, &image_sum) != 0) {
        return KVS_E_NOMEM;
    }
    if (n->exists != (object != NULL) || n->face_sum != face_sum) {
        *changes |= object != NULL ? SCHED_NODE_FACE : SCHED_NODE_GONE;
        n->face_sum = face_sum;
        err = face_change(s, n, object);
    }
    if (err == 0 && n->amount_sum != amount_sum) {
        *changes |= SCHED_NODE_AMOUNTS;
        n->amount_sum = amount_sum;
        err = amounts_read(s, n, amounts);
    }
    if (err == 0 && n->image_sum != image_sum) {
        *changes |= SCHED_NODE_IMAGES;
        n->image_sum = image_sum;
        err = sched_node_read_images(s, n, images);
    }
    return err;
}

int sched_node_apply(struct sched *s,
                     struct kvs_view name,
                     yyjson_mut_val *object,
                     unsigned *ret_changes)
{
    struct sched_node *n;
    int err = sched_node_get(s, name, &n);

    *ret_changes = 0;
    err = err != 0 ? err : node_update(s, n, object, ret_changes);
    if (err == 0 && *ret_changes != 0) {
        n->changed = ++s->changes;
    }
    return err;
}

/* ---- pods ---- */

/* One entry for each use, whose text is that of the pod's class. */
static int ports_take(struct sched_node *n, const struct sched_port *port)
{
    struct sched_port *ports = kvs_realloc(n->ports, (n->n_ports + 1) * sizeof *ports);

    if (ports == NULL) {
        return KVS_E_NOMEM;
    }
    n->ports = ports;
    n->ports[n->n_ports++] = *port;
    return 0;
}

static void ports_give(struct sched_node *n, const struct sched_port *port)
{
    for (size_t i = 0; i < n->n_ports; i++) {
        if (n->ports[i].number == port->number && n->ports[i].ip.data == port->ip.data) {
            n->ports[i] = n->ports[--n->n_ports];
            return;
        }
    }
}

/* Adds the pod's amounts to the node's, or takes them away. */
static int amounts_count(struct sched_node *n, const struct sched_class *class, int64_t sign)
{
    for (size_t i = 0; i < SCHED_AMOUNT_COUNT; i++) {
        n->used[i] += sign * class->request[i];
        n->scored[i] += sign * class->scored[i];
    }
    n->n_pods += sign;
    for (size_t i = 0; i < class->n_extras; i++) {
        struct sched_extra *extra;

        if (extra_get(n, class->extras[i].resource, &extra) != 0) {
            return KVS_E_NOMEM;
        }
        extra->used += sign * class->extras[i].amount;
    }
    return 0;
}

/* Priorities as keys of a tally keep their order. */
uint32_t sched_priority_key(int32_t priority)
{
    return (uint32_t)priority ^ UINT32_C(0x80000000);
}

int sched_place_pod(struct sched *s, struct sched_pod *pod, struct sched_node *n)
{
    struct sched_class *class = pod->class;

    kvs_assert(pod->node == NULL);
    pod->node = n;
    list_push_back(&n->pods, &pod->on_node);
    list_push_back(&class->pods, &pod->in_class);
    n->changed = ++s->changes;
    for (size_t i = 0; i < class->n_ports; i++) {
        if (ports_take(n, &class->ports[i]) != 0) {
            return KVS_E_NOMEM;
        }
    }
    if (amounts_count(n, class, 1) != 0 ||
        tally_add(&s->priorities, sched_priority_key(class->priority), 1) != 0) {
        return KVS_E_NOMEM;
    }
    return sched_count_pod(pod, 1);
}

void sched_unplace_pod(struct sched *s, struct sched_pod *pod)
{
    struct sched_class *class = pod->class;
    struct sched_node *n = pod->node;

    kvs_assert(n != NULL);
    /* Taking away needs no memory, in any of these. */
    sched_ignore(sched_count_pod(pod, -1));
    sched_ignore(tally_add(&s->priorities, sched_priority_key(class->priority), -1));
    sched_ignore(amounts_count(n, class, -1));
    for (size_t i = 0; i < class->n_ports; i++) {
        ports_give(n, &class->ports[i]);
    }
    list_remove(&pod->on_node);
    list_remove(&pod->in_class);
    pod->node = NULL;
    n->changed = ++s->changes;
}

/* ---- order ---- */

static int compare_zone(const void *a, const void *b)
{
    const struct sched_node *left = *(struct sched_node *const *)a;
    const struct sched_node *right = *(struct sched_node *const *)b;
    int order = view_compare(left->zone, right->zone);

    return order != 0 ? order : left->slot < right->slot ? -1 : left->slot > right->slot;
}

static int compare_turn(const void *a, const void *b)
{
    const struct sched_node *left = *(struct sched_node *const *)a;
    const struct sched_node *right = *(struct sched_node *const *)b;

    return left->turn != right->turn ? (left->turn < right->turn ? -1 : 1) : compare_zone(a, b);
}

int sched_order_nodes(struct sched *s)
{
    struct sched_node **order;
    size_t n_before = s->n_order;

    if (!s->order_is_old) {
        return 0;
    }
    order = kvs_realloc(s->order, s->slots_max * sizeof(void *));
    if (order == NULL) {
        return KVS_E_NOMEM;
    }
    s->order = order;
    s->n_order = 0;
    for (size_t i = 0; i < s->n_slots; i++) {
        if (s->slots[i] != NULL && s->slots[i]->exists) {
            order[s->n_order++] = s->slots[i];
        }
    }
    qsort(order, s->n_order, sizeof(void *), compare_zone);
    for (size_t i = 0; i < s->n_order; i++) {
        bool same = i > 0 && view_equal(order[i]->zone, order[i - 1]->zone);

        order[i]->turn = same ? order[i - 1]->turn + 1 : 0;
    }
    qsort(order, s->n_order, sizeof(void *), compare_turn);
    s->start = s->n_order > 0 ? s->start % s->n_order : 0;
    s->order_is_old = false;
    s->epoch += s->n_order != n_before; /* How common an image is depends on that number. */
    return 0;
}
