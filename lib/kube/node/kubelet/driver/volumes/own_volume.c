#include "kube/node/kubelet/driver/volumes/own_volume.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/error.h"
#include "base/path.h"
#include "base/tree.h"
#include "kube/node/kubelet/driver/runtime/cri_config.h"
#include "kube/node/kubelet/pod/payload.h"
#include "kube/node/kubelet/driver/volumes/huge_volume.h"

/* The directories are the same as in Kubernetes, so either kubelet can take over from the other. */
static const struct own_type {
    const char *member;
    const char *directory;
    bool is_tmpfs;
} types[] = {
    {"emptyDir", "kubernetes.io~empty-dir", false},
    {"configMap", "kubernetes.io~configmap", false},
    {"secret", "kubernetes.io~secret", true},
    {"downwardAPI", "kubernetes.io~downward-api", true},
    {"projected", "kubernetes.io~projected", true},
};

bool own_volume_is_directory(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        if (strcmp(types[i].directory, name) == 0) {
            return true;
        }
    }
    return false;
}

static const struct own_type *type_of(yyjson_mut_val *volume)
{
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        if (kube_json_is_set(kube_json_get(volume, types[i].member))) {
            return &types[i];
        }
    }
    return NULL;
}

static const char *name_of(yyjson_mut_val *volume)
{
    return cri_text(kube_json_get_str(volume, "name").data);
}

/* True if an earlier release created the volume, at volumes/NAME. */
static bool find_old(const struct pod *p, yyjson_mut_val *volume, char path[PATH_BYTES])
{
    folder_path(p, path, "/volumes/%s", name_of(volume));
    return access(path, F_OK) == 0;
}

bool own_volume_path(const struct pod *p, yyjson_mut_val *volume, char path[PATH_BYTES])
{
    const struct own_type *type = type_of(volume);

    if (type != NULL && !find_old(p, volume, path)) {
        folder_path(p, path, "/volumes/%s/%s", type->directory, name_of(volume));
    }
    return type != NULL;
}

bool own_volume_is_in_memory(yyjson_mut_val *volume)
{
    const struct own_type *type = type_of(volume);

    return (type != NULL && type->is_tmpfs) || huge_volume_is(volume) ||
           kube_json_is(kube_json_get(volume, "emptyDir"), "medium", "Memory");
}

void own_volume_upgrade(struct pod *p, yyjson_mut_val *volume)
{
    char path[PATH_BYTES];

    if (kubelet_has_payload(volume) && find_old(p, volume, path)) {
        (void)tree_remove(path);
    }
}

/* --- creation --------------------------------------------------------------------------------- */

static int64_t least_of(int64_t bytes, int64_t limit)
{
    return limit > 0 && limit < bytes ? limit : bytes;
}

static int64_t bytes_in(yyjson_mut_val *object, const char *name)
{
    struct kube_quantity amount;

    return kube_quantity_parse(kube_json_get_str(object, name), &amount, NULL) == 0
               ? kube_quantity_value(&amount)
               : 0;
}

/* The smallest of the node's allocatable memory, the pod's memory limit and the sizeLimit. */
static int64_t tmpfs_size(const struct pod *p, yyjson_mut_val *volume)
{
    const struct kubelet_machine machine = config_machine(p->kubelet);
    yyjson_mut_val *allocatable = yyjson_mut_doc_get_root(p->kubelet->node.allocatable);
    struct kubelet_resources pod = {0};
    ARENA(arena);

    pod = kubelet_pod_resources(&machine, pod_object(p), &arena);
    return least_of(least_of(bytes_in(allocatable, "memory"), pod.memory_bytes),
                    bytes_in(kube_json_get(volume, "emptyDir"), "sizeLimit"));
}

static bool has_own_file_system(const char *path)
{
    char parent[PATH_BYTES + 4];
    struct stat inner;
    struct stat outer;

    (void)path_format(parent, sizeof parent, "%s/..", path);
    return stat(path, &inner) == 0 && stat(parent, &outer) == 0 && inner.st_dev != outer.st_dev;
}

static int mount_tmpfs(const char *path, int64_t bytes, int64_t group, struct kvs_error *error)
{
    char options[96];
    int len = snprintf(options, sizeof options, "size=%lld", (long long)bytes);

    if (group >= 0) {
        len += snprintf(options + len, sizeof options - (size_t)len, ",mode=3777,gid=%lld",
                        (long long)group);
    }
    (void)snprintf(options + len, sizeof options - (size_t)len, ",noswap");
    if (mount("tmpfs", path, "tmpfs", 0, options) == 0) {
        return 0;
    }
    options[len] = '\0'; /* noswap needs Linux 6.4, and is refused in a user namespace */
    if (mount("tmpfs", path, "tmpfs", 0, options) == 0) {
        return 0;
    }
    return error_set(error, KVS_E_IO, "cannot mount a tmpfs: %s", strerror(errno));
}

/* The directory is renamed into place last, so one that exists is complete and is never changed
 * again. */
static int make_directory(const struct pod *p,
                          yyjson_mut_val *volume,
                          const char *path,
                          int64_t group,
                          struct kvs_error *error)
{
    char fresh[PATH_BYTES];
    int err;

    folder_path(p, fresh, "/volumes/%s", type_of(volume)->directory);
    err = folder_make(fresh, 0755, error);
    if (err == 0) {
        folder_path(p, fresh, "/new-volume");
        (void)rmdir(fresh);
        err = folder_make(fresh, 0777, error);
    }
    if (err == 0 && group >= 0 &&
        (chown(fresh, (uid_t)-1, (gid_t)group) != 0 || chmod(fresh, 02777) != 0)) {
        err = folder_fail(error, path);
    }
    return err == 0 && rename(fresh, path) != 0 ? folder_fail(error, path) : err;
}

int own_volume_make(struct pod *p, yyjson_mut_val *volume, struct kvs_error *error)
{
    yyjson_mut_val *context =
        kube_json_get(kube_json_get(pod_object(p), "spec"), "securityContext");
    struct kvs_view medium = kube_json_get_str(kube_json_get(volume, "emptyDir"), "medium");
    int64_t group = kube_json_get_int(context, "fsGroup", -1);
    char path[PATH_BYTES];
    int64_t bytes;
    int err = 0;

    if (medium.len > 0 && !own_volume_is_in_memory(volume)) {
        return error_set(error, KVS_E_UNSUPPORTED,
                         "storage medium \"%.60s\" is not supported by this kubelet",
                         (const char *)medium.data);
    }
    if (kubelet_has_payload(volume) && find_old(p, volume, path)) {
        return 0; /* containers may be using it */
    }
    (void)own_volume_path(p, volume, path);
    if (access(path, F_OK) != 0) {
        err = make_directory(p, volume, path, group, error);
    }
    if (err != 0 || !own_volume_is_in_memory(volume) || has_own_file_system(path)) {
        return err;
    }
    if (huge_volume_is(volume)) {
        return huge_volume_mount(p, volume, path, group, error);
    }
    bytes = tmpfs_size(p, volume);
    return mount_tmpfs(path, bytes, group, error);
}
