#include "kube/node/kubelet/cri/config.h"

#include "base/arena.h"
#include "base/view.h"
#include "kube/node/kubelet/worker/container_hash.h"
#include "kube/node/kubelet/admission/sysctl.h"
#include "kube/object/meta/object_meta.h"

enum { POD_LABELS = 3, CONTAINER_ANNOTATIONS = 4 };

/* --- helpers ---------------------------------------------------------------------------------- */

/* NUL-terminated in the tree; "" if absent. */
static const char *text_of(yyjson_mut_val *object, const char *name)
{
    return cri_text(kube_json_get_str(object, name).data);
}

/* Adds an entry to a map field that has room for it. */
static void put(Cri__KeyValue **map, size_t *n, const char *key, const char *value)
{
    *map[(*n)++] = (Cri__KeyValue){.key = key, .value = value};
}

static void put_pod_labels(Cri__KeyValue **map, size_t *n, yyjson_mut_val *pod)
{
    put(map, n, CRI_POD_NAME, kube_meta_name(pod).data);
    put(map, n, CRI_POD_NAMESPACE, kube_meta_namespace(pod).data);
    put(map, n, CRI_POD_UID, kube_meta_uid(pod).data);
}

/* --- sandboxes -------------------------------------------------------------------------------- */

const char *cri_log_folder(const struct cri_pod *pod, struct arena *arena)
{
    return arena_printf(arena, "%s/%s_%s_%s", pod->log_root,
                        (const char *)kube_meta_namespace(pod->pod).data,
                        (const char *)kube_meta_name(pod->pod).data,
                        (const char *)kube_meta_uid(pod->pod).data)
        .data;
}

static Cri__PortMapping port_of(yyjson_mut_val *port)
{
    Cri__PortMapping mapping = {.container_port =
                                    (int32_t)kube_json_get_int(port, "containerPort", 0),
                                .host_port = (int32_t)kube_json_get_int(port, "hostPort", 0),
                                .host_ip = text_of(port, "hostIP")};

    if (kube_json_is(port, "protocol", "UDP")) {
        mapping.protocol = CRI__PROTOCOL__UDP;
    } else if (kube_json_is(port, "protocol", "SCTP")) {
        mapping.protocol = CRI__PROTOCOL__SCTP;
    }
    return mapping;
}

static void take_ports(struct arena *arena, yyjson_mut_val *spec, Cri__PodSandboxConfig *to)
{
    size_t most = 0;

    JSON_EACH(container, kube_json_get(spec, "containers")) {
        most += yyjson_mut_arr_size(kube_json_get(container, "ports"));
    }
    to->port_mappings = pbc_list(arena, most, sizeof **to->port_mappings);
    JSON_EACH(container, kube_json_get(spec, "containers")) {
        JSON_EACH(port, kube_json_get(container, "ports")) {
            *to->port_mappings[to->n_port_mappings++] = port_of(port);
        }
    }
}

static void take_sysctls(struct arena *arena, yyjson_mut_val *spec, Cri__LinuxPodSandboxConfig *to)
{
    yyjson_mut_val *list = kube_json_get(kube_json_get(spec, "securityContext"), "sysctls");

    to->sysctls = pbc_list(arena, yyjson_mut_arr_size(list), sizeof **to->sysctls);
    JSON_EACH(item, list) {
        char room[256];
        struct kvs_view dotted = kubelet_sysctl_with_dots(kube_json_get_str(item, "name"), room);
        const char *name = arena_printf(arena, "%.*s", PRINT_VIEW(dotted)).data;

        put(to->sysctls, &to->n_sysctls, name, text_of(item, "value"));
    }
}

/* The last duplicate key wins, so a pod's labels cannot override those that identify it. */
static void take_metadata(struct arena *arena, yyjson_mut_val *pod, Cri__PodSandboxConfig *to)
{
    yyjson_mut_val *labels = kube_meta_labels(pod);
    yyjson_mut_val *annotations = kube_meta_annotations(pod);

    to->labels = pbc_list(arena, yyjson_mut_obj_size(labels) + POD_LABELS, sizeof **to->labels);
    to->annotations = pbc_list(arena, yyjson_mut_obj_size(annotations), sizeof **to->annotations);
    JSON_EACH_KEY(key, labels) {
        put(to->labels, &to->n_labels, yyjson_mut_get_str(key),
            yyjson_mut_get_str(yyjson_mut_obj_iter_get_val(key)));
    }
    put_pod_labels(to->labels, &to->n_labels, pod);
    JSON_EACH_KEY(key, annotations) {
        *to->annotations[to->n_annotations++] =
            (Cri__Annotation){.key = yyjson_mut_get_str(key),
                              .value = pbc_bytes(kube_json_str(yyjson_mut_obj_iter_get_val(key)))};
    }
}

int cri_sandbox_config(const struct cri_pod *pod,
                       struct arena *arena,
                       Cri__PodSandboxConfig **ret,
                       struct kvs_error *error)
{
    yyjson_mut_val *spec = kube_json_get(pod->pod, "spec");
    const char *log_folder = cri_log_folder(pod, arena);
    struct {
        Cri__PodSandboxConfig config;
        Cri__PodSandboxMetadata metadata;
        Cri__LinuxPodSandboxConfig linux;
    } *s = arena_calloc(arena, 1, sizeof *s);
    int err;

    s->metadata = (Cri__PodSandboxMetadata){.name = kube_meta_name(pod->pod).data,
                                            .uid = kube_meta_uid(pod->pod).data,
                                            .namespace_ = kube_meta_namespace(pod->pod).data,
                                            .attempt = pod->attempt};
    s->linux.cgroup_parent = pod->cgroup_parent;
    s->config = (Cri__PodSandboxConfig){.metadata = &s->metadata,
                                        .hostname = pod->hostname,
                                        .log_directory = log_folder,
                                        .dns_config = pod->dns,
                                        .linux = &s->linux};
    take_metadata(arena, pod->pod, &s->config);
    take_ports(arena, spec, &s->config);
    take_sysctls(arena, spec, &s->linux);
    err = cri_sandbox_security(&pod->node, pod->pod, arena, &s->linux.security_context, error);
    if (err == 0) {
        *ret = &s->config;
    }
    return err;
}

/* --- containers ------------------------------------------------------------------------------- */

bool cri_is_outdated(const struct cri_pairs *annotations, yyjson_mut_val *container)
{
    return !kubelet_container_has_hash(container, cri_pairs_get(annotations, CRI_CONTAINER_HASH));
}

static void take_names(const struct cri_pod *pod,
                       yyjson_mut_val *container,
                       struct arena *arena,
                       Cri__ContainerConfig *c)
{
    char *hash = arena_alloc(arena, KUBELET_HASH_BYTES);
    const char *restarts = arena_printf(arena, "%u", c->metadata->attempt).data;

    kubelet_container_hash(container, hash);
    c->log_path = arena_printf(arena, "%s/%u.log", c->metadata->name, c->metadata->attempt).data;
    c->labels = pbc_list(arena, POD_LABELS + 1, sizeof **c->labels);
    c->annotations = pbc_list(arena, CONTAINER_ANNOTATIONS, sizeof **c->annotations);
    put_pod_labels(c->labels, &c->n_labels, pod->pod);
    put(c->labels, &c->n_labels, CRI_CONTAINER_NAME, c->metadata->name);
    put(c->annotations, &c->n_annotations, CRI_CONTAINER_HASH, hash);
    put(c->annotations, &c->n_annotations, CRI_RESTART_COUNT, restarts);
    put(c->annotations, &c->n_annotations, CRI_MESSAGE_PATH,
        text_of(container, "terminationMessagePath"));
    put(c->annotations, &c->n_annotations, CRI_MESSAGE_POLICY,
        text_of(container, "terminationMessagePolicy"));
}

int cri_container_config(const struct cri_pod *pod,
                         yyjson_mut_val *container,
                         unsigned attempt,
                         const Cri__Image *image,
                         struct arena *arena,
                         Cri__ContainerConfig **ret,
                         struct kvs_error *error)
{
    struct {
        Cri__ContainerConfig config;
        Cri__ContainerMetadata metadata;
        Cri__ImageSpec image;
        Cri__LinuxContainerConfig linux;
        Cri__LinuxContainerResources resources;
    } *c = arena_calloc(arena, 1, sizeof *c);
    int err;

    c->metadata = (Cri__ContainerMetadata){.name = text_of(container, "name"), .attempt = attempt};
    c->image.image = image != NULL ? image->id : text_of(container, "image");
    c->image.user_specified_image = text_of(container, "image"); /* CRI-O requires it */
    c->linux.resources = &c->resources;
    c->config = (Cri__ContainerConfig){.metadata = &c->metadata,
                                       .image = &c->image,
                                       .working_dir = text_of(container, "workingDir"),
                                       .stdin = kube_json_get_bool(container, "stdin"),
                                       .stdin_once = kube_json_get_bool(container, "stdinOnce"),
                                       .tty = kube_json_get_bool(container, "tty"),
                                       .linux = &c->linux};
    take_names(pod, container, arena, &c->config);
    err = cri_container_security(&pod->node, pod->pod, container, image, arena,
                                 &c->linux.security_context, error);
    if (err != 0) {
        return err;
    }
    if (pod->target_id != NULL) {
        c->linux.security_context->namespace_options->pid = CRI__NAMESPACE_MODE__TARGET;
        c->linux.security_context->namespace_options->target_id = pod->target_id;
    }
    *ret = &c->config;
    return 0;
}
