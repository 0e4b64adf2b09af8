/* Generic ephemeral volumes: creates a claim for each, owned by the pod. */
#include "base/view.h"
#include "kube/control/controllers/claim.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/storage/pod_claims.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

static const struct owner_kind pod_kind = {"v1", "Pod", "pods", false};

/* Creates the claim from the volume's template. */
static void claim_create(struct control_sync *s,
                         yyjson_mut_val *pod,
                         struct kvs_view volume,
                         struct kvs_view name,
                         yyjson_mut_val *template)
{
    yyjson_mut_val *claim = edit_new(&s->edit);
    yyjson_mut_val *metadata = edit_object(&s->edit, claim, "metadata");
    yyjson_mut_val *from = kube_json_get(template, "metadata");
    struct control_effect *e;

    edit_text(&s->edit, metadata, "name", name);
    edit_copy(&s->edit, metadata, "labels", kube_json_get(from, "labels"));
    edit_copy(&s->edit, metadata, "annotations", kube_json_get(from, "annotations"));
    edit_append(&s->edit, metadata, "ownerReferences", owner_reference(s, &pod_kind, pod));
    edit_copy(&s->edit, claim, "spec", kube_json_get(template, "spec"));
    e = control_create(s, "persistentvolumeclaims", kube_meta_namespace(pod), claim);
    control_event_failed(s, e, pod, "FailedBinding",
                         (const char *)sync_print(s, "ephemeral volume %.*s: create PVC %.*s: %%M",
                                                  PRINT_VIEW(volume), PRINT_VIEW(name))
                             .data);
}

static void volume_settle(struct control_sync *s, yyjson_mut_val *pod, yyjson_mut_val *volume)
{
    struct kvs_view namespace = kube_meta_namespace(pod);
    struct kvs_view title = kube_json_get_str(volume, "name");
    struct kvs_view name =
        sync_print(s, "%.*s-%.*s", PRINT_VIEW(kube_meta_name(pod)), PRINT_VIEW(title));
    const struct kube_item *claim =
        control_item(s->control, "persistentvolumeclaims", namespace, name);

    if (claim == NULL) {
        claim_create(s, pod, title, name,
                     kube_json_get(kube_json_get(volume, "ephemeral"), "volumeClaimTemplate"));
    } else if (!view_equal(claim->owner.uid, kube_meta_uid(pod))) {
        control_event(s, pod, "Warning", "FailedBinding",
                      "ephemeral volume %.*s: PVC %.*s/%.*s was not created for pod %.*s/%.*s (pod "
                      "is not owner)",
                      PRINT_VIEW(title), PRINT_VIEW(namespace), PRINT_VIEW(name),
                      PRINT_VIEW(namespace), PRINT_VIEW(kube_meta_name(pod)));
    }
}

static void ephemeral_sync(struct control_sync *s, struct kvs_view key)
{
    struct kvs_view namespace;
    struct kvs_view name;
    const struct kube_item *item;
    yyjson_mut_val *pod;
    yyjson_mut_arr_iter it;
    yyjson_mut_val *volume;

    control_split_key(key, &namespace, &name);
    item = control_item(s->control, "pods", namespace, name);
    if (item == NULL || item->is_deleting) {
        return;
    }
    pod = control_read(s, item);
    it = yyjson_mut_arr_iter_with(kube_json_get(kube_json_get(pod, "spec"), "volumes"));
    while ((volume = yyjson_mut_arr_iter_next(&it)) != NULL && !s->edit.failed) {
        if (kube_json_is_set(kube_json_get(volume, "ephemeral"))) {
            volume_settle(s, pod, volume);
        }
    }
}

/* A pod's volumes never change. */
static void
ephemeral_map_pod(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    if (old == NULL && pod_may_have_claims(now)) {
        control_map_key(m, now->key);
    }
}

static void
ephemeral_map_claim(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    if (now == NULL) {
        control_map_owner(m, "Pod", old, NULL);
    }
}

static const struct control_watch ephemeral_watches[] = {
    {"pods", ephemeral_map_pod},
    {"persistentvolumeclaims", ephemeral_map_claim},
    {NULL, NULL},
};

const struct controller controller_ephemeral_volume = {
    .name = "ephemeral_volume",
    .watches = ephemeral_watches,
    .sync = ephemeral_sync,
    .may_overlap = true,
};
