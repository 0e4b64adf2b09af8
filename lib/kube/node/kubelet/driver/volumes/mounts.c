/* A container's mounts: volumes and devices, /etc/hosts, and the file for its termination
 * message. */
#include <stdio.h>
#include <string.h>

#include "base/arena.h"
#include "base/error.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/node/kubelet/pod/host_files.h"
#include "kube/node/kubelet/driver/volumes/subpath.h"
#include "kube/node/kubelet/driver/volumes/selinux.h"

enum { HOSTS_MAX = 64 * 1024 };

struct mounting {
    struct pod *pod;
    const char *container;
    struct arena *arena;
    Cri__ContainerConfig *to;
    const struct kubelet_variables *variables;
    struct kvs_error *error;
};

static Cri__MountPropagation propagation_of(yyjson_mut_val *mount)
{
    if (kube_json_is(mount, "mountPropagation", "HostToContainer")) {
        return CRI__MOUNT_PROPAGATION__PROPAGATION_HOST_TO_CONTAINER;
    }
    if (kube_json_is(mount, "mountPropagation", "Bidirectional")) {
        return CRI__MOUNT_PROPAGATION__PROPAGATION_BIDIRECTIONAL;
    }
    return CRI__MOUNT_PROPAGATION__PROPAGATION_PRIVATE;
}

/* Copies the path. */
static void
mounts_add(struct mounting *m, const char *target, const char *source, yyjson_mut_val *mount)
{
    const char *copy = arena_strndup(m->arena, source, strlen(source));

    *m->to->mounts[m->to->n_mounts++] = (Cri__Mount){
        .container_path = target,
        .host_path = copy,
        .readonly = kube_json_get_bool(mount, "readOnly") ||
                    volumes_is_readonly(m->pod, kube_json_get_str(mount, "name")),
        .selinux_relabel = selinux_relabels(m->pod, mount),
        .recursive_read_only = m->pod->worker->recursive_mounts && kubelet_wants_recursive(mount),
        .propagation = propagation_of(mount)};
}

/* --- volumes ---------------------------------------------------------------------------------- */

/* The API server has checked a subPath, but not what a subPathExpr expands to. */
static int check_part(const char *part, struct kvs_error *error)
{
    if (part[0] == '/') {
        return error_set(error, KVS_E_INVALID, "error SubPath `%s` must not be an absolute path",
                         part);
    }
    for (const char *at = part; *at != '\0'; at += strspn(at, "/")) {
        size_t len = strcspn(at, "/");

        if (view_equal_str(view_make(at, len), "..")) {
            return error_set(error, KVS_E_INVALID,
                             "unable to provision SubPath `%s`: must not contain '..'", part);
        }
        at += len;
    }
    return 0;
}

/* "": the whole volume. */
static int part_of(const struct mounting *m, yyjson_mut_val *mount, const char **ret_part)
{
    struct kvs_view expression = kube_json_get_str(mount, "subPathExpr");
    struct kvs_view part = kube_json_get_str(mount, "subPath");
    BUF(why);
    int err = 0;

    if (expression.len > 0) {
        err = kubelet_expand_path(m->arena, expression, m->variables, &part, &why);
    }
    if (err != 0) {
        return error_set(m->error, err, "%.*s", PRINT_VIEW(buf_view(&why)));
    }
    *ret_part = arena_strndup(m->arena, part.len > 0 ? part.data : "", part.len);
    err = folder_check_path(view_make(*ret_part, part.len), m->error);
    return err != 0 ? err : check_part(*ret_part, m->error);
}

/* A relative mountPath starts at the container's root. */
static const char *target_of(const struct mounting *m, yyjson_mut_val *mount)
{
    const char *path = cri_text(kube_json_get_str(mount, "mountPath").data);

    return path[0] == '/' ? path : arena_printf(m->arena, "/%s", path).data;
}

/* An older runtime would ignore the image, or mount all of it instead of `part`. */
static int
mount_image(struct mounting *m, yyjson_mut_val *source, const char *target, const char *part)
{
    const struct node_state *node = &m->pod->kubelet->node;
    const char *name = kube_json_get_str(source, "reference").data;
    Cri__ImageSpec *image = arena_alloc(m->arena, sizeof *image);

    if (!support_has_image_volumes(node->runtime_name, node->runtime_version, part[0] != '\0')) {
        return error_set(m->error, KVS_E_UNSUPPORTED, "%s %s does not support image volumes%s",
                         node->runtime_name, node->runtime_version,
                         part[0] != '\0' ? " with a subPath" : "");
    }
    *image = (Cri__ImageSpec){.image = name, .user_specified_image = name};
    *m->to->mounts[m->to->n_mounts++] = (Cri__Mount){
        .container_path = target, .readonly = true, .image = image, .image_sub_path = part};
    return 0;
}

static int mount_volume(struct mounting *m, yyjson_mut_val *mount, size_t number)
{
    struct kvs_view name = kube_json_get_str(mount, "name");
    yyjson_mut_val *image = kube_json_get(volumes_find(m->pod, name), "image");
    const char *target = target_of(m, mount);
    char source[PATH_BYTES];
    char place[PATH_BYTES];
    const char *part = "";
    int err = part_of(m, mount, &part);

    if (err == 0 && kube_json_is_set(image)) {
        return mount_image(m, image, target, part);
    }
    if (err == 0) {
        err = volumes_ensure(m->pod, name, m->error);
    }
    if (err != 0) {
        return err;
    }
    volumes_source(m->pod, name, source);
    if (part[0] == '\0') {
        mounts_add(m, target, source, mount);
        return 0;
    }
    folder_path(m->pod, place, "/volume-subpaths/%s/%s", volumes_disk_name(m->pod, name),
                m->container);
    err = folder_make_all(place, m->error);
    if (err == 0) {
        folder_path(m->pod, place, "/volume-subpaths/%s/%s/%zu", volumes_disk_name(m->pod, name),
                    m->container, number);
        err = subpath_mount(source, part, place, m->error);
    }
    if (err != 0) {
        return err;
    }
    mounts_add(m, target, place, mount);
    return 0;
}

static int add_devices(struct mounting *m, yyjson_mut_val *container)
{
    yyjson_mut_val *devices = kube_json_get(container, "volumeDevices");

    m->to->devices = pbc_list(m->arena, yyjson_mut_arr_size(devices), sizeof **m->to->devices);
    JSON_EACH(device, devices) {
        struct kvs_view name = kube_json_get_str(device, "name");
        Cri__Device *to = m->to->devices[m->to->n_devices++];
        char path[PATH_BYTES];
        int err = volumes_ensure(m->pod, name, m->error);

        if (err != 0) {
            return err;
        }
        volumes_source(m->pod, name, path);
        to->container_path = kube_json_get_str(device, "devicePath").data;
        to->host_path = arena_strndup(m->arena, path, strlen(path));
        to->permissions = volumes_is_readonly(m->pod, name) ? "r" : "mrw";
    }
    return 0;
}

/* --- /etc/hosts ------------------------------------------------------------------------------- */

static bool has_own_hosts(const Cri__ContainerConfig *c)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (strcmp(c->mounts[i]->container_path, "/etc/hosts") == 0) {
            return true;
        }
    }
    return false;
}

/* Rewritten for each container, because the sandbox may have been replaced. */
static int mount_hosts(struct mounting *m)
{
    struct pod *p = m->pod;
    char path[PATH_BYTES];
    BUF(host);
    BUF(text);
    int err = 0;

    if (has_own_hosts(m->to)) {
        return 0;
    }
    if (p->worker->host_network) {
        (void)folder_read("/etc/hosts", HOSTS_MAX, &host);
        kubelet_hosts_file_of_node(pod_object(p), buf_view(&host), &text);
    } else {
        struct kvs_view ips[2] = {view_str(cri_text(p->worker->ip)),
                                  view_str(cri_text(p->worker->second_ip))};
        struct kvs_view domain = view_str(p->kubelet->settings.cluster_domain);
        struct kubelet_hostname hostname;

        err = kubelet_hostname(pod_object(p), domain, m->arena, &hostname, &host);
        if (err == 0) {
            kubelet_hosts_file(pod_object(p), &hostname, ips, ips[1].len > 0 ? 2 : ips[0].len > 0,
                               &text);
        }
    }
    folder_path(p, path, "/etc-hosts");
    if (err == 0) {
        err = folder_write(path, 0644, buf_view(&text), m->error);
    }
    if (err != 0) {
        return err;
    }
    mounts_add(m, "/etc/hosts", path, NULL);
    return 0;
}

/* --- the termination message ------------------------------------------------------------------ */

static int mount_message(struct mounting *m, yyjson_mut_val *container, unsigned attempt)
{
    const char *target = kube_json_get_str(container, "terminationMessagePath").data;
    char path[PATH_BYTES];
    int err;

    folder_path(m->pod, path, "/containers/%s", m->container);
    err = folder_make(path, 0750, m->error);
    if (err == 0) {
        folder_path(m->pod, path, "/containers/%s/%u", m->container, attempt);
        err = folder_write(path, 0666, view_make("", 0), m->error);
    }
    if (err != 0) {
        return err;
    }
    mounts_add(m, target != NULL ? target : "/dev/termination-log", path, NULL);
    return 0;
}

/* --- all mounts ------------------------------------------------------------------------------- */

int mounts_configure(struct pod *p,
                     yyjson_mut_val *container,
                     unsigned attempt,
                     const struct kubelet_variables *variables,
                     struct arena *arena,
                     Cri__ContainerConfig *to,
                     struct kvs_error *error)
{
    yyjson_mut_val *mounts = kube_json_get(container, "volumeMounts");
    struct mounting m = {.pod = p,
                         .container = cri_text(kube_json_get_str(container, "name").data),
                         .arena = arena,
                         .to = to,
                         .variables = variables,
                         .error = error};
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *mount;
    int err = 0;

    to->mounts = pbc_list(arena, yyjson_mut_arr_size(mounts) + 2, sizeof **to->mounts);
    yyjson_mut_arr_iter_init(mounts, &iter);
    for (size_t i = 0; err == 0 && (mount = yyjson_mut_arr_iter_next(&iter)) != NULL; i++) {
        err = mount_volume(&m, mount, i);
    }
    if (err == 0) {
        err = add_devices(&m, container);
    }
    if (err == 0) {
        err = mount_hosts(&m);
    }
    return err != 0 ? err : mount_message(&m, container, attempt);
}
