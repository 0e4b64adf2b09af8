/* Syncs one volume: its phase, and reclaiming it after its claim is deleted. */
#include "base/view.h"
#include "kube/control/controllers/storage/binder_int.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

enum { NOT_FOUND = 404, SOON_MS = 1000 };

static bool volume_is(yyjson_mut_val *volume, const char *phase)
{
    return kube_json_is(kube_json_get(volume, "status"), "phase", phase);
}

/* Writes the phase if it has changed, and returns true in that case. */
static bool volume_say(struct control_sync *s,
                       yyjson_mut_val *volume,
                       const char *phase,
                       struct kvs_view message)
{
    yyjson_mut_val *status = edit_object(&s->edit, volume, "status");

    if (kube_json_is(status, "phase", phase)) {
        return false;
    }
    edit_text(&s->edit, status, "phase", view_str(phase));
    if (message.len > 0) {
        edit_text(&s->edit, status, "message", message);
    } else {
        kube_json_remove(status, "message");
    }
    (void)control_update(s, "persistentvolumes", "status", volume);
    return true;
}

/* --- reclaiming ------------------------------------------------------------------------------- */

/* Each sync of the volume retries the reclaim. */
static void volume_fail(struct control_sync *s,
                        yyjson_mut_val *volume,
                        const char *reason,
                        struct kvs_view text)
{
    if (volume_say(s, volume, "Failed", text)) {
        control_event(s, volume, "Warning", reason, "%.*s", PRINT_VIEW(text));
    }
}

/* True if an external provisioner is responsible for deleting the volume. */
static bool volume_is_foreign(yyjson_mut_val *volume)
{
    static const char own[] = "kubernetes.io/"; /* former in-tree provisioners */
    struct kvs_view by = {NULL, 0};

    if (kube_meta_annotation(volume, VIEW_LITERAL("pv.kubernetes.io/migrated-to"), &by)) {
        return true;
    }
    return kube_meta_annotation(volume, VIEW_LITERAL(VOLUME_PROVISIONED_BY), &by) && by.len > 0 &&
           (by.len < sizeof own || memcmp(by.data, own, sizeof own - 1) != 0);
}

/* If the last request to the kubelet failed for a new reason, reports that. Otherwise tries the
 * removal. */
static void volume_remove(struct control_sync *s, yyjson_mut_val *volume)
{
    yyjson_mut_val *status = kube_json_get(volume, "status");

    if (s->refusal.len > 0 && !view_equal(kube_json_get_str(status, "message"), s->refusal)) {
        kube_json_remove(status, "phase"); /* so that Failed is written again */
        volume_fail(s, volume, "VolumeFailedDelete", s->refusal);
    } else {
        binder_remove_directory(s, volume);
    }
}

static void volume_reclaim(struct control_sync *s, yyjson_mut_val *volume)
{
    yyjson_mut_val *spec = kube_json_get(volume, "spec");
    struct kvs_view name = kube_meta_name(volume);

    if (kube_json_is(spec, "persistentVolumeReclaimPolicy", "Recycle")) {
        volume_fail(s, volume, "VolumeFailedRecycle",
                    VIEW_LITERAL("No recycler plugin found for the volume!"));
    } else if (kube_json_is(spec, "persistentVolumeReclaimPolicy", "Delete") &&
               binder_is_directory(volume)) {
        volume_remove(s, volume);
    } else if (kube_json_is(spec, "persistentVolumeReclaimPolicy", "Delete") &&
               !volume_is_foreign(volume)) {
        volume_fail(s, volume, "VolumeFailedDelete",
                    sync_print(s,
                               "error getting deleter volume plugin for volume \"%.*s\": no "
                               "deletable volume plugin matched",
                               PRINT_VIEW(name)));
    }
}

static void volume_release(struct control_sync *s, yyjson_mut_val *volume)
{
    if (volume_is(volume, "Released") || volume_is(volume, "Failed")) {
        volume_reclaim(s, volume);
    } else {
        (void)volume_say(s, volume, "Released", view_make("", 0));
    }
}

/* --- its claim -------------------------------------------------------------------------------- */

/* True if the API's response shows that the claim was deleted or replaced. */
static bool volume_claim_is_gone(struct control_sync *s, const struct volume_face *v)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_val *claim = NULL;

    if (s->answer->status != 0 || s->answer->code != 200) {
        return s->answer->status == 0 && s->answer->code == NOT_FOUND;
    }
    return kube_json_read_into(s->edit.doc, s->answer->json, &limits, &claim, NULL) == 0 &&
           !view_equal(kube_meta_uid(claim), v->claim_uid);
}

/* The claim is missing or replaced in the cache. The cache may be stale, and releasing a volume can
 * lose data, so confirm with the API server. */
static void volume_miss(struct control_sync *s, yyjson_mut_val *volume, const struct volume_face *v)
{
    if (volume_is(volume, "Released") || volume_is(volume, "Failed")) {
        volume_reclaim(s, volume);
    } else if (s->answer == NULL) {
        control_ask(
            s, (const char *)sync_print(s, "/api/v1/namespaces/%.*s/persistentvolumeclaims/%.*s",
                                        PRINT_VIEW(v->claim_namespace), PRINT_VIEW(v->claim_name))
                   .data);
    } else if (volume_claim_is_gone(s, v)) {
        volume_release(s, volume);
    } else {
        control_again(s, SOON_MS);
    }
}

/* Unbinds or releases a volume whose claim is bound to another volume. */
static void volume_part(struct control_sync *s, yyjson_mut_val *volume)
{
    yyjson_mut_val *spec = kube_json_get(volume, "spec");
    struct kvs_view value;

    if (kube_meta_annotation(volume, VIEW_LITERAL(VOLUME_PROVISIONED_BY), &value) &&
        kube_json_is(spec, "persistentVolumeReclaimPolicy", "Delete")) {
        volume_release(s, volume);
        return;
    }
    if (kube_meta_annotation(volume, VIEW_LITERAL(VOLUME_BOUND_BY_CONTROLLER), &value)) {
        kube_json_remove(spec, "claimRef");
        s->edit.failed =
            kube_meta_set_annotation(s->edit.doc, volume, VIEW_LITERAL(VOLUME_BOUND_BY_CONTROLLER),
                                     NULL) != 0 ||
            s->edit.failed;
    } else {
        kube_json_remove(kube_json_get(spec, "claimRef"), "uid");
    }
    (void)control_update(s, "persistentvolumes", NULL, volume);
}

static void
volume_say_mismatch(struct control_sync *s, yyjson_mut_val *volume, const struct kube_item *claim)
{
    control_event(s, volume, "Warning", "VolumeMismatch",
                  "Cannot bind PersistentVolume to requested PersistentVolumeClaim \"%.*s\" due to "
                  "incompatible volumeMode.",
                  PRINT_VIEW(claim->name));
    control_event(s, control_read(s, claim), "Warning", "VolumeMismatch",
                  "Cannot bind PersistentVolume \"%.*s\" to requested PersistentVolumeClaim due to "
                  "incompatible volumeMode.",
                  PRINT_VIEW(kube_meta_name(volume)));
}

static void volume_follow(struct control_sync *s,
                          yyjson_mut_val *volume,
                          const struct volume_face *v,
                          const struct kube_item *item)
{
    struct claim_face *claim = binder_read_claim(item);

    if (claim == NULL) {
        s->edit.failed = true;
    } else if (view_equal(claim->volume, v->name)) {
        (void)volume_say(s, volume, "Bound", view_make("", 0));
    } else if (claim->volume.len > 0) {
        volume_part(s, volume);
    } else {
        if (claim->is_block != v->is_block) {
            volume_say_mismatch(s, volume, item);
        } else {
            control_queue(s, item->key); /* the claim's sync completes the binding */
        }
        /* The claim does not name this volume, so its deletion would not bring the key back. */
        control_again(s, BINDER_PERIOD_MS);
    }
    claim_face_free(claim);
}

void binder_volume_sync(struct control_sync *s, struct kvs_view name)
{
    const struct kube_item *item =
        control_item(s->control, "persistentvolumes", view_make("", 0), name);
    yyjson_mut_val *volume = control_read(s, item);
    const struct volume_face *v = volume == NULL ? NULL : binder_face(s->state, item);
    const struct kube_item *claim;

    if (v == NULL) {
        s->edit.failed = s->edit.failed || volume != NULL;
        return;
    }
    if (binder_is_directory(volume) && binder_keep_directory(s, volume)) {
        return;
    }
    if (!v->has_claim || v->claim_uid.len == 0) {
        (void)volume_say(s, volume, "Available", view_make("", 0));
        return;
    }
    claim = control_item(s->control, "persistentvolumeclaims", v->claim_namespace, v->claim_name);
    if (claim == NULL || !view_equal(claim->uid, v->claim_uid)) {
        volume_miss(s, volume, v);
    } else {
        volume_follow(s, volume, v, claim);
    }
}
