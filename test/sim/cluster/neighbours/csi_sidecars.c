/* The external provisioner, attacher and resizer of the CSI driver. */
#include "neighbours.h"
#include "node/machine.h"
#include "objects.h"
#include "user.h"

#define SELECTED_NODE "/metadata/annotations/volume.kubernetes.io~1selected-node"
#define PROVISIONER   "/metadata/annotations/volume.kubernetes.io~1storage-provisioner"

static bool is_due;

static void sidecars_look(void *ctx);

static void sidecars_look_soon(void)
{
    if (!is_due) {
        is_due = true;
        sim_after(NULL, rng_between(sim_rng(), 50, 1500), sidecars_look, NULL);
    }
}

/* Changes the object only if it is still as it was seen. */
static void patch(const struct object *o, const char *sub, const char *metadata, const char *rest)
{
    user_send(
        "PATCH", user_path(kube_resource_of(o->id), o->namespace, sim_text("%s%s", o->name, sub)),
        sim_text("{metadata: {resourceVersion: '%d', %s}, %s}", (int)o->revision, metadata, rest));
    sidecars_look_soon();
}

static void provision(const struct object *claim)
{
    const char *class = object_text(claim, "/spec/storageClassName");
    const char *name = sim_text("pvc-%.8s", claim->uid);

    if (claim->is_deleting || !object_is(claim, PROVISIONER, SIM_CSI_DRIVER) ||
        objects_find(KUBE_RES_PERSISTENT_VOLUME, "", name) != NULL ||
        (object_is(claim, SELECTED_NODE, "") &&
         !object_is(objects_find(KUBE_RES_STORAGE_CLASS, "", class), "/volumeBindingMode",
                    "Immediate"))) {
        return;
    }
    user_send("POST", "/api/v1/persistentvolumes",
              sim_text("{metadata: {name: %s, annotations: {pv.kubernetes.io/provisioned-by: %s}}, "
                       "spec: {storageClassName: %s, capacity: {storage: %s}, accessModes: [%s], "
                       "persistentVolumeReclaimPolicy: Delete, csi: {driver: %s, volumeHandle: %s},"
                       " claimRef: {namespace: %s, name: %s, uid: %s}}}",
                       name, SIM_CSI_DRIVER, class,
                       object_text(claim, "/spec/resources/requests/storage"),
                       object_text(claim, "/spec/accessModes/0"), SIM_CSI_DRIVER, name,
                       claim->namespace, claim->name, claim->uid));
    sidecars_look_soon();
}

static void resize(const struct object *claim)
{
    const char *size = object_text(claim, "/spec/resources/requests/storage");
    const struct object *volume =
        objects_find(KUBE_RES_PERSISTENT_VOLUME, "", object_text(claim, "/spec/volumeName"));

    if (!object_is(claim, PROVISIONER, SIM_CSI_DRIVER) || volume == NULL ||
        object_is(claim, "/status/capacity/storage", size)) {
        return;
    }
    if (!object_is(volume, "/spec/capacity/storage", size)) {
        patch(volume, "", "", sim_text("spec: {capacity: {storage: %s}}", size));
    } else if (!object_is(claim, "/status/allocatedResources/storage", size)) {
        patch(claim, "/status", "",
              sim_text("status: {allocatedResources: {storage: %s}, allocatedResourceStatuses: "
                       "{storage: NodeResizePending}, conditions: [{type: FileSystemResizePending, "
                       "status: 'True'}]}",
                       size));
    }
}

static void attach(const struct object *attachment)
{
    if (attachment->is_deleting) {
        patch(attachment, "", "finalizers: null", "");
    } else if (object_get(attachment, "/metadata/finalizers") == NULL) {
        patch(attachment, "", "finalizers: [external-attacher/sim-csi]", "");
    } else if (!object_int(attachment, "/status/attached")) {
        patch(attachment, "/status", "", "status: {attached: true}");
    }
}

static void reclaim(const struct object *volume)
{
    if (volume->is_deleting || !object_is(volume, "/status/phase", "Released") ||
        !object_is(volume, "/spec/persistentVolumeReclaimPolicy", "Delete") ||
        !object_is(volume, "/spec/csi/driver", SIM_CSI_DRIVER)) {
        return;
    }
    EACH_OBJECT(attachment, KUBE_RES_VOLUME_ATTACHMENT) {
        if (object_is(attachment, "/spec/source/persistentVolumeName", volume->name)) {
            return;
        }
    }
    user_send("DELETE", user_path(kube_resource_of(volume->id), "", volume->name), "{}");
    sidecars_look_soon();
}

static void sidecars_look(void *ctx)
{
    (void)ctx;
    is_due = false;
    EACH_OBJECT(claim, KUBE_RES_PERSISTENT_VOLUME_CLAIM) {
        if (object_is(claim, "/spec/volumeName", "")) {
            provision(claim);
        } else if (object_is(claim, "/status/phase", "Bound")) {
            resize(claim);
        }
    }
    EACH_OBJECT(attachment, KUBE_RES_VOLUME_ATTACHMENT) {
        attach(attachment);
    }
    EACH_OBJECT(volume, KUBE_RES_PERSISTENT_VOLUME) {
        reclaim(volume);
    }
}

static void sidecars_see(const struct object *old, const struct object *now)
{
    enum kube_resource_id id = (now != NULL ? now : old)->id;

    if (id == KUBE_RES_PERSISTENT_VOLUME_CLAIM && object_has(now, "FileSystemResizePending") &&
        !object_has(old, "FileSystemResizePending")) {
        sim_volume_needs_expansion(object_text(now, "/spec/volumeName"));
    }
    if (id == KUBE_RES_PERSISTENT_VOLUME_CLAIM || id == KUBE_RES_PERSISTENT_VOLUME ||
        id == KUBE_RES_VOLUME_ATTACHMENT) {
        sidecars_look_soon();
    }
}

void csi_sidecars_start(void)
{
    objects_on_change(sidecars_see);
}
