/* Volumes and claims that are in use are not deleted under who uses them: a finalizer holds them
 * until no pod uses the claim, no claim the volume, and neither the VolumeAttributesClass. */
#include "base/view.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/storage/claim_unused.h"
#include "kube/control/controllers/storage/pod_claims.h"
#include "kube/control/controllers/settle.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/json/fields.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/volume/attributes.h"

/* Puts the finalizer where it belongs, or takes it away. `object` NULL: it could not be read. */
static void protect(struct control_sync *s,
                    const char *resource,
                    const struct kube_item *item,
                    yyjson_mut_val *object,
                    struct kvs_view finalizer,
                    bool in_use)
{
    bool has = kube_meta_has_finalizer(object, finalizer);

    if (object == NULL) {
        return;
    }
    if (item->is_deleting && has && !in_use) {
        (void)kube_meta_remove_finalizer(object, finalizer);
    } else if (!item->is_deleting && !has) {
        if (kube_meta_add_finalizer(s->edit.doc, object, finalizer) != 0) {
            s->edit.failed = true;
        }
    } else {
        return;
    }
    (void)control_update(s, resource, NULL, object);
}

/* --- claims ----------------------------------------------------------------------------------- */

/* A pod that has stopped no longer holds its ephemeral volumes. If it is deleted in the foreground,
 * it waits for them. */
static bool has_let_go(struct corev1_pod pod, struct kvs_view claim)
{
    yyjson_mut_val *grace = FIELD(pod, metadata, deletionGracePeriodSeconds).json;

    FIELD_EACH(volume, pod, spec, volumes) {
        if (view_equal(FIELD_TEXT(volume, persistentVolumeClaim, claimName), claim)) {
            return false;
        }
    }
    return kube_json_is_set(grace) && yyjson_mut_get_sint(grace) == 0;
}

static bool
pod_uses_claim(struct control_sync *s, const struct kube_item *pod, struct kvs_view claim)
{
    struct kvs_view node = {NULL, 0};

    /* Before that no kubelet will start it: the claim is being deleted. */
    return kube_item_field(pod, VIEW_LITERAL("spec.nodeName"), &node) && node.len > 0 &&
           pod_names_claim(s, pod, claim) &&
           !(pod->is_deleting && has_let_go(JSON_AS(corev1_pod, control_read(s, pod)), claim));
}

static void claim_sync(struct control_sync *s, struct kvs_view key)
{
    struct control_filter filter = {.field = NULL};
    struct kube_item **pods;
    struct kvs_view name;
    const struct kube_item *item;
    size_t n = 0;
    size_t i = 0;

    control_split_key(key, &filter.namespace, &name);
    item = control_item(s->control, "persistentvolumeclaims", filter.namespace, name);
    if (item == NULL) {
        return;
    }
    if (item->is_deleting) {
        n = control_find(s, "pods", &filter, &pods);
        while (i < n && !pod_uses_claim(s, pods[i], name)) {
            i++;
        }
        /* The pod that uses it may not be in the cache yet. */
        if (i == n && control_knows_all(s, control_resource("pods"), filter.namespace,
                                        item->revision) != CONTROL_KNOWN) {
            return;
        }
    }
    if (!s->edit.failed) {
        protect(s, "persistentvolumeclaims", item, control_read(s, item),
                VIEW_LITERAL("kubernetes.io/pvc-protection"), i < n);
    }
    if (kube_gates_is_on(controllers_config(s)->gates,
                         KUBE_GATE_PersistentVolumeClaimUnusedSinceTime)) {
        claim_report_unused(s, item);
    } else if (kube_gates_minor(controllers_config(s)->gates) >= 36) { /* it may write the status */
        claim_retract_unused(s, item);
    }
}

/* A pod that has ended may have been the last: the claims of its namespace that wait look again. */
static void
claim_map_pod(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    struct kube_cache *claims = control_cache(control_map_control(m), "persistentvolumeclaims");
    struct kube_keymap_at at;
    const struct kube_item *claim;

    claim_users_map_pod(m, old, now);
    if (old == NULL || (now != NULL && !now->is_deleting) || claims->objects.count == 0 ||
        !pod_may_have_claims(old)) {
        return;
    }
    at = kube_keymap_seek(&claims->objects, view_make(old->key.data, old->namespace.len + 1));
    while ((claim = kube_keymap_next(&claims->objects, &at, NULL)) != NULL &&
           view_equal(claim->namespace, old->namespace)) {
        if (claim->is_deleting) {
            control_map_key(m, claim->key);
        }
    }
}

static const struct control_watch claim_watches[] = {
    {"persistentvolumeclaims", control_map_self},
    {"pods", claim_map_pod},
    {NULL, NULL},
};

const struct controller controller_claim_protection = {
    .name = "persistentvolumeclaim-protection-controller",
    .watches = claim_watches,
    .sync = claim_sync,
    .state_size = sizeof(struct claim_users),
    .state_fini = claim_users_fini,
};

/* --- volumes ---------------------------------------------------------------------------------- */

static void volume_sync(struct control_sync *s, struct kvs_view name)
{
    const struct kube_item *item =
        control_item(s->control, "persistentvolumes", view_make("", 0), name);
    yyjson_mut_val *volume = control_read(s, item);

    if (volume != NULL) {
        protect(s, "persistentvolumes", item, volume, VIEW_LITERAL("kubernetes.io/pv-protection"),
                kube_json_is(kube_json_get(volume, "status"), "phase", "Bound"));
    }
}

static const struct control_watch volume_watches[] = {
    {"persistentvolumes", control_map_self},
    {NULL, NULL},
};

const struct controller controller_volume_protection = {
    .name = "persistentvolume-protection-controller",
    .watches = volume_watches,
    .sync = volume_sync,
};

/* --- attributes classes ----------------------------------------------------------------------- */

/* Also true while the cache is older than the class's deletion. */
static bool
class_is_used_by(struct control_sync *s, const char *resource, const struct kube_item *class)
{
    struct kvs_view name = class->name;
    const struct control_filter all = {.field = NULL};
    struct kube_item **items;
    size_t n = control_find(s, resource, &all, &items);

    for (size_t i = 0; i < n; i++) {
        struct kvs_view classes[VOLUME_ATTRIBUTES_MAX];
        struct kvs_view json = kube_item_json(items[i]);

        if (memmem(json.data, json.len, name.data, name.len) == NULL) {
            continue;
        }
        for (size_t j = volume_attributes_classes(control_read(s, items[i]), classes); j > 0; j--) {
            if (view_equal(classes[j - 1], name)) {
                return true;
            }
        }
    }
    return !control_has_seen(s, control_cache(s->control, resource), class->revision);
}

static void class_sync(struct control_sync *s, struct kvs_view name)
{
    const struct kube_item *item =
        control_item(s->control, "volumeattributesclasses", view_str(""), name);

    if (item != NULL) {
        protect(s, "volumeattributesclasses", item, control_read(s, item),
                VIEW_LITERAL("kubernetes.io/vac-protection"),
                item->is_deleting && (class_is_used_by(s, "persistentvolumes", item) ||
                                      class_is_used_by(s, "persistentvolumeclaims", item)));
    }
}

static void
class_map_user(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    const struct kube_cache *classes =
        control_cache(control_map_control(m), "volumeattributesclasses");
    struct kube_keymap_at at = kube_cache_seek(classes, view_str(""));
    const struct kube_item *class;

    (void)now;
    while (old != NULL && (class = kube_cache_next(classes, &at, view_str(""))) != NULL) {
        if (class->is_deleting) {
            control_map_key(m, class->key);
        }
    }
}

static const struct control_watch class_watches[] = {
    {"volumeattributesclasses", control_map_self},
    {"persistentvolumes", class_map_user},
    {"persistentvolumeclaims", class_map_user},
    {NULL, NULL},
};

const struct controller controller_attributes_protection = {
    .name = "volumeattributesclass-protection-controller",
    .watches = class_watches,
    .sync = class_sync,
};
