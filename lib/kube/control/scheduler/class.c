#include "kube/control/scheduler/class.h"

#include "base/checksum.h"
#include "base/view.h"
#include "kube/control/scheduler/devices.h"
#include "kube/object/json/json.h"
#include "kube/object/meta/object_meta.h"
#include "kube/control/scheduler/counter.h"
#include "kube/control/scheduler/plan.h"
#include "kube/control/scheduler/rules.h"
#include "kube/control/scheduler/scheduler_int.h"

/* ---- the key ---- */

static void key_add(struct buf *to, yyjson_mut_val *value)
{
    if (value != NULL) {
        to->failed = kube_json_write(to, value) != 0 || to->failed;
    }
    buf_append_u8(to, '\n');
}

static void key_add_members(struct buf *to, yyjson_mut_val *object, const char *const *names)
{
    for (; *names != NULL; names++) {
        key_add(to, kube_json_get(object, *names));
    }
}

static void key_add_list(struct buf *to, yyjson_mut_val *list, const char *const *names)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *item;

    while ((item = yyjson_mut_arr_iter_next(&it)) != NULL) {
        key_add_members(to, item, names);
    }
    buf_append_u8(to, '\n');
}

int sched_class_key(yyjson_mut_val *pod, struct buf *to)
{
    static const char *const spec_members[] = {"nodeSelector",    "affinity",
                                               "tolerations",     "topologySpreadConstraints",
                                               "overhead",        "preemptionPolicy",
                                               "schedulingGates", "priority",
                                               "schedulerName",   NULL};
    static const char *const container_members[] = {
        "restartPolicyRules", "resources", "ports", "image", "restartPolicy", "name", NULL};
    static const char *const volume_members[] = {"persistentVolumeClaim", "ephemeral", NULL};
    static const char *const owner_members[] = {"kind", "name", NULL};
    yyjson_mut_val *spec = kube_json_get(pod, "spec");
    yyjson_mut_val *volumes = kube_json_get(spec, "volumes");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(volumes);
    yyjson_mut_val *volume;

    buf_append_view(to, kube_meta_namespace(pod));
    buf_append_u8(to, '\n');
    key_add(to, kube_meta_labels(pod));
    key_add_members(to, kube_meta_controller(pod), owner_members);
    key_add_members(to, spec, spec_members);
    key_add(to, kube_json_get(spec, "resources"));
    key_add_list(to, kube_json_get(spec, "containers"), container_members);
    key_add_list(to, kube_json_get(spec, "initContainers"), container_members);
    while ((volume = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (kube_json_get(volume, "ephemeral") != NULL) {
            /* Its claim is named after pod and volume. */
            buf_append_view(to, kube_meta_name(pod));
            key_add(to, kube_json_get(volume, "name"));
        }
        if (kube_json_get(volume, "persistentVolumeClaim") != NULL) {
            key_add_members(to, volume, volume_members);
        } else if (sched_is_disk(volume) || kube_json_get(volume, "image") != NULL) {
            key_add(to, volume);
        }
    }
    if (sched_pod_needs_devices(pod)) {
        buf_append_view(to, kube_meta_uid(pod)); /* it may own or use the claims already */
        key_add(to, kube_json_get(spec, "resourceClaims"));
        key_add(to, kube_json_get(kube_json_get(pod, "status"), "resourceClaimStatuses"));
    }
    return to->failed ? KVS_E_NOMEM : 0;
}

/* ---- classes ---- */

enum { CLASS_CHUNK_BYTES = 256 }; /* there is a class for each workload */

static struct sched_class *class_find(struct sched *s, uint64_t hash, struct kvs_view key)
{
    struct sched_class *class = map_get(&s->classes, hash);

    while (class != NULL && !view_equal(class->key, key)) {
        class = class->same_hash;
    }
    return class;
}

static struct sched_class *class_new(void)
{
    struct sched_class *class = kvs_calloc(1, sizeof *class);

    if (class != NULL) {
        class->refs = 1;
        arena_init(&class->arena, 0);
        arena_set_chunk(&class->arena, CLASS_CHUNK_BYTES);
        list_init(&class->in_namespace);
        list_init(&class->pods);
        list_init(&class->in_blocked);
        buf_init(&class->failure);
    }
    return class;
}

static int
class_fill(struct sched *s, yyjson_mut_val *pod, struct kvs_view key, struct sched_class *class)
{
    int err = arena_copy(&class->arena, key, &class->key);

    if (err == 0) {
        err = sched_namespace_get(s, kube_meta_namespace(pod), &class->namespace);
    }
    if (err == 0) {
        err = kube_labels_read(kube_meta_labels(pod), &class->arena, &class->labels,
                               &class->n_labels);
    }
    if (err == 0) {
        class->label_bits = sched_label_bits(class->labels, class->n_labels);
        err = sched_class_read(s, pod, class);
    }
    for (size_t i = 0; err == 0 && i < class->n_wishes; i++) {
        err = sched_term_get(s, class->wishes[i].selector, class->wishes[i].topology,
                             &class->wishes[i].term);
    }
    return err;
}

/* Into the table and its namespace, where the counters find it. */
static int class_enter(struct sched *s, struct sched_class *class)
{
    class->same_hash = map_get(&s->classes, class->hash);
    if (map_put(&s->classes, class->hash, class) != 0) {
        return KVS_E_NOMEM;
    }
    list_push_back(&class->namespace->classes, &class->in_namespace);
    return sched_counters_meet(s, class);
}

static void class_leave(struct sched *s, struct sched_class *class)
{
    struct sched_class *first = map_get(&s->classes, class->hash);

    if (list_empty(&class->in_namespace)) {
        return;
    }
    list_remove(&class->in_namespace);
    if (first != class) {
        while (first->same_hash != class) {
            first = first->same_hash;
        }
        first->same_hash = class->same_hash;
    } else if (class->same_hash != NULL) {
        sched_ignore(map_put(&s->classes, class->hash, class->same_hash)); /* It replaces. */
    } else {
        (void)map_remove(&s->classes, class->hash);
    }
}

int sched_class_get(struct sched *s, yyjson_mut_val *pod, struct sched_class **ret_class)
{
    struct sched_class *class;
    struct buf key;
    uint64_t hash;
    int err;

    buf_init(&key);
    err = sched_class_key(pod, &key);
    if (err != 0) {
        buf_fini(&key);
        return err;
    }
    hash = checksum64(key.data, key.len, 0);
    class = class_find(s, hash, buf_view(&key));
    if (class != NULL) {
        buf_fini(&key);
        class->refs++;
        *ret_class = class;
        return 0;
    }
    class = class_new();
    err = KVS_E_NOMEM;
    if (class != NULL) {
        class->hash = hash;
        err = class_fill(s, pod, buf_view(&key), class);
        err = err != 0 ? err : class_enter(s, class);
    }
    buf_fini(&key);
    if (err != 0) {
        sched_class_unref(s, class);
        return err;
    }
    *ret_class = class;
    return 0;
}

void sched_class_unref(struct sched *s, struct sched_class *class)
{
    if (class == NULL || --class->refs > 0) {
        return;
    }
    class_leave(s, class);
    list_remove(&class->in_blocked);
    sched_plan_drop(s, class);
    sched_rules_fini(s, class);
    for (size_t i = 0; i < class->n_wishes; i++) {
        sched_term_unref(s, class->wishes[i].term);
        sched_selector_unref(class->wishes[i].selector);
    }
    for (size_t i = 0; i < class->n_spreads; i++) {
        sched_selector_unref(class->spreads[i].selector);
    }
    pointers_fini(&class->counters);
    kube_needs_unref(class->needs);
    buf_fini(&class->failure);
    kvs_free(class->blocked.at);
    arena_fini(&class->arena);
    kvs_free(class);
}
