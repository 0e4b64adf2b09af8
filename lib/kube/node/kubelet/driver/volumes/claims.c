#include "kube/node/kubelet/driver/volumes/claims.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/node/kubelet/driver/volumes/directories.h"
#include "kube/node/kubelet/pod/claim.h"
#include "kube/node/kubelet/pod/nul.h"
#include "kube/api/relay/params.h"
#include "kube/node/kubelet/driver/external/external.h"
#include "kube/node/kubelet/driver/volumes/nfs.h"
#include "kube/node/kubelet/driver/volumes/local_device.h"
#include "kube/object/json/lists.h"

bool claims_is(yyjson_mut_val *volume)
{
    return kube_json_is_set(kube_json_get(volume, "persistentVolumeClaim")) ||
           kube_json_is_set(kube_json_get(volume, "ephemeral"));
}

void claims_source(const struct pod *p, struct kvs_view name, char path[PATH_BYTES])
{
    char link[PATH_BYTES];
    ssize_t len;

    folder_path(p, link, "/claims/%.*s", (int)name.len, (const char *)name.data);
    len = readlink(link, path, PATH_BYTES - 1);
    path[len > 0 ? len : 0] = '\0';
}

/* --- the supplemental group ------------------------------------------------------------------- */

static bool parse_group(struct kvs_view text, int64_t *ret_group)
{
    if (text.len > 0 && *(const char *)text.data == '+') {
        text = view_make((const char *)text.data + 1, text.len - 1);
    }
    return relay_params_number(text, ret_group) && *ret_group >= 0 && *ret_group < UINT32_MAX;
}

bool claims_group(const struct pod *p, struct kvs_view name, int64_t *ret_group)
{
    char path[PATH_BYTES];
    BUF(text);

    folder_path(p, path, "/claims/%.*s.gid", (int)name.len, (const char *)name.data);
    return folder_read(path, PATH_BYTES, &text) && parse_group(buf_view(&text), ret_group);
}

static int keep_group(struct pod *p,
                      yyjson_mut_val *volume,
                      const struct kubelet_claimed *found,
                      struct kvs_error *error)
{
    char path[PATH_BYTES];
    char text[400];
    int64_t group;

    folder_path(p, path, "/claims/%s.gid", cri_text(kube_json_get_str(volume, "name").data));
    if (parse_group(found->group, &group)) {
        return folder_write(path, 0640, found->group, error);
    }
    if (found->group.len > 0) {
        (void)snprintf(text, sizeof text,
                       KUBELET_VOLUME_GROUP
                       " of volume \"%.253s\" is ignored: it is not a group ID",
                       (const char *)found->volume.data);
        pod_event(p, KUBELET_WHOLE_POD, true, "InvalidVolumeGroup", text);
    }
    (void)unlink(path);
    return 0;
}

/* --- locating a volume ------------------------------------------------------------------------ */

static int
claims_link(struct pod *p, yyjson_mut_val *volume, struct kvs_view to, struct kvs_error *error)
{
    struct kvs_view name = kube_json_get_str(volume, "name");
    char path[PATH_BYTES];
    char target[PATH_BYTES];
    int err;

    folder_path(p, path, "/claims");
    err = folder_make(path, 0750, error);
    if (err != 0) {
        return err;
    }
    folder_path(p, path, "/claims/%.*s", (int)name.len, (const char *)name.data);
    if (!path_format(target, sizeof target, "%.*s", (int)to.len, (const char *)to.data)) {
        return folder_fail(error, target);
    }
    (void)unlink(path);
    return symlink(target, path) != 0 ? folder_fail(error, path) : 0;
}

/* Checks that a local volume exists and has the declared type. */
static int check_local(const struct kubelet_claimed *found, struct kvs_error *error)
{
    struct stat st;
    char path[PATH_BYTES];

    if (folder_check_path(found->path, error) != 0) {
        return KVS_E_INVALID;
    }
    if (!path_format(path, sizeof path, "%.*s", (int)found->path.len,
                     (const char *)found->path.data)) {
        return folder_fail(error, path);
    }
    if (found->is_made) {
        return directories_make(path, error);
    }
    if (stat(path, &st) != 0) {
        return error_set(error, KVS_E_UNAVAILABLE,
                         "MountVolume.NewMounter initialization failed for volume \"%.60s\" : path "
                         "\"%.100s\" does not exist",
                         (const char *)found->volume.data, path);
    }
    if (found->is_block && !S_ISBLK(st.st_mode)) {
        return error_set(error, KVS_E_UNAVAILABLE,
                         "MapVolume.SetUpDevice failed for volume \"%.60s\" : \"%.100s\" is "
                         "not a block device",
                         (const char *)found->volume.data, path);
    }
    if (!found->is_block && !S_ISDIR(st.st_mode) && !S_ISBLK(st.st_mode)) {
        return error_set(
            error, KVS_E_UNAVAILABLE,
            "MountVolume.SetUp failed for volume \"%.60s\" : \"%.80s\" is not a directory "
            "or a block device",
            (const char *)found->volume.data, path);
    }
    return 0;
}

static int check_host(const struct kubelet_claimed *found, struct kvs_error *error)
{
    struct kvs_error why = {0};
    int err = volumes_check_host(found->host_path, &why);

    if (err != 0) {
        error_set(error, err, "MountVolume.SetUp failed for volume \"%.60s\" : %.150s",
                  (const char *)found->volume.data, why.msg);
    }
    return err;
}

static bool is_for_one_pod(yyjson_mut_val *bound)
{
    return kube_json_list_has(kube_json_get(kube_json_get(bound, "spec"), "accessModes"),
                              view_str("ReadWriteOncePod"));
}

int claims_find(struct pod *p,
                yyjson_mut_val *volume,
                struct arena *arena,
                struct kubelet_claimed *ret,
                struct buf *why)
{
    yyjson_mut_val *node = yyjson_mut_doc_get_root(p->kubelet->node.object);
    yyjson_mut_val *claim = NULL;
    yyjson_mut_val *bound = NULL;
    struct kvs_error nul;
    int err;
    struct kvs_view name = kubelet_claim_name(pod_object(p), volume, arena);

    err = references_object(p, REFERENCE_CLAIM, name, &claim, why);
    if (err == 0) {
        err = kubelet_claim_volume(pod_object(p), volume, claim, &name, why);
    }
    if (err == 0) {
        err = references_object(p, REFERENCE_VOLUME, name, &bound, why);
    }
    if (err == 0 &&
        kubelet_refuse_nul(kube_json_get(bound, "spec"), "its volume's spec", &nul) != 0) {
        buf_append_str(why, nul.msg);
        err = KVS_E_INVALID;
    }
    if (err == 0) {
        err = kubelet_claim_path(claim, bound, node, arena, ret, why);
        ret->is_exclusive = is_for_one_pod(bound);
    }
    return err != 0 ? err : kubelet_claim_use(pod_object(p), volume, ret, why);
}

/* As in Kubernetes, errors in resolving a claim are worded differently from mount errors. */
static void claims_say(const struct pod *p,
                       yyjson_mut_val *volume,
                       const struct buf *why,
                       struct kvs_error *error)
{
    const char *name = cri_text(kube_json_get_str(volume, "name").data);
    const char *claim = cri_text(
        kube_json_get_str(kube_json_get(volume, "persistentVolumeClaim"), "claimName").data);
    int len = (int)(why->len < 100 ? why->len : 100);

    if (why->len > 0 && memcmp(why->data, "MountVolume", strlen("MountVolume")) == 0) {
        error_set(error, KVS_E_UNAVAILABLE, "%.*s", (int)why->len, (const char *)why->data);
        return;
    }
    error_set(error, KVS_E_UNAVAILABLE,
              "Unable to attach or mount volumes: unmounted volumes=[%.40s], failed to process "
              "volumes=[%.40s]: error processing PVC %.30s/%.40s: %.*s",
              name, name, p->worker->namespace, claim[0] != '\0' ? claim : name, len,
              why->len > 0 ? (const char *)why->data : "");
}

bool claims_known(struct pod *p, yyjson_mut_val *volume, struct kubelet_claimed *ret)
{
    ARENA(arena);
    BUF(why);

    return claims_is(volume) && claims_find(p, volume, &arena, ret, &why) == 0;
}

yyjson_mut_val *claims_bound(struct pod *p, yyjson_mut_val *volume)
{
    struct kubelet_claimed found;

    return claims_known(p, volume, &found) ? found.csi : NULL;
}

/* Links to the path at which the CSI driver will mount the volume (csi_mount.c). */
static int link_driven(struct pod *p,
                       yyjson_mut_val *volume,
                       const struct kubelet_claimed *found,
                       struct kvs_error *error)
{
    char folder[PATH_BYTES];
    char path[PATH_BYTES + 16];

    csi_pod_folder(p->kubelet, p->worker->uid, found->volume, folder);
    if (!path_format(path, sizeof path, "%s/mount", folder)) {
        return folder_fail(error, path);
    }
    return claims_link(p, volume, view_str(path), error);
}

static int link_local(struct pod *p,
                      yyjson_mut_val *volume,
                      const struct kubelet_claimed *found,
                      struct kvs_error *error)
{
    /* A read-only mount also stops the kubelet from creating a missing subPath there. */
    bool readonly = found->host_path == NULL && !found->is_made &&
                    kube_json_get_bool(kube_json_get(volume, "persistentVolumeClaim"), "readOnly");
    char path[PATH_BYTES];
    struct stat st;
    int err;

    if (found->host_path == NULL && !found->is_made && !found->is_block &&
        stat(found->path.data, &st) == 0 && S_ISBLK(st.st_mode)) {
        folder_path(p, path, LOCAL_DEVICES "/%.*s", PRINT_VIEW(found->volume));
        return claims_link(p, volume, view_str(path), error);
    }
    if (found->is_block || (!readonly && yyjson_mut_arr_size(found->mount_options) == 0)) {
        return claims_link(p, volume, found->path, error);
    }
    err = claims_mount_local(p, found, readonly, path, error);
    return err != 0 ? err : claims_link(p, volume, view_str(path), error);
}

/* A pod holds a claim from when it is linked until the volumes are released, even if the pod's
 * object is gone. */
static bool holds(const struct pod *p, struct kvs_view claim, struct arena *arena)
{
    yyjson_mut_arr_iter it =
        yyjson_mut_arr_iter_with(kube_json_get(kube_json_get(pod_object(p), "spec"), "volumes"));
    yyjson_mut_val *volume;

    while (p->stage < POD_RELEASED && (volume = yyjson_mut_arr_iter_next(&it)) != NULL) {
        char path[PATH_BYTES] = "";

        if (claims_is(volume) &&
            view_equal(kubelet_claim_name(pod_object(p), volume, arena), claim)) {
            claims_source(p, kube_json_get_str(volume, "name"), path);
        }
        if (path[0] != '\0') {
            return true;
        }
    }
    return false;
}

/* The scheduler does not check pods that set nodeName, and does not see pods that were deleted by
 * force. */
static bool is_taken(const struct pod *p, yyjson_mut_val *volume, struct arena *arena)
{
    struct kvs_view claim = kubelet_claim_name(pod_object(p), volume, arena);

    if (holds(p, claim, arena)) {
        return false;
    }
    LIST_FOREACH(it, &p->kubelet->pods)
    {
        const struct pod *other = list_entry(it, struct pod, node);

        if (strcmp(other->worker->namespace, p->worker->namespace) == 0 &&
            holds(other, claim, arena)) {
            return true;
        }
    }
    return false;
}

int claims_prepare(struct pod *p, yyjson_mut_val *volume, struct kvs_error *error)
{
    struct kubelet_claimed found;
    ARENA(arena);
    BUF(why);
    int err;

    err = claims_find(p, volume, &arena, &found, &why);
    if (err != 0) {
        claims_say(p, volume, &why, error);
    } else if (found.is_exclusive && is_taken(p, volume, &arena)) {
        err = error_set(error, KVS_E_UNAVAILABLE,
                        "MountVolume.SetUp failed for volume \"%.60s\" : volume uses the "
                        "ReadWriteOncePod access mode and is already in use by another pod",
                        (const char *)found.volume.data);
    } else if (found.csi != NULL) {
        err = link_driven(p, volume, &found, error);
    } else if (found.external != NULL) {
        char path[PATH_BYTES];

        external_path(p, found.external, found.volume, path);
        err = claims_link(p, volume, view_str(path), error);
    } else if (found.nfs != NULL) {
        char path[PATH_BYTES];

        nfs_path(p, found.volume, path);
        err = claims_link(p, volume, view_str(path), error);
    } else {
        err = found.host_path != NULL ? check_host(&found, error) : check_local(&found, error);
        err = err != 0 ? err : link_local(p, volume, &found, error);
    }
    if (err == 0) {
        err = keep_group(p, volume, &found, error);
    }
    return err;
}
