#include "kube/object/kinds/gated.h"

#include <stdio.h>
#include <string.h>

#include "kube/object/json/field_key.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/warn.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/schema/schema.h"
#include "kube/schema_sizes.h"

/* A walk looks only at fields whose gates are off. */
struct walk {
    struct kube_edit edit;
    const struct kube_gates *gates;
    bool *in_use; /* by gate; filled by a walk that does not drop */
    bool drops;
    bool found;
    struct buf *warnings;
};

static bool is_used(size_t message, const struct kube_field *f, yyjson_mut_val *value)
{
    if (message == KUBE_MESSAGE_CORE_V1_EPHEMERALCONTAINER) {
        return true; /* An empty list has become null, and would be refused. */
    }
    if (f->gate == KUBE_GATE_ProcMountType) {
        return !view_equal_str(kube_json_str(value), "Default");
    }
    return f->gate == KUBE_GATE_CrossNamespaceVolumeDataSource ? yyjson_mut_get_len(value) > 0
                                                               : !yyjson_mut_is_null(value);
}

/* Most fields of a pod's status are kept only if its spec uses the feature. */
static bool counts_as_use(size_t message, const struct kube_field *f)
{
    return (message != KUBE_MESSAGE_CORE_V1_PODSTATUS &&
            message != KUBE_MESSAGE_CORE_V1_CONTAINERSTATUS) ||
           f->gate == KUBE_GATE_PodObservedGenerationTracking ||
           f->gate == KUBE_GATE_DRAExtendedResource;
}

/* From 1.34 on, only the restart policy of a sidecar needs no gate. Before, others were refused. */
static enum kube_gate gate_of(const struct walk *w,
                              size_t message,
                              const struct kube_field *f,
                              yyjson_mut_val *value,
                              const struct kube_path *path)
{
    if ((message == KUBE_MESSAGE_CORE_V1_CONTAINER ||
         message == KUBE_MESSAGE_CORE_V1_EPHEMERALCONTAINER) &&
        kube_gates_minor(w->gates) >= 34 && strcmp(kube_field_name(f), "restartPolicy") == 0 &&
        !(path != NULL && view_equal_str(path->parent->name, "initContainers") &&
          yyjson_mut_equals_str(value, "Always"))) {
        return KUBE_GATE_ContainerRestartRules;
    }
    return f->gate;
}

static bool is_dropped(const struct walk *w, enum kube_gate gate)
{
    return w->drops && !w->in_use[gate] && !kube_gates_is_on(w->gates, gate);
}

static void warn_if_confining(struct walk *w,
                              const struct kube_field *f,
                              yyjson_mut_val *value,
                              const struct kube_path *path)
{
    bool confines = f->gate == KUBE_GATE_UserNamespacesSupport
                        ? yyjson_mut_is_false(value)
                        : f->gate == KUBE_GATE_SupplementalGroupsPolicy &&
                              view_equal_str(kube_json_str(value), "Strict");
    char text[160];

    if (confines && w->warnings != NULL) {
        (void)snprintf(
            text, sizeof text,
            "dropped, because the feature gate %s is off; pods run without this protection",
            kube_gate_name(f->gate));
        warn_at(w->warnings, path, kube_field_name(f), text);
    }
}

/* --- volumes ---------------------------------------------------------------------------------- */

static void drop_mounts(const struct check *container, void *names)
{
    yyjson_mut_arr_iter it =
        yyjson_mut_arr_iter_with(kube_json_get(container->object, "volumeMounts"));
    yyjson_mut_val *mount;

    while ((mount = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (kube_keymap_get(names, pod_text(mount, "name")) != NULL) {
            ring_remove_item(&it);
        }
    }
}

static void drop_volumes(struct walk *w, yyjson_mut_val *spec, const char *source)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(spec, "volumes"));
    struct kube_keymap names;
    yyjson_mut_val *volume;
    void *before = NULL;

    kube_keymap_init(&names);
    while ((volume = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (kube_json_get(volume, source) != NULL) {
            ring_remove_item(&it);
            w->edit.failed = w->edit.failed || kube_keymap_put(&names, pod_text(volume, "name"),
                                                               volume, &before) != 0;
        }
    }
    pod_each_container(&(struct check){.object = spec}, drop_mounts, &names);
    kube_keymap_fini(&names);
}

/* --- the walk --------------------------------------------------------------------------------- */

/* Kubernetes 1.34 stores these even if their gate is off. */
static bool is_kept_anyway(const struct walk *w, size_t message, const struct kube_field *f)
{
    return kube_gates_minor(w->gates) <= 34 &&
           (message == KUBE_MESSAGE_RESOURCE_V1_DEVICECONSTRAINT ||
            (f->gate == KUBE_GATE_DRADeviceTaints && message != KUBE_MESSAGE_RESOURCE_V1_DEVICE));
}

/* False if the field must be removed. */
static bool visit(struct walk *w,
                  size_t message,
                  const struct kube_field *f,
                  yyjson_mut_val *value,
                  const struct kube_path *path)
{
    enum kube_gate gate = gate_of(w, message, f, value, path);

    if (kube_gates_is_on(w->gates, gate) || !is_used(message, f, value)) {
        return true;
    }
    w->found = true;
    if (!w->drops && counts_as_use(message, f)) {
        w->in_use[gate] = true;
    }
    if (!is_dropped(w, gate) || is_kept_anyway(w, message, f)) {
        return true;
    }
    if (f->gate == KUBE_GATE_ProcMountType) {
        return yyjson_mut_set_str(value, "Default");
    }
    warn_if_confining(w, f, value, path);
    return false;
}

/* Kubernetes leaves the templates of claims and inline volumes alone: their fields are dropped when
 * the claim is created. */
static bool is_entered(const struct kube_field *f, const struct kube_path *path)
{
    bool is_nested = path != NULL;

    return f->type == KUBE_TYPE_MESSAGE &&
           (kube_field_message(f)->flags & KUBE_MESSAGE_HAS_GATES) != 0 &&
           !(is_nested && (f->target == KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMECLAIM ||
                           f->target == KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMECLAIMSPEC ||
                           f->target == KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC));
}

static bool walk(struct walk *w,
                 const struct kube_message *m,
                 yyjson_mut_val *object,
                 const struct kube_path *path);

/* NOLINTNEXTLINE(misc-no-recursion) */
static bool walk_field(struct walk *w,
                       const struct kube_field *f,
                       yyjson_mut_val *value,
                       const struct kube_path *parent)
{
    const struct kube_path path = kube_path_child(parent, kube_field_name(f));

    if (f->shape == KUBE_SHAPE_ONE) {
        return walk(w, kube_field_message(f), value, &path);
    }
    JSON_EACH(next, value) {
        struct kube_path at = kube_path_index(&path, JSON_INDEX(next));

        (void)walk(w, kube_field_message(f), next, &at);
    }
    JSON_EACH_KEY(next, value) {
        struct kube_path at = kube_path_key(&path, kube_json_str(next));

        (void)walk(w, kube_field_message(f), yyjson_mut_obj_iter_get_val(next), &at);
    }
    return true;
}

/* False if `object` must be removed. Decoding has limited the depth. */
static bool walk(struct walk *w, /* NOLINT(misc-no-recursion) */
                 const struct kube_message *m,
                 yyjson_mut_val *object,
                 const struct kube_path *path)
{
    size_t message = kube_message_id_of(m);
    yyjson_mut_obj_iter members = yyjson_mut_obj_iter_with(object);
    yyjson_mut_val *key;

    if (message == KUBE_MESSAGE_CORE_V1_PODSPEC && is_dropped(w, KUBE_GATE_ImageVolume)) {
        drop_volumes(w, object, "image");
    }
    while ((key = yyjson_mut_obj_iter_next(&members)) != NULL) {
        yyjson_mut_val *value = yyjson_mut_obj_iter_get_val(key);
        const struct kube_field *f = field_key_named(m, key);

        if (f == NULL || (visit(w, message, f, value, path) &&
                          (!is_entered(f, path) || walk_field(w, f, value, path)))) {
            continue;
        }
        /* Without its namespace, the reference would name another object. */
        if (f->gate == KUBE_GATE_CrossNamespaceVolumeDataSource ||
            (message == KUBE_MESSAGE_CORE_V1_LIFECYCLE && yyjson_mut_obj_size(object) == 1)) {
            return false;
        }
        (void)yyjson_mut_obj_iter_remove(&members);
    }
    return true;
}

/* --- what is dropped -------------------------------------------------------------------------- */

/* True if `object` has a field whose gate is off. `kind` and `object` may be NULL. */
static bool find_uses(const struct kube_change *change,
                      const struct kube_kind *kind,
                      yyjson_mut_val *object,
                      bool in_use[KUBE_N_GATES])
{
    struct walk w = {.gates = change->gates, .in_use = in_use};

    memset(in_use, 0, KUBE_N_GATES * sizeof *in_use);
    if (kind != NULL && (kube_kind_message(kind)->flags & KUBE_MESSAGE_HAS_GATES) != 0) {
        (void)walk(&w, kube_kind_message(kind), object, NULL);
    }
    return w.found;
}

static bool keeps_whole_status(const struct kube_change *change)
{
    return change->sub == KUBE_SUB_STATUS &&
           (change->resource->id == KUBE_RES_NODE ||
            (change->resource->id == KUBE_RES_POD && kube_gates_minor(change->gates) < 33));
}

static const struct kube_kind *kind_of(const struct kube_resource *r)
{
    return r->custom != NULL
               ? NULL
               : kube_kind_find(view_str(r->group), view_str(r->version), view_str(r->kind));
}

/* A template has such fields only if it was stored while they were kept. Its pods must not lose
 * them, and a Deployment would not recognize a ReplicaSet that had. */
const struct kube_resource *kube_gated_owner(const struct kube_change *change,
                                             yyjson_mut_val *object)
{
    static const char *const owners[][4] = {
        {"Pod", "apps/v1", "apps", "DaemonSet"},        {"Pod", "apps/v1", "apps", "ReplicaSet"},
        {"Pod", "apps/v1", "apps", "StatefulSet"},      {"Pod", "batch/v1", "batch", "Job"},
        {"Pod", "v1", "", "ReplicationController"},     {"Job", "batch/v1", "batch", "CronJob"},
        {"ReplicaSet", "apps/v1", "apps", "Deployment"}};
    yyjson_mut_val *owner = kube_meta_controller(object);
    bool in_use[KUBE_N_GATES];

    for (size_t i = 0; owner != NULL && i < ARRAY_LEN(owners); i++) {
        if (strcmp(change->resource->kind, owners[i][0]) == 0 &&
            kube_json_is(owner, "apiVersion", owners[i][1]) &&
            kube_json_is(owner, "kind", owners[i][3]) &&
            find_uses(change, kind_of(change->resource), object, in_use)) {
            return kube_resource_by_kind(view_str(owners[i][2]), view_str("v1"),
                                         view_str(owners[i][3]));
        }
    }
    return NULL;
}

int kube_drop_gated(const struct kube_change *change, yyjson_mut_val *object, yyjson_mut_val *owner)
{
    const struct kube_kind *kind = kind_of(change->resource);
    bool in_use[KUBE_N_GATES];
    struct walk w = {.edit = {.doc = change->doc},
                     .gates = change->gates,
                     .in_use = in_use,
                     .drops = true,
                     .warnings = change->warnings};

    if (keeps_whole_status(change) || !find_uses(change, kind, object, in_use)) {
        return 0;
    }
    if (owner == NULL) {
        (void)find_uses(change, kind, change->old, in_use);
        in_use[KUBE_GATE_CrossNamespaceVolumeDataSource] =
            kube_json_is_set(kube_json_get(kube_json_get(change->old, "spec"), "dataSourceRef"));
    } else {
        (void)find_uses(change,
                        kube_kind_find_api(kube_json_get_str(owner, "apiVersion"),
                                           kube_json_get_str(owner, "kind")),
                        owner, in_use);
    }
    (void)walk(&w, kube_kind_message(kind), object, NULL);
    return w.edit.failed ? KVS_E_NOMEM : 0;
}
