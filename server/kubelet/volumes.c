/* A pod's files on the node, below ROOT/pods/UID:
 *
 *   volumes/NAME                what its volumes hold
 *   volumes/kubernetes.io~csi   volumes that drivers mount (csi.h)
 *   claims/NAME                 links to volumes that it claims (claims.h)
 *   subpaths/CONTAINER/NUMBER   parts of volumes (subpath.c)
 *   containers/NAME/ATTEMPT     the last word of a container (terminationMessagePath)
 *   etc-hosts                   /etc/hosts of its containers */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/tree.h"
#include "base/view.h"
#include "claims.h"
#include "csi.h"
#include "describe.h"
#include "kube/kubelet/atomic_dir.h"
#include "kube/text/quantity.h"
#include "subpath.h"

/* --- volumes ---------------------------------------------------------------------------------- */

/* Tokens are asked for before; who has none waits. */
static int fill_tokens(const struct pod *p, struct kubelet_payload *payload, struct buf *why)
{
    for (size_t i = 0; i < payload->n; i++) {
        struct kubelet_file *file = &payload->files[i];
        const char *reason = "";

        if (!file->is_token) {
            continue;
        }
        file->content = supplies_token(p, file->audience, file->expiration_s, &reason);
        if (file->content.len == 0) {
            buf_printf(why, "failed to fetch token: %s", reason);
            return KVS_E_UNAVAILABLE;
        }
    }
    return 0;
}

/* Files that are made of objects. */
static int
write_payload(struct pod *p, yyjson_mut_val *volume, const char *path, struct kvs_error *error)
{
    const struct kubelet_lookup objects = supplies_lookup(p);
    int64_t now_ms = kubelet_now_ms(p->kubelet);
    struct kvs_view addresses[3];
    struct kubelet_pod pod = describe_pod(p, addresses);
    struct kubelet_payload payload;
    struct arena arena;
    struct buf why;
    bool changed;
    int err;

    arena_init(&arena, 0);
    buf_init(&why);
    err = kubelet_payload(&pod, &objects, volume, &arena, &payload, &why);
    if (err == 0) {
        err = fill_tokens(p, &payload, &why);
    }
    if (err == 0) {
        err = atomic_dir_write(
            path, &payload, (struct kube_time){now_ms / 1000, (int32_t)(now_ms % 1000) * 1000000},
            &changed, &why);
    }
    if (err != 0) {
        (void)snprintf(error->msg, sizeof error->msg, "%.*s", (int)why.len,
                       why.len > 0 ? (const char *)why.data : "");
    }
    buf_fini(&why);
    arena_fini(&arena);
    return err;
}

/* Another file system than that of the folder around it. */
static bool is_mounted(const char *path)
{
    char around[PATH_BYTES];
    struct stat inner;
    struct stat outer;

    (void)snprintf(around, sizeof around, "%.1000s/..", path);
    return stat(path, &inner) == 0 && stat(around, &outer) == 0 && inner.st_dev != outer.st_dev;
}

/* --- folders ---------------------------------------------------------------------------------- */

static yyjson_mut_val *find_volume(const struct pod *p, struct kvs_view name)
{
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *volume;

    yyjson_mut_arr_iter_init(kube_json_get(kube_json_get(pod_object(p), "spec"), "volumes"), &iter);
    while ((volume = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (view_equal(kube_json_get_str(volume, "name"), name)) {
            return volume;
        }
    }
    return NULL;
}

void volumes_source(const struct pod *p, struct kvs_view name, char path[PATH_BYTES])
{
    yyjson_mut_val *volume = find_volume(p, name);
    yyjson_mut_val *host = kube_json_get(volume, "hostPath");

    if (claims_is(volume)) {
        claims_source(p, name, path);
    } else if (host != NULL) {
        (void)snprintf(path, PATH_BYTES, "%s", cri_text(kube_json_get_str(host, "path").data));
    } else if (kube_json_is_set(kube_json_get(volume, "csi"))) {
        folder_path(p, path, "/volumes/kubernetes.io~csi/%.*s/mount", (int)name.len,
                    (const char *)name.data);
    } else {
        folder_path(p, path, "/volumes/%.*s", (int)name.len, (const char *)name.data);
    }
}

bool volumes_is_readonly(const struct pod *p, struct kvs_view name)
{
    yyjson_mut_val *volume = find_volume(p, name);

    return kubelet_has_payload(volume) ||
           kube_json_get_bool(kube_json_get(volume, "persistentVolumeClaim"), "readOnly");
}

/* The pod's group owns what its containers write into it. */
static int
prepare_empty(struct pod *p, yyjson_mut_val *empty, const char *path, struct kvs_error *error)
{
    yyjson_mut_val *context =
        kube_json_get(kube_json_get(pod_object(p), "spec"), "securityContext");
    int64_t group = kube_json_get_int(context, "fsGroup", -1);
    struct kvs_view limit = kube_json_get_str(empty, "sizeLimit");
    struct kube_quantity size;
    char options[64] = "";
    int err = folder_make(path, 0777, error);

    if (err == 0 && kube_json_is(empty, "medium", "Memory") && !is_mounted(path)) {
        if (limit.len > 0 && kube_quantity_parse(limit, &size, NULL) == 0) {
            (void)snprintf(options, sizeof options, "size=%lld",
                           (long long)kube_quantity_value(&size));
        }
        if (mount("tmpfs", path, "tmpfs", 0, options) != 0 || chmod(path, 0777) != 0) {
            err = folder_fail(error, path);
        }
    }
    if (err == 0 && group >= 0 &&
        (chown(path, (uid_t)-1, (gid_t)group) != 0 || chmod(path, 02777) != 0)) {
        err = folder_fail(error, path);
    }
    return err;
}

/* Never opens what exists: it may be a file that a pod or the node is using. */
static int create_host(yyjson_mut_val *host, const char *path, struct kvs_error *error)
{
    if (access(path, F_OK) == 0) {
        return 0;
    }
    if (kube_json_is(host, "type", "DirectoryOrCreate")) {
        return folder_make_all(path, error);
    }
    if (kube_json_is(host, "type", "FileOrCreate") && mknod(path, S_IFREG | 0644, 0) != 0 &&
        errno != EEXIST) {
        return folder_fail(error, path);
    }
    return 0;
}

/* As upstream words it. */
int volumes_check_host(yyjson_mut_val *host, struct kvs_error *error)
{
    static const struct {
        const char *type;
        mode_t mode;
        const char *what;
    } types[] = {{"Directory", S_IFDIR, "a directory"},
                 {"DirectoryOrCreate", S_IFDIR, "a directory"},
                 {"File", S_IFREG, "a file"},
                 {"FileOrCreate", S_IFREG, "a file"},
                 {"Socket", S_IFSOCK, "a socket file"},
                 {"CharDevice", S_IFCHR, "a character device"},
                 {"BlockDevice", S_IFBLK, "a block device"}};
    const char *path = cri_text(kube_json_get_str(host, "path").data);
    struct stat st;
    int err = folder_check_path(kube_json_get_str(host, "path"), error);

    if (err == 0) {
        err = create_host(host, path, error);
    }
    for (size_t i = 0; i < ARRAY_LEN(types) && err == 0; i++) {
        if (kube_json_is(host, "type", types[i].type) &&
            (stat(path, &st) != 0 || (st.st_mode & S_IFMT) != types[i].mode)) {
            (void)snprintf(error->msg, sizeof error->msg,
                           "hostPath type check failed: %.150s is not %s", path, types[i].what);
            err = KVS_E_INVALID;
        }
    }
    return err;
}

static int prepare_volume(struct pod *p, yyjson_mut_val *volume, struct kvs_error *error)
{
    yyjson_mut_val *empty = kube_json_get(volume, "emptyDir");
    yyjson_mut_val *host = kube_json_get(volume, "hostPath");
    char path[PATH_BYTES];
    int err;

    volumes_source(p, kube_json_get_str(volume, "name"), path);
    if (kube_json_is_set(kube_json_get(volume, "csi"))) {
        return 0; /* a driver mounts it: csi_mount.c */
    }
    if (host != NULL) {
        return volumes_check_host(host, error);
    }
    if (empty != NULL) {
        return prepare_empty(p, empty, path, error);
    }
    if (!kubelet_has_payload(volume)) {
        (void)snprintf(error->msg, sizeof error->msg,
                       "volumes of this kind are not supported by this kubelet");
        return KVS_E_INVALID;
    }
    err = folder_make(path, 0755, error);
    return err == 0 ? write_payload(p, volume, path, error) : err;
}

static int prepare_volumes(struct pod *p, struct kvs_error *error)
{
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *volume;

    yyjson_mut_arr_iter_init(kube_json_get(kube_json_get(pod_object(p), "spec"), "volumes"), &iter);
    while ((volume = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        struct kvs_error why = {0};
        int err =
            claims_is(volume) ? claims_prepare(p, volume, error) : prepare_volume(p, volume, &why);

        if (err != 0 && claims_is(volume)) {
            return err; /* it says itself which volume it means */
        }
        if (err != 0) {
            (void)snprintf(error->msg, sizeof error->msg,
                           "MountVolume.SetUp failed for volume \"%.63s\" : %.150s",
                           cri_text(kube_json_get_str(volume, "name").data), why.msg);
            return err;
        }
    }
    return 0;
}

int volumes_prepare(struct pod *p, struct kvs_error *error)
{
    static const char *const folders[] = {"", "/volumes", "/containers"};
    char path[PATH_BYTES];
    int err;

    (void)snprintf(path, sizeof path, "%s/pods", p->kubelet->options.root_dir);
    err = folder_make(path, 0750, error);
    for (size_t i = 0; i < ARRAY_LEN(folders) && err == 0; i++) {
        folder_path(p, path, "%s", folders[i]);
        err = folder_make(path, 0750, error);
    }
    if (err == 0) {
        err = cgroups_prepare(p, error);
    }
    return err == 0 ? prepare_volumes(p, error) : err;
}

void volumes_refresh(struct pod *p)
{
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *volume;

    yyjson_mut_arr_iter_init(kube_json_get(kube_json_get(pod_object(p), "spec"), "volumes"), &iter);
    while ((volume = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        struct kvs_error why = {0};
        char path[PATH_BYTES];

        volumes_source(p, kube_json_get_str(volume, "name"), path);
        if (kubelet_has_payload(volume) && write_payload(p, volume, path, &why) != 0) {
            log_info(p->kubelet->log, "a volume stays as it was", LOG_STR("pod", p->worker->name),
                     LOG_STR("why", why.msg));
        }
    }
}

/* --- the end ---------------------------------------------------------------------------------- */

/* Volumes in memory end with their mounts. False: one is still there. */
static bool unmount_volumes(const char *folder)
{
    DIR *volumes = opendir(folder);
    const struct dirent *entry;
    bool clean = true;

    while (volumes != NULL && (entry = readdir(volumes)) != NULL) {
        char path[2 * PATH_BYTES];

        (void)snprintf(path, sizeof path, "%s/%s", folder, entry->d_name);
        if (entry->d_name[0] != '.' && is_mounted(path)) {
            clean = umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) == 0 && clean;
        }
    }
    if (volumes != NULL) {
        (void)closedir(volumes);
    }
    return clean;
}

/* Folders of logs are named NAMESPACE_NAME_UID. */
static void remove_logs(const struct kubelet *k, const char *uid)
{
    DIR *logs = opendir(k->options.log_dir);
    const struct dirent *entry;

    while (logs != NULL && (entry = readdir(logs)) != NULL) {
        const char *end = strrchr(entry->d_name, '_');

        if (end != NULL && strcmp(end + 1, uid) == 0) {
            char path[2 * PATH_BYTES];

            (void)snprintf(path, sizeof path, "%s/%s", k->options.log_dir, entry->d_name);
            (void)tree_remove(path);
        }
    }
    if (logs != NULL) {
        (void)closedir(logs);
    }
}

void volumes_clean(struct kubelet *k, const char *uid)
{
    char folder[PATH_BYTES];
    char path[PATH_BYTES + 16];
    bool clean;

    if (!csi_release(k, uid)) {
        return; /* until its drivers have unmounted them */
    }
    cgroups_clean(k, uid);
    (void)snprintf(folder, sizeof folder, "%s/pods/%s", k->options.root_dir, uid);
    (void)snprintf(path, sizeof path, "%s/subpaths", folder);
    clean = subpath_clean(path);
    (void)snprintf(path, sizeof path, "%s/volumes", folder);
    /* What is mounted from the same disk cannot be told from a folder of the pod's. */
    if (clean && unmount_volumes(path) && !csi_is_mounted(folder, true)) {
        (void)tree_remove(folder);
    } else {
        log_warn(k->log, "a pod's folder is kept: something is still mounted in it",
                 LOG_STR("folder", folder));
    }
    remove_logs(k, uid);
}

static bool is_known(const struct kubelet *k, const char *uid)
{
    LIST_FOREACH(it, &k->pods)
    {
        if (strcmp(list_entry(it, struct pod, node)->worker->uid, uid) == 0) {
            return true;
        }
    }
    return false;
}

void volumes_sweep(struct kubelet *k)
{
    char path[PATH_BYTES];
    const struct dirent *entry;
    DIR *pods;

    (void)snprintf(path, sizeof path, "%s/pods", k->options.root_dir);
    pods = opendir(path);
    while (pods != NULL && (entry = readdir(pods)) != NULL) {
        if (entry->d_name[0] != '.' && !is_known(k, entry->d_name)) {
            volumes_clean(k, entry->d_name);
        }
    }
    if (pods != NULL) {
        (void)closedir(pods);
    }
}
