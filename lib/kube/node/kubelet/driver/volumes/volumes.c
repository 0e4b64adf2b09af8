/* A pod's volumes. Its files on the node are below ROOT/pods/UID:
 *
 *   volumes/kubernetes.io~TYPE/NAME   the pod's own volumes (own_volume.h) and CSI volumes (csi.h)
 *   claims/NAME                       links to claimed volumes (claims.h)
 *   volume-subpaths/                  subPath mounts (subpath.c)
 *   containers/NAME/ATTEMPT           a container's termination message
 *   etc-hosts                         the containers' /etc/hosts */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/error.h"
#include "base/must.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/volumes/claims.h"
#include "kube/node/kubelet/driver/runtime/cri_config.h"
#include "kube/node/kubelet/pod/atomic_dir.h"
#include "kube/node/kubelet/driver/volumes/own_volume.h"
#include "kube/node/kubelet/driver/external/external.h"
#include "kube/node/kubelet/driver/volumes/nfs.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/node/kubelet/driver/volumes/local_device.h"
#include "kube/node/kubelet/driver/volumes/pod_certificates.h"
#include "kube/node/kubelet/driver/volumes/trust_bundles.h"
#include "kube/object/json/lists.h"
#include "kube/node/kubelet/pod/machine_files.h"

/* A small pod could otherwise name a large bundle thousands of times. */
enum { CERTIFICATES_MAX_MIB = 16 };

/* --- volumes ---------------------------------------------------------------------------------- */

/* Uses the tokens that references_fetch has cached. Fails if one is missing. */
static int fill_tokens(const struct pod *p, struct kubelet_payload *payload, struct buf *why)
{
    for (size_t i = 0; i < payload->n; i++) {
        struct kubelet_file *file = &payload->files[i];
        const char *reason = "";

        if (!file->is_token) {
            continue;
        }
        file->content = references_token(p, file->audience, file->expiration_s, &reason);
        if (file->content.len == 0) {
            buf_printf(why, "failed to fetch token: %s", reason);
            return KVS_E_UNAVAILABLE;
        }
    }
    return 0;
}

static int fill_certificates(const struct pod *p,
                             yyjson_mut_val *volume,
                             struct kubelet_payload *payload,
                             struct arena *arena,
                             struct buf *why)
{
    size_t total = 0;
    int err = 0;

    for (size_t i = 0; err == 0 && i < payload->n; i++) {
        struct kubelet_file *file = &payload->files[i];
        BUF(text);

        if (file->trust_bundle == NULL && !file->has_key && !file->has_chain) {
            continue;
        }
        if (p->file != NULL) {
            buf_append_str(why, "static pods may not use trust bundles or pod certificates");
            return KVS_E_INVALID;
        }
        err = file->trust_bundle != NULL ? trust_bundles_read(p, file->trust_bundle, &text, why)
                                         : pod_certificates_read(p, volume, file, &text, why);
        total += text.len;
        if (total > (size_t)CERTIFICATES_MAX_MIB << 20) {
            buf_printf(why, "the volume's certificates exceed %d MiB", CERTIFICATES_MAX_MIB);
            return KVS_E_TOO_LONG;
        }
        file->content = arena_dup(arena, buf_view(&text));
    }
    return err;
}

/* Writes the files of a configMap, secret, downwardAPI or projected volume. */
static int
write_payload(struct pod *p, yyjson_mut_val *volume, const char *path, struct kvs_error *error)
{
    const struct kubelet_lookup objects = references_lookup(p);
    int64_t now_ms = kubelet_now_ms(p->kubelet);
    struct kvs_view addresses[4];
    struct kubelet_pod pod = config_downward_pod(p, addresses);
    struct kubelet_payload payload;
    ARENA(arena);
    BUF(why);
    bool changed;
    int err;

    err = kubelet_payload(&pod, &objects, volume, &arena, &payload, &why);
    if (err == 0) {
        err = fill_tokens(p, &payload, &why);
    }
    if (err == 0) {
        err = fill_certificates(p, volume, &payload, &arena, &why);
    }
    if (err == 0) {
        err = atomic_dir_write(
            path, &payload, (struct kube_time){now_ms / 1000, (int32_t)(now_ms % 1000) * 1000000},
            &changed, &why);
    }
    if (err != 0) {
        error_set(error, err, "%.*s", (int)why.len, why.len > 0 ? (const char *)why.data : "");
    }
    return err;
}

/* --- paths ------------------------------------------------------------------------------------ */

yyjson_mut_val *volumes_find(const struct pod *p, struct kvs_view name)
{
    return kube_json_list_find(kube_json_get(kube_json_get(pod_object(p), "spec"), "volumes"),
                               "name", name);
}

/* On a node of a local cluster, a path in /etc or /opt means the machine's, unless it begins with a
 * name that is the node's own. The links there do not cover new names, or the whole directory. */
static void find_on_machine(char path[PATH_BYTES])
{
    enum { TOP = sizeof "/etc" - 1 };
    char other[PATH_BYTES];
    char target[sizeof MACHINE_FILES];
    const char *name = path + TOP;
    ssize_t len;

    if ((strncmp(path, "/etc", TOP) != 0 && strncmp(path, "/opt", TOP) != 0) ||
        (*name != '/' && *name != '\0') ||
        !path_format(other, sizeof other, "%.*s/" MACHINE_FILES, TOP, path) ||
        access(other, F_OK) != 0) {
        return;
    }
    name += strspn(name, "/");
    (void)path_format(other, sizeof other, "%.*s/%.*s", TOP, path, (int)strcspn(name, "/"), name);
    len = readlink(other, target, sizeof target);
    if ((*name == '\0' || (len < 0 && errno == ENOENT) ||
         (len == (ssize_t)sizeof target &&
          memcmp(target, MACHINE_FILES "/", sizeof target) == 0)) &&
        path_format(other, sizeof other, "%.*s/" MACHINE_FILES "%s", TOP, path, path)) {
        (void)path_format(path, PATH_BYTES, "%s", other);
    }
}

void volumes_source(const struct pod *p, struct kvs_view name, char path[PATH_BYTES])
{
    yyjson_mut_val *volume = volumes_find(p, name);
    yyjson_mut_val *host = kube_json_get(volume, "hostPath");

    if (claims_is(volume)) {
        claims_source(p, name, path);
        find_on_machine(path);
    } else if (host != NULL) {
        (void)path_format(path, PATH_BYTES, "%s", cri_text(kube_json_get_str(host, "path").data));
        find_on_machine(path);
    } else if (kube_json_is_set(kube_json_get(volume, "csi"))) {
        folder_path(p, path, "/volumes/kubernetes.io~csi/%.*s/mount", (int)name.len,
                    (const char *)name.data);
    } else if (kube_json_is_set(kube_json_get(volume, "nfs"))) {
        nfs_path(p, name, path);
    } else if (external_is(volume)) {
        external_path(p, volume, name, path);
    } else if (!own_volume_path(p, volume, path)) {
        path[0] = '\0';
    }
}

const char *volumes_disk_name(struct pod *p, struct kvs_view name)
{
    yyjson_mut_val *volume = volumes_find(p, name);
    struct kubelet_claimed found;

    return claims_known(p, volume, &found) ? found.volume.data : name.data;
}

bool volumes_is_readonly(const struct pod *p, struct kvs_view name)
{
    yyjson_mut_val *volume = volumes_find(p, name);
    char path[PATH_BYTES];

    volumes_source(p, name, path);
    return kubelet_has_payload(volume) || claims_is_mounted_readonly(path) ||
           ((claims_is(volume) || external_is(volume)) && external_state(p, path).is_readonly) ||
           kube_json_get_bool(kube_json_get(volume, "csi"), "readOnly") ||
           kube_json_get_bool(kube_json_get(volume, "nfs"), "readOnly") ||
           kube_json_get_bool(kube_json_get(volume, "persistentVolumeClaim"), "readOnly");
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

/* The message is the same as upstream's. */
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
    const char *given = cri_text(kube_json_get_str(host, "path").data);
    char path[PATH_BYTES];
    struct stat st;
    int err = folder_check_path(kube_json_get_str(host, "path"), error);

    if (err == 0 && !path_format(path, sizeof path, "%s", given)) {
        err = error_errno(error, given);
    }
    if (err == 0) {
        find_on_machine(path);
        err = create_host(host, path, error);
    }
    for (size_t i = 0; i < ARRAY_LEN(types) && err == 0; i++) {
        if (kube_json_is(host, "type", types[i].type) &&
            (stat(path, &st) != 0 || (st.st_mode & S_IFMT) != types[i].mode)) {
            err = error_set(error, KVS_E_INVALID, "hostPath type check failed: %s is not %s", given,
                            types[i].what);
        }
    }
    return err;
}

/* --- setting up ------------------------------------------------------------------------------- */

/* The volume's type if this kubelet does not support it, else NULL. */
static const char *unsupported_type(yyjson_mut_val *volume)
{
    static const char *const known[] = {
        "name",       "emptyDir", "configMap", "secret", "hostPath", "downwardAPI",
        "projected",  "csi",      "ephemeral", "nfs",    "image",    "persistentVolumeClaim",
        "flexVolume", "iscsi",    "fc"};

    JSON_EACH_KEY(key, volume) {
        size_t i = 0;

        while (i < ARRAY_LEN(known) && !yyjson_mut_equals_str(key, known[i])) {
            i++;
        }
        if (i == ARRAY_LEN(known) && kube_json_is_set(yyjson_mut_obj_iter_get_val(key))) {
            return yyjson_mut_get_str(key);
        }
    }
    return NULL;
}

static int set_up(struct pod *p, yyjson_mut_val *volume, struct kvs_error *error)
{
    yyjson_mut_val *host = kube_json_get(volume, "hostPath");
    const char *type = unsupported_type(volume);
    char path[PATH_BYTES];
    int err;

    if (type != NULL) {
        return error_set(error, KVS_E_UNSUPPORTED,
                         "volumes of type %s are not supported by this kubelet; use a CSI driver",
                         type);
    }
    if (host != NULL) {
        return volumes_check_host(host, error);
    }
    if (!own_volume_path(p, volume, path)) {
        return 0; /* mounted later: csi_mount.c, nfs.c, external.c, or the runtime */
    }
    err = own_volume_make(p, volume, error);
    return err == 0 && kubelet_has_payload(volume) ? write_payload(p, volume, path, error) : err;
}

/* Safe to call for a volume that is in use. */
static int prepare_volume(struct pod *p, yyjson_mut_val *volume, struct kvs_error *error)
{
    struct kvs_error why = {0};
    int err;

    if (claims_is(volume)) {
        return claims_prepare(p, volume, error); /* its errors name the volume already */
    }
    err = set_up(p, volume, &why);
    if (err != 0) {
        error_set(error, err, "MountVolume.SetUp failed for volume \"%.63s\" : %.150s",
                  cri_text(kube_json_get_str(volume, "name").data),
                  why.msg[0] != '\0' ? why.msg : kvs_strerror(err));
    }
    return err;
}

static bool is_listed(yyjson_mut_val *list, struct kvs_view name)
{
    return kube_json_list_find(list, "name", name) != NULL;
}

int volumes_first_user(const struct pod *p, yyjson_mut_val *volume)
{
    struct kvs_view name = kube_json_get_str(volume, "name");
    yyjson_mut_val *container;

    for (int i = 0; (container = pod_container(p, i)) != NULL; i++) {
        if (is_listed(kube_json_get(container, "volumeMounts"), name) ||
            is_listed(kube_json_get(container, "volumeDevices"), name)) {
            return i;
        }
    }
    return -1;
}

bool volumes_is_used(const struct pod *p, yyjson_mut_val *volume)
{
    return volumes_first_user(p, volume) >= 0;
}

const int64_t *volumes_groups(const struct pod *p, struct arena *arena, size_t *ret_n)
{
    yyjson_mut_val *volumes = kube_json_get(kube_json_get(pod_object(p), "spec"), "volumes");
    int64_t *groups = arena_calloc(arena, yyjson_mut_arr_size(volumes) + 1, sizeof *groups);

    *ret_n = 0;
    JSON_EACH(volume, volumes) {
        if (claims_is(volume) && volumes_is_used(p, volume) &&
            claims_group(p, kube_json_get_str(volume, "name"), &groups[*ret_n])) {
            (*ret_n)++;
        }
    }
    return groups;
}

static int prepare_volumes(struct pod *p, struct kvs_error *error)
{
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *volume;
    int err = 0;

    yyjson_mut_arr_iter_init(kube_json_get(kube_json_get(pod_object(p), "spec"), "volumes"), &iter);
    while (err == 0 && (volume = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        own_volume_upgrade(p, volume);
        if (volumes_is_used(p, volume) || claims_is(volume) || unsupported_type(volume) != NULL) {
            err = prepare_volume(p, volume, error);
        }
    }
    return err;
}

int volumes_prepare(struct pod *p, struct kvs_error *error)
{
    static const char *const folders[] = {"", "/volumes", "/containers"};
    char path[PATH_BYTES];
    int err;

    if (!path_format(path, sizeof path, "%s/pods", p->kubelet->options.root_dir)) {
        return folder_fail(error, path);
    }
    err = folder_make(path, 0750, error);
    for (size_t i = 0; i < ARRAY_LEN(folders) && err == 0; i++) {
        folder_path(p, path, "%s", folders[i]);
        err = folder_make(path, 0750, error);
    }
    return err == 0 ? prepare_volumes(p, error) : err;
}

/* --- while the pod runs ----------------------------------------------------------------------- */

static bool is_set_up(const struct pod *p, yyjson_mut_val *volume)
{
    char path[PATH_BYTES];
    char data[PATH_BYTES + 8];

    volumes_source(p, kube_json_get_str(volume, "name"), path);
    if (claims_is(volume) || kube_json_is_set(kube_json_get(volume, "csi")) || nfs_is_path(path) ||
        external_is(volume)) {
        return path[0] != '\0'; /* a network file system may hang */
    }
    (void)path_format(data, sizeof data, "%s/..data", path);
    return access(kubelet_has_payload(volume) ? data : path, F_OK) == 0;
}

static bool is_missing(struct pod *p, yyjson_mut_val *volume, const char *path)
{
    struct external_state state = {0};
    struct kubelet_claimed found;

    if (claims_is(volume) || external_is(volume)) {
        state = external_state(p, path);
    }
    if (state.is_known) {
        return !state.is_usable;
    }
    return (nfs_is_path(path) || local_device_is_path(path) || external_is(volume) ||
            (claims_known(p, volume, &found) && found.external != NULL)) &&
           !csi_is_mounted(path, false);
}

/* A container must not write to the empty mount point instead. */
static int check_mounted(struct pod *p, yyjson_mut_val *volume, struct kvs_error *error)
{
    struct kvs_view name = kube_json_get_str(volume, "name");
    char path[PATH_BYTES];

    volumes_source(p, name, path);
    if (kube_json_get(volume, "hostPath") == NULL && is_missing(p, volume, path)) {
        return error_set(error, KVS_E_UNAVAILABLE, "the volume \"%.*s\" is not mounted",
                         PRINT_VIEW(name));
    }
    return 0;
}

int volumes_ensure(struct pod *p, struct kvs_view name, struct kvs_error *error)
{
    yyjson_mut_val *volume = volumes_find(p, name);
    struct kvs_error ignored = {0};

    if (volume == NULL) {
        return error_set(error, KVS_E_INVALID, "cannot find volume \"%.63s\" to mount",
                         cri_text(name.data));
    }
    if (!is_set_up(p, volume)) {
        int err = prepare_volume(p, volume, error);

        return err != 0 ? err : check_mounted(p, volume, error);
    }
    if (kubelet_has_payload(volume)) {
        (void)prepare_volume(p, volume, &ignored); /* on failure, the old files are used */
    }
    return check_mounted(p, volume, error);
}

void volumes_refresh(struct pod *p)
{
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *volume;

    yyjson_mut_arr_iter_init(kube_json_get(kube_json_get(pod_object(p), "spec"), "volumes"), &iter);
    while (p->stage < POD_RELEASED && (volume = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        struct kvs_error why = {0};
        bool is_due = kubelet_has_payload(volume) ? volumes_is_used(p, volume)
                                                  : claims_is(volume) && !is_set_up(p, volume);

        if (is_due && prepare_volume(p, volume, &why) != 0) {
            pod_event(p, KUBELET_WHOLE_POD, true, "FailedMount", why.msg);
        }
    }
}

void volumes_see(struct pod *p, yyjson_mut_val *next)
{
    static const char *const maps[] = {"labels", "annotations"};
    yyjson_mut_val *before = kube_json_get(pod_object(p), "metadata");
    yyjson_mut_val *after = kube_json_get(next, "metadata");

    for (size_t i = 0; i < ARRAY_LEN(maps); i++) {
        yyjson_mut_val *old = kube_json_get(before, maps[i]);
        yyjson_mut_val *new = kube_json_get(after, maps[i]);

        /* If the timer is not active, a refresh is in progress and will see the new object. */
        if (old != new && (old == NULL || new == NULL || !kube_json_equal(old, new)) &&
            p->refresh.active) {
            references_expire(p);
            loop_timer_start(&p->refresh, 1);
        }
    }
}
