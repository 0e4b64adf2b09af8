#include "kube/node/kubelet/pod/claim.h"

#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/must.h"
#include "base/view.h"
#include "kube/object/json/lists.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/pod/needs.h"
#include "kube/object/volume/disk.h"
#include "kube/object/volume/volume.h"

/* Appends a message that includes an object's name. */
static int refuse_name(struct buf *why, const char *before, struct kvs_view name, const char *after)
{
    buf_append_str(why, before);
    buf_append_view(why, name);
    buf_append_str(why, after);
    return KVS_E_UNAVAILABLE;
}

struct kvs_view kubelet_claim_name(yyjson_mut_val *pod, yyjson_mut_val *volume, struct arena *arena)
{
    yyjson_mut_val *source = kube_json_get(volume, "persistentVolumeClaim");
    struct kvs_view owner = kube_meta_name(pod);
    struct kvs_view name = kube_json_get_str(volume, "name");

    if (source != NULL || !kube_json_is_set(kube_json_get(volume, "ephemeral"))) {
        return kube_json_get_str(source, "claimName");
    }
    return arena_printf(arena, "%.*s-%.*s", PRINT_VIEW(owner), PRINT_VIEW(name));
}

/* --- claims ----------------------------------------------------------------------------------- */

static bool is_controlled_by(yyjson_mut_val *claim, yyjson_mut_val *pod)
{
    JSON_EACH(owner, kube_json_get(kube_meta_get(claim), "ownerReferences")) {
        if (kube_json_get_bool(owner, "controller") &&
            view_equal(kube_json_get_str(owner, "uid"), kube_meta_uid(pod))) {
            return true;
        }
    }
    return false;
}

/* True if the claim still has the finalizer that protects it while pods use it. */
static bool is_protected(yyjson_mut_val *claim)
{
    return kube_json_list_has(kube_json_get(kube_meta_get(claim), "finalizers"),
                              view_str("kubernetes.io/pvc-protection"));
}

int kubelet_claim_volume(yyjson_mut_val *pod,
                         yyjson_mut_val *volume,
                         yyjson_mut_val *claim,
                         struct kvs_view *ret_name,
                         struct buf *why)
{
    struct kvs_view name = kube_json_get_str(kube_json_get(claim, "spec"), "volumeName");

    if (claim == NULL) {
        buf_append_str(why, "failed to fetch PVC from API server: persistentvolumeclaim not found");
    } else if (kube_json_is_set(kube_json_get(volume, "ephemeral")) &&
               !is_controlled_by(claim, pod)) {
        buf_append_str(why, "PVC was not created for the pod (the pod is not its owner)");
    } else if (kube_meta_is_deleting(claim) && !is_protected(claim)) {
        buf_append_str(why, "PVC is being deleted");
    } else if (!kube_json_is(kube_json_get(claim, "status"), "phase", "Bound")) {
        buf_append_str(why, "PVC is not bound");
    } else if (name.len == 0) {
        buf_append_str(why, "PVC has empty pvc.Spec.VolumeName");
    } else {
        *ret_name = name;
        return 0;
    }
    return KVS_E_UNAVAILABLE;
}

/* --- volumes ---------------------------------------------------------------------------------- */

/* Checks the volume's node affinity. */
static int
is_on_node(yyjson_mut_val *bound, yyjson_mut_val *node, struct arena *arena, bool *ret_is)
{
    yyjson_mut_val *affinity = kube_json_get(kube_json_get(bound, "spec"), "nodeAffinity");
    yyjson_mut_val *required = kube_json_get(affinity, "required");
    struct kube_node_view face = {.name = kube_meta_name(node)};
    struct kube_needs *needs;
    struct kube_label *labels;
    int err;

    *ret_is = true;
    if (!kube_json_is_set(required)) {
        return 0;
    }
    must(kube_labels_read(kube_json_get(kube_meta_get(node), "labels"), arena, &labels,
                          &face.n_labels));
    err = kube_needs_make(NULL, required, NULL, NULL, &needs);
    if (err == 0) {
        face.labels = labels;
        *ret_is = kube_needs_match(needs, &face);
        kube_needs_unref(needs);
    }
    return err;
}

static int check_bound(yyjson_mut_val *claim, yyjson_mut_val *bound, struct buf *why)
{
    struct kvs_view wanted = kube_json_get_str(kube_json_get(claim, "spec"), "volumeName");
    yyjson_mut_val *owner = kube_json_get(kube_json_get(bound, "spec"), "claimRef");

    if (bound == NULL) {
        return refuse_name(why, "failed to fetch PV ", wanted,
                           " from API server: persistentvolume not found");
    }
    if (!kube_json_is_set(owner)) {
        return refuse_name(why, "found PV object ", wanted,
                           " but it has a nil pv.Spec.ClaimRef indicating it is not yet bound to "
                           "the claim");
    }
    if (!view_equal(kube_json_get_str(owner, "uid"), kube_meta_uid(claim))) {
        return refuse_name(why, "found PV object ", wanted, " but it is bound to another claim");
    }
    return 0;
}

/* Checks both the annotation and the path. Otherwise a user who can write volumes could have any
 * directory created by forging the annotation. */
static bool is_directory(yyjson_mut_val *bound, struct kvs_view path)
{
    static const char place[] = VOLUME_DIRECTORIES "/";
    struct kvs_view name = kube_meta_name(bound);
    struct kvs_view by = {NULL, 0};

    return kube_meta_annotation(bound, VIEW_LITERAL(VOLUME_PROVISIONED_BY), &by) &&
           view_equal_str(by, VOLUME_DIRECTORY_PROVISIONER) &&
           path.len == sizeof place - 1 + name.len &&
           memcmp(path.data, place, sizeof place - 1) == 0 &&
           memcmp((const char *)path.data + sizeof place - 1, name.data, name.len) == 0;
}

int kubelet_claim_path(yyjson_mut_val *claim,
                       yyjson_mut_val *bound,
                       yyjson_mut_val *node,
                       struct arena *arena,
                       struct kubelet_claimed *ret,
                       struct buf *why)
{
    yyjson_mut_val *spec = kube_json_get(bound, "spec");
    yyjson_mut_val *host = kube_json_get(spec, "hostPath");
    yyjson_mut_val *local = kube_json_get(spec, "local");
    yyjson_mut_val *nfs = kube_json_get(spec, "nfs");
    yyjson_mut_val *options = kube_json_get(spec, "mountOptions");
    struct kvs_view group = kube_json_get_str(kube_meta_annotations(bound), KUBELET_VOLUME_GROUP);
    bool is_block = kube_json_is(spec, "volumeMode", "Block");
    bool is_flex = kube_json_is_set(kube_json_get(spec, "flexVolume"));
    bool is_here = true;
    int err = check_bound(claim, bound, why);

    if (err == 0) {
        err = is_on_node(bound, node, arena, &is_here);
    }
    if (err != 0) {
        return err;
    }
    if (!is_here) {
        return refuse_name(why, "MountVolume.NodeAffinity check failed for volume \"",
                           kube_meta_name(bound), "\" : no matching NodeSelectorTerms");
    }
    if (kube_json_is_set(kube_json_get(spec, "csi"))) {
        *ret = (struct kubelet_claimed){.volume = kube_meta_name(bound),
                                        .spec = spec,
                                        .csi = bound,
                                        .is_block = is_block,
                                        .group = group};
        return 0;
    }
    if ((host != NULL || is_flex || kube_json_is_set(nfs)) && is_block) {
        return refuse_name(
            why, "volume ", kube_meta_name(bound),
            " has volumeMode Block, which only csi, fc, iscsi and local volumes can have");
    }
    if ((host != NULL || is_flex) && yyjson_mut_arr_size(options) > 0) {
        return refuse_name(why, "MountVolume.MountOptionSupport check failed for volume \"",
                           kube_meta_name(bound),
                           "\" : mount options are not supported for this volume type");
    }
    if (kube_json_is_set(nfs) || is_flex || volume_is_disk(spec)) {
        *ret = (struct kubelet_claimed){
            .volume = kube_meta_name(bound),
            .spec = spec,
            .nfs = nfs,
            .external = kube_json_is_set(nfs) ? NULL : spec,
            .is_block = is_block,
            .option_text = kube_json_get_str(kube_meta_annotations(bound),
                                             "volume.beta.kubernetes.io/mount-options"),
            .mount_options = options,
            .group = group};
        return 0;
    }
    if (host == NULL && local == NULL) {
        return refuse_name(why, "volume ", kube_meta_name(bound),
                           " has a type that this kubelet does not support");
    }
    *ret = (struct kubelet_claimed){.volume = kube_meta_name(bound),
                                    .spec = spec,
                                    .mount_options = options,
                                    .fs_type = kube_json_get_str(local, "fsType"),
                                    .group = group,
                                    .host_path = host,
                                    .is_block = is_block,
                                    .path = kube_json_get_str(host != NULL ? host : local, "path")};
    if (is_directory(bound, ret->path)) {
        ret->host_path = NULL;
        ret->is_made = true;
    }
    return 0;
}

/* --- use by containers ------------------------------------------------------------------------ */

static bool is_listed(yyjson_mut_val *container, const char *list, struct kvs_view name)
{
    return kube_json_list_find(kube_json_get(container, list), "name", name) != NULL;
}

int kubelet_claim_use(yyjson_mut_val *pod,
                      yyjson_mut_val *volume,
                      const struct kubelet_claimed *found,
                      struct buf *why)
{
    static const char *const kinds[] = {"initContainers", "containers"};
    const char *wrong = found->is_block ? "volumeMounts" : "volumeDevices";
    struct kvs_view name = kube_json_get_str(volume, "name");

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        JSON_EACH(container, kube_json_get(kube_json_get(pod, "spec"), kinds[i])) {
            if (is_listed(container, wrong, name)) {
                buf_printf(why, "volume %.*s has volumeMode %s, but is specified in %s",
                           (int)name.len, (const char *)name.data,
                           found->is_block ? "Block" : "Filesystem", wrong);
                return KVS_E_UNAVAILABLE;
            }
        }
    }
    return 0;
}
