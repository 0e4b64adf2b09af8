#include "kube/object/kinds/gated.h"

#include <stdio.h>
#include <string.h>

#include "kube/object/kinds/pod_int.h"
#include "kube/object/kinds/warn.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/schema/schema.h"
#include "kube/schema_sizes.h"

/* Sets of fields are bit masks, by index in the table. */
struct walk {
    struct kube_edit edit;
    uint64_t found;
    uint64_t drop; /* 0 while the object is only read */
    struct buf *warnings;
};

static uint64_t bit(size_t i)
{
    return UINT64_C(1) << i;
}

static bool is_used(const struct kube_gated_field *g, yyjson_mut_val *value)
{
    if (g->drop == KUBE_DROP_TO_DEFAULT) {
        return value != NULL && !view_equal_str(kube_json_str(value), "Default");
    }
    return g->drop == KUBE_DROP_OWNER ? yyjson_mut_get_len(value) > 0 : value != NULL;
}

static void warn_if_confining(struct walk *w,
                              const struct kube_gated_field *g,
                              yyjson_mut_val *owner,
                              const struct kube_path *path)
{
    yyjson_mut_val *value = kube_json_get(owner, g->field);
    bool confines = strcmp(g->field, "hostUsers") == 0
                        ? yyjson_mut_is_false(value)
                        : view_equal_str(kube_json_str(value), "Strict");
    char text[128];

    if (confines && w->warnings != NULL) {
        (void)snprintf(
            text, sizeof text,
            "dropped, because the feature gate %s is off; pods run without this protection",
            g->gate);
        warn_at(w->warnings, path, g->field, text);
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
            (void)yyjson_mut_arr_iter_remove(&it);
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
            (void)yyjson_mut_arr_iter_remove(&it);
            w->edit.failed = w->edit.failed || kube_keymap_put(&names, pod_text(volume, "name"),
                                                               volume, &before) != 0;
        }
    }
    pod_each_container(&(struct check){.object = spec}, drop_mounts, &names);
    kube_keymap_fini(&names);
}

/* --- the walk --------------------------------------------------------------------------------- */

/* False if `object` itself must be removed. */
static bool
visit(struct walk *w, size_t message, yyjson_mut_val *object, const struct kube_path *path)
{
    const struct kube_gated_field *g;
    bool stays = true;

    for (size_t i = 0; (g = kube_gated_field_at(i)) != NULL; i++) {
        bool drops = (w->drop & bit(i)) != 0;

        if (drops && g->drop == KUBE_DROP_VOLUME && message == KUBE_MESSAGE_CORE_V1_PODSPEC) {
            drop_volumes(w, object, g->field);
        }
        if (g->message != message || !is_used(g, kube_json_get(object, g->field))) {
            continue;
        }
        w->found |= bit(i);
        if (drops && g->drop == KUBE_DROP_TO_DEFAULT) {
            edit_text(&w->edit, object, g->field, view_str("Default"));
        } else if (drops) {
            warn_if_confining(w, g, object, path);
            kube_json_remove(object, g->field);
            stays = stays && g->drop != KUBE_DROP_OWNER;
        }
    }
    return stays;
}

/* Kubernetes leaves the templates of claims and inline volumes alone: their fields are dropped when
 * the claim is created. */
static bool is_entered(const struct kube_field *f, const struct kube_path *path)
{
    bool is_nested = path != NULL;

    return f != NULL && f->type == KUBE_TYPE_MESSAGE && f->shape != KUBE_SHAPE_MAP &&
           strcmp(kube_field_name(f), "metadata") != 0 &&
           !(is_nested && (f->target == KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMECLAIM ||
                           f->target == KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMECLAIMSPEC ||
                           f->target == KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC));
}

/* False if `value` must be removed. Decoding has limited the depth. */
static bool walk(struct walk *w, /* NOLINT(misc-no-recursion) */
                 const struct kube_message *m,
                 yyjson_mut_val *value,
                 const struct kube_path *path)
{
    yyjson_mut_arr_iter items = yyjson_mut_arr_iter_with(value);
    bool stays = !yyjson_mut_is_obj(value) || visit(w, kube_message_id_of(m), value, path);
    yyjson_mut_obj_iter members = yyjson_mut_obj_iter_with(value);
    yyjson_mut_val *next;

    for (size_t i = 0; (next = yyjson_mut_arr_iter_next(&items)) != NULL; i++) {
        struct kube_path at = kube_path_index(path, i);

        (void)walk(w, m, next, &at);
    }
    while ((next = yyjson_mut_obj_iter_next(&members)) != NULL) {
        yyjson_mut_val *inner = yyjson_mut_obj_iter_get_val(next);
        const struct kube_field *f =
            yyjson_mut_is_ctn(inner) ? kube_field_named(m, kube_json_str(next)) : NULL;
        struct kube_path at = kube_path_child(path, yyjson_mut_get_str(next));

        if (is_entered(f, path) && !walk(w, kube_field_message(f), inner, &at)) {
            (void)yyjson_mut_obj_iter_remove(&members);
        }
    }
    return stays;
}

/* --- what is dropped -------------------------------------------------------------------------- */

static bool is_feature_used(const char *gate, uint64_t used)
{
    const struct kube_gated_field *g;

    for (size_t i = 0; (g = kube_gated_field_at(i)) != NULL; i++) {
        if ((used & bit(i)) != 0 && g->drop != KUBE_DROP_POD_STATUS && strcmp(g->gate, gate) == 0) {
            return true;
        }
    }
    return false;
}

static uint64_t choose(const struct kube_change *change, uint64_t found, uint64_t used)
{
    const struct kube_gated_field *g;
    uint64_t drop = 0;

    for (size_t i = 0; (g = kube_gated_field_at(i)) != NULL; i++) {
        if ((found & bit(i)) != 0 &&
            (change->sub != KUBE_SUB_STATUS || g->drop == KUBE_DROP_STATUS) &&
            !kube_gates_is_on(change->gates, g->gate) && !is_feature_used(g->gate, used)) {
            drop |= bit(i);
        }
    }
    return drop;
}

/* The fields that `object` uses; it may be NULL. */
static uint64_t fields_of(const struct kube_kind *kind, yyjson_mut_val *object)
{
    struct walk w = {0};

    if (kind != NULL) {
        (void)walk(&w, kube_kind_message(kind), object, NULL);
    }
    return w.found;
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

    for (size_t i = 0; owner != NULL && i < ARRAY_LEN(owners); i++) {
        if (strcmp(change->resource->kind, owners[i][0]) == 0 &&
            kube_json_is(owner, "apiVersion", owners[i][1]) &&
            kube_json_is(owner, "kind", owners[i][3]) &&
            choose(change, fields_of(kind_of(change->resource), object), 0) != 0) {
            return kube_resource_by_kind(view_str(owners[i][2]), view_str("v1"),
                                         view_str(owners[i][3]));
        }
    }
    return NULL;
}

int kube_drop_gated(const struct kube_change *change, yyjson_mut_val *object, yyjson_mut_val *owner)
{
    const struct kube_kind *kind = kind_of(change->resource);
    struct walk now = {.edit = {.doc = change->doc}, .warnings = change->warnings};
    uint64_t used;

    /* Only claims lose fields in a write to their status. */
    if (kind == NULL || (change->sub == KUBE_SUB_STATUS &&
                         change->resource->id != KUBE_RES_PERSISTENT_VOLUME_CLAIM)) {
        return 0;
    }
    now.found = fields_of(kind, object);
    if (now.found == 0) {
        return 0;
    }
    used = owner == NULL ? fields_of(kind, change->old)
                         : fields_of(kube_kind_find_api(kube_json_get_str(owner, "apiVersion"),
                                                        kube_json_get_str(owner, "kind")),
                                     owner);
    now.drop = choose(change, now.found, used);
    (void)walk(&now, kube_kind_message(kind), object, NULL);
    return now.edit.failed ? KVS_E_NOMEM : 0;
}
