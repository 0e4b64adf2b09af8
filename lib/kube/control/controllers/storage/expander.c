/* Expands claims that request more than their capacity. For a node directory, only the volume and
 * the claim need updating. Other volumes are left to an external controller. */
#include "base/view.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/volume/volume.h"

static struct kvs_view storage_of(yyjson_mut_val *amounts)
{
    return kube_json_get_str(amounts, "storage");
}

static bool is_less(struct kvs_view a, struct kvs_view b)
{
    struct kube_quantity left;
    struct kube_quantity right;

    return kube_quantity_parse(a, &left, NULL) == 0 && kube_quantity_parse(b, &right, NULL) == 0 &&
           kube_quantity_compare(&left, &right) < 0;
}

static bool is_directory(yyjson_mut_val *volume)
{
    struct kvs_view by = {NULL, 0};

    return kube_meta_annotation(volume, VIEW_LITERAL(VOLUME_PROVISIONED_BY), &by) &&
           view_equal_str(by, VOLUME_DIRECTORY_PROVISIONER);
}

static void
expand(struct control_sync *s, yyjson_mut_val *claim, yyjson_mut_val *volume, struct kvs_view size)
{
    yyjson_mut_val *capacity = kube_json_get(kube_json_get(volume, "spec"), "capacity");
    yyjson_mut_val *status = kube_json_get(claim, "status");
    struct control_effect *grown = NULL;
    struct control_effect *e;

    if (is_less(storage_of(capacity), size)) {
        edit_text(&s->edit, capacity, "storage", size);
        grown = control_update(s, "persistentvolumes", NULL, volume);
    }
    edit_text(&s->edit, edit_object(&s->edit, status, "capacity"), "storage", size);
    condition_remove(status, "Resizing");
    e = control_after(s, control_update(s, "persistentvolumeclaims", "status", claim), grown);
    control_event_done(s, e, claim, "VolumeResizeSuccessful",
                       (const char *)sync_print(s, "ExpandVolume succeeded for volume %.*s/%.*s",
                                                PRINT_VIEW(kube_meta_namespace(claim)),
                                                PRINT_VIEW(kube_meta_name(claim)))
                           .data);
}

static void expander_sync(struct control_sync *s, struct kvs_view key)
{
    struct kvs_view namespace;
    struct kvs_view name;
    yyjson_mut_val *claim;
    yyjson_mut_val *spec;
    yyjson_mut_val *volume;
    struct kvs_view size;

    control_split_key(key, &namespace, &name);
    claim = control_get(s, "persistentvolumeclaims", namespace, name);
    spec = kube_json_get(claim, "spec");
    size = storage_of(kube_json_get(kube_json_get(spec, "resources"), "requests"));
    if (!kube_json_is(kube_json_get(claim, "status"), "phase", "Bound") ||
        !is_less(storage_of(kube_json_get(kube_json_get(claim, "status"), "capacity")), size)) {
        return;
    }
    volume = control_get(s, "persistentvolumes", view_make("", 0),
                         kube_json_get_str(spec, "volumeName"));
    if (!view_equal(
            kube_json_get_str(kube_json_get(kube_json_get(volume, "spec"), "claimRef"), "uid"),
            kube_meta_uid(claim))) {
        return; /* the binder handles this */
    }
    if (is_directory(volume)) {
        expand(s, claim, volume, size);
    } else {
        control_event(s, claim, "Normal", "ExternalExpanding",
                      "waiting for an external controller to expand this PVC");
    }
}

static const struct control_watch expander_watches[] = {
    {"persistentvolumeclaims", control_map_self},
    {"persistentvolumes", control_map_none},
    {NULL, NULL},
};

const struct controller controller_volume_expander = {
    .name = "volume_expand",
    .watches = expander_watches,
    .sync = expander_sync,
};
