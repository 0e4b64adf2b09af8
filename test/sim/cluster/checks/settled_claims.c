/* The final state of claims for volumes and for devices. */
#include "checks.h"

bool pod_uses_claim(const struct object *pod, const struct object *claim)
{
    EACH_ITEM(volume, object_get(pod, "/spec/volumes")) {
        if (same(json_text(volume, "/persistentVolumeClaim/claimName"), claim->name) ||
            (yyjson_obj_get(volume, "ephemeral") != NULL && same(claim->owner, pod->uid))) {
            return same(pod->namespace, claim->namespace);
        }
    }
    return false;
}

/* `node` NULL: by a running pod on any node. */
static bool claim_is_used(const struct object *claim, const char *node)
{
    EACH_OBJECT(pod, KUBE_RES_POD) {
        if (claim != NULL && pod_uses_claim(pod, claim) && !object_pod_is_finished(pod) &&
            (node != NULL ? object_is(pod, "/spec/nodeName", node) : pod_is_running(pod))) {
            return true;
        }
    }
    return false;
}

static void check_claim(const struct object *claim)
{
    const struct object *volume =
        objects_find(KUBE_RES_PERSISTENT_VOLUME, "", object_text(claim, "/spec/volumeName"));

    if (object_is(claim, "/status/phase", "Bound") !=
        object_is(volume, "/spec/claimRef/uid", claim->uid)) {
        unsettled("binding", claim->name, "the claim and its volume disagree");
    }
    if (object_has(claim, "FileSystemResizePending") && claim_is_used(claim, NULL)) {
        unsettled("expansion", claim->name, "its file system has not grown");
    }
}

static void check_volume(const struct object *volume)
{
    const char *uid = object_text(volume, "/spec/claimRef/uid");
    const struct object *claim = objects_by_uid(uid);
    const char *phase = uid[0] == '\0' ? "Available" : claim == NULL ? "Released" : "Bound";

    if (!object_is(volume, "/status/phase", phase) &&
        !(claim == NULL && object_is(volume, "/status/phase", "Failed"))) {
        unsettled("binding", volume->name, "the volume is not %s", phase);
    }
    if (claim != NULL && !object_is(claim, "/spec/volumeName", volume->name)) {
        unsettled("binding", volume->name, "the claim of the volume has another one");
    }
}

static void check_attachment(const struct object *attachment)
{
    const char *name = object_text(attachment, "/spec/source/persistentVolumeName");
    const struct object *volume = objects_find(KUBE_RES_PERSISTENT_VOLUME, "", name);
    const char *node = object_text(attachment, "/spec/nodeName");

    if (!claim_is_used(objects_by_uid(object_text(volume, "/spec/claimRef/uid")), node)) {
        unsettled("attachment", name, "it is attached to %s, where no pod uses it", node);
    }
}

static void check_node_volumes(const struct object *node)
{
    size_t n = 0;

    EACH_OBJECT(attachment, KUBE_RES_VOLUME_ATTACHMENT) {
        n += object_is(attachment, "/spec/nodeName", node->name);
    }
    if (yyjson_arr_size(object_get(node, "/status/volumesAttached")) != n ||
        yyjson_arr_size(object_get(node, "/status/volumesInUse")) != n) {
        unsettled("node-volumes", node->name, "its status does not list its %zu volumes", n);
    }
}

static void check_resource_claim(const struct object *claim)
{
    EACH_ITEM(user, object_get(claim, "/status/reservedFor")) {
        if (objects_by_uid(json_text(user, "/uid")) == NULL) {
            unsettled("devices", claim->name, "it is reserved for a pod that is gone");
        }
    }
    if (object_get(claim, "/status/allocation") != NULL &&
        object_get(claim, "/status/reservedFor/0") == NULL) {
        unsettled("devices", claim->name, "it keeps devices that no pod uses");
    }
}

void settled_claims(void)
{
    EACH_OBJECT(claim, KUBE_RES_PERSISTENT_VOLUME_CLAIM) {
        check_claim(claim);
    }
    EACH_OBJECT(volume, KUBE_RES_PERSISTENT_VOLUME) {
        check_volume(volume);
    }
    EACH_OBJECT(attachment, KUBE_RES_VOLUME_ATTACHMENT) {
        check_attachment(attachment);
    }
    EACH_OBJECT(node, KUBE_RES_NODE) {
        check_node_volumes(node);
    }
    EACH_OBJECT(claim, KUBE_RES_RESOURCE_CLAIM) {
        check_resource_claim(claim);
    }
}
