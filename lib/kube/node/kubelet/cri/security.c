#include "kube/node/kubelet/cri/security.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/arena.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/node/kubelet/pod/nul.h"
#include "kube/object/meta/object_meta.h"

#define APPARMOR_ANNOTATION "container.apparmor.security.beta.kubernetes.io/"
#define LOCALHOST           "localhost/"

static const char *masked[] = {"/proc/asound",
                               "/proc/acpi",
                               "/proc/kcore",
                               "/proc/keys",
                               "/proc/latency_stats",
                               "/proc/timer_list",
                               "/proc/timer_stats",
                               "/proc/sched_debug",
                               "/proc/scsi",
                               "/sys/firmware",
                               "/sys/devices/virtual/powercap"};
static const char *readonly[] = {"/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys",
                                 "/proc/sysrq-trigger"};

/* A security context under construction, with the messages that it points to. */
struct making {
    const struct cri_confinement *node;
    yyjson_mut_val *pod;
    yyjson_mut_val *container; /* NULL: the sandbox */
    struct arena *arena;
    struct kvs_error *error;
    int err;
    Cri__NamespaceOption namespaces;
    Cri__SELinuxOption selinux;
    Cri__Int64Value user;
    Cri__Int64Value group;
    Cri__SecurityProfile seccomp;
    Cri__SecurityProfile apparmor;
    Cri__Capability capabilities;
};

/* --- settings --------------------------------------------------------------------------------- */

static const char *text_of(yyjson_mut_val *object, const char *name)
{
    return cri_text(kube_json_get_str(object, name).data);
}

static yyjson_mut_val *of_pod(const struct making *m, const char *name)
{
    return kube_json_get(kube_json_get(kube_json_get(m->pod, "spec"), "securityContext"), name);
}

/* The container's, else the pod's; NULL: neither sets it. */
static yyjson_mut_val *setting(const struct making *m, const char *name)
{
    yyjson_mut_val *value = kube_json_get(kube_json_get(m->container, "securityContext"), name);

    if (!kube_json_is_set(value)) {
        value = of_pod(m, name);
    }
    return kube_json_is_set(value) ? value : NULL;
}

static void KVS_PRINTF(2, 3) refuse(struct making *m, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(m->error->msg, sizeof m->error->msg, format, args);
    va_end(args);
    m->err = KVS_E_INVALID;
}

static void *allocate(struct making *m, size_t n, size_t size)
{
    void *items = arena_calloc(m->arena, n, size);

    if (items == NULL) {
        m->err = KVS_E_NOMEM;
    }
    return items;
}

static Cri__Int64Value *number_of(const struct making *m, const char *name, Cri__Int64Value *to)
{
    yyjson_mut_val *value = setting(m, name);

    to->value = yyjson_mut_get_sint(value);
    return value != NULL ? to : NULL;
}

static const char **texts_of(struct making *m, yyjson_mut_val *list, size_t *ret_n)
{
    const char **items = allocate(m, yyjson_mut_arr_size(list), sizeof *items);
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *item;

    while (items != NULL && (item = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        items[(*ret_n)++] = yyjson_mut_get_str(item);
    }
    return items;
}

/* --- what sandboxes and containers share ------------------------------------------------------ */

static int64_t *groups_of(struct making *m, size_t *ret_n)
{
    yyjson_mut_val *more = of_pod(m, "supplementalGroups");
    yyjson_mut_val *group = of_pod(m, "fsGroup");
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(more);
    int64_t *groups =
        allocate(m, yyjson_mut_arr_size(more) + 1 + m->node->n_volume_groups, sizeof *groups);

    if (groups != NULL && kube_json_is_set(group)) {
        groups[(*ret_n)++] = yyjson_mut_get_sint(group);
    }
    while (groups != NULL && (group = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        groups[(*ret_n)++] = yyjson_mut_get_sint(group);
    }
    for (size_t i = 0; groups != NULL && i < m->node->n_volume_groups; i++) {
        size_t at = 0;

        while (at < *ret_n && groups[at] != m->node->volume_groups[i]) {
            at++;
        }
        if (at == *ret_n) {
            groups[(*ret_n)++] = m->node->volume_groups[i];
        }
    }
    return groups;
}

static Cri__SupplementalGroupsPolicy groups_policy_of(struct making *m)
{
    if (!view_equal_str(kube_json_str(of_pod(m, "supplementalGroupsPolicy")), "Strict")) {
        return CRI__SUPPLEMENTAL_GROUPS_POLICY__Merge;
    }
    if (!m->node->strict_groups) {
        refuse(m, "supplementalGroupsPolicy Strict is not supported by the container runtime");
    }
    return CRI__SUPPLEMENTAL_GROUPS_POLICY__Strict;
}

static Cri__NamespaceOption *namespaces_of(struct making *m)
{
    yyjson_mut_val *spec = kube_json_get(m->pod, "spec");
    Cri__NamespaceOption *to = &m->namespaces; /* zero is the pod's namespace */

    to->userns_options = m->node->users;
    if (yyjson_mut_is_false(kube_json_get(spec, "hostUsers")) && to->userns_options == NULL) {
        refuse(m, "spec.hostUsers is false, but user namespaces are not available");
    }
    if (kube_json_get_bool(spec, "hostNetwork")) {
        to->network = CRI__NAMESPACE_MODE__NODE;
    }
    if (kube_json_get_bool(spec, "hostIPC")) {
        to->ipc = CRI__NAMESPACE_MODE__NODE;
    }
    if (kube_json_get_bool(spec, "hostPID")) {
        to->pid = CRI__NAMESPACE_MODE__NODE;
    } else if (!kube_json_get_bool(spec, "shareProcessNamespace")) {
        to->pid = CRI__NAMESPACE_MODE__CONTAINER;
    }
    return to;
}

static Cri__SELinuxOption *selinux_of(struct making *m)
{
    yyjson_mut_val *options = setting(m, "seLinuxOptions");

    m->selinux = (Cri__SELinuxOption){.user = text_of(options, "user"),
                                      .role = text_of(options, "role"),
                                      .type = text_of(options, "type"),
                                      .level = text_of(options, "level")};
    return options != NULL ? &m->selinux : NULL;
}

/* --- sandboxes -------------------------------------------------------------------------------- */

static bool any_container(yyjson_mut_val *pod,
                          bool (*is)(yyjson_mut_val *pod, yyjson_mut_val *container))
{
    static const char *const lists[] = {"initContainers", "containers", "ephemeralContainers"};
    yyjson_mut_val *spec = kube_json_get(pod, "spec");

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        JSON_EACH(container, kube_json_get(spec, lists[i])) {
            if (is(pod, container)) {
                return true;
            }
        }
    }
    return false;
}

static bool is_privileged(yyjson_mut_val *pod, yyjson_mut_val *container)
{
    (void)pod;
    return kube_json_get_bool(kube_json_get(container, "securityContext"), "privileged");
}

int cri_sandbox_security(const struct cri_confinement *node,
                         yyjson_mut_val *pod,
                         struct arena *arena,
                         Cri__LinuxSandboxSecurityContext **ret,
                         struct kvs_error *error)
{
    struct making *m = arena_alloc(arena, sizeof *m);
    Cri__LinuxSandboxSecurityContext *to = arena_calloc(arena, 1, sizeof *to);

    if (m == NULL || to == NULL) {
        return KVS_E_NOMEM;
    }
    *m = (struct making){.node = node, .pod = pod, .arena = arena, .error = error};
    to->privileged = any_container(pod, is_privileged);
    to->namespace_options = namespaces_of(m);
    to->selinux_options = selinux_of(m);
    to->supplemental_groups = groups_of(m, &to->n_supplemental_groups);
    to->supplemental_groups_policy = groups_policy_of(m);
    to->run_as_user = number_of(m, "runAsUser", &m->user);
    /* Runtimes refuse a group without a user, and the user of the pause image is not known. */
    to->run_as_group = to->run_as_user != NULL ? number_of(m, "runAsGroup", &m->group) : NULL;
    m->seccomp.profile_type = CRI__PROFILE_TYPE__RuntimeDefault;
    to->seccomp = &m->seccomp;
    *ret = to;
    return m->err;
}

/* --- profiles --------------------------------------------------------------------------------- */

static Cri__ProfileType profile_type_of(yyjson_mut_val *profile)
{
    if (kube_json_is(profile, "type", "Unconfined")) {
        return CRI__PROFILE_TYPE__Unconfined;
    }
    if (kube_json_is(profile, "type", "Localhost")) {
        return CRI__PROFILE_TYPE__Localhost;
    }
    return CRI__PROFILE_TYPE__RuntimeDefault;
}

static Cri__SecurityProfile *seccomp_of(struct making *m)
{
    yyjson_mut_val *profile = setting(m, "seccompProfile");
    Cri__SecurityProfile *to = &m->seccomp;

    to->profile_type = profile_type_of(profile);
    if (profile == NULL && !m->node->seccomp_default) {
        to->profile_type = CRI__PROFILE_TYPE__Unconfined;
    }
    if (to->profile_type == CRI__PROFILE_TYPE__Localhost) {
        to->localhost_ref = arena_printf(m->arena, "%s/seccomp/%s", m->node->root_dir,
                                         text_of(profile, "localhostProfile"))
                                .data;
        if (to->localhost_ref == NULL) {
            m->err = KVS_E_NOMEM;
        }
    }
    return to;
}

/* The container's field takes precedence, then its annotation, then the pod's field. `ret_name` is
 * the name of a Localhost profile. False if none is set. */
static bool find_apparmor(yyjson_mut_val *pod,
                          yyjson_mut_val *container,
                          Cri__ProfileType *ret_type,
                          struct kvs_view *ret_name)
{
    yyjson_mut_val *own =
        kube_json_get(kube_json_get(container, "securityContext"), "appArmorProfile");
    yyjson_mut_val *profile =
        setting(&(struct making){.pod = pod, .container = container}, "appArmorProfile");
    char key[sizeof APPARMOR_ANNOTATION + 64];
    struct kvs_view text;

    (void)snprintf(key, sizeof key, APPARMOR_ANNOTATION "%s", text_of(container, "name"));
    text = kube_json_get_str(kube_meta_annotations(pod), key);
    if (kube_json_is_set(own) || text.len == 0) {
        *ret_type = profile_type_of(profile);
        *ret_name = kube_json_get_str(profile, "localhostProfile");
        return profile != NULL;
    }
    *ret_name = view_str("");
    if (strncmp(text.data, LOCALHOST, strlen(LOCALHOST)) == 0) {
        *ret_type = CRI__PROFILE_TYPE__Localhost;
        *ret_name =
            view_make((const char *)text.data + strlen(LOCALHOST), text.len - strlen(LOCALHOST));
    } else if (view_equal_str(text, "unconfined")) {
        *ret_type = CRI__PROFILE_TYPE__Unconfined;
    } else {
        *ret_type = CRI__PROFILE_TYPE__RuntimeDefault;
    }
    return true;
}

static bool needs_apparmor(yyjson_mut_val *pod, yyjson_mut_val *container)
{
    Cri__ProfileType type;
    struct kvs_view name;

    return find_apparmor(pod, container, &type, &name) && type != CRI__PROFILE_TYPE__Unconfined;
}

bool cri_needs_apparmor(yyjson_mut_val *pod)
{
    return any_container(pod, needs_apparmor);
}

/* Some runtimes read only the deprecated text, `apparmor_profile`. */
static void take_apparmor(struct making *m, Cri__LinuxContainerSecurityContext *to)
{
    struct kvs_view name;

    if (!find_apparmor(m->pod, m->container, &m->apparmor.profile_type, &name)) {
        return;
    }
    to->apparmor = &m->apparmor;
    if (m->apparmor.profile_type == CRI__PROFILE_TYPE__Unconfined) {
        to->apparmor_profile = "unconfined";
    } else if (!m->node->apparmor) {
        refuse(m, CRI_NO_APPARMOR);
    } else if (m->apparmor.profile_type == CRI__PROFILE_TYPE__RuntimeDefault) {
        to->apparmor_profile = "runtime/default";
    } else if (name.len == 0 || kubelet_has_nul(name)) {
        refuse(m, "Cannot enforce AppArmor: the profile's name is empty or contains a NUL byte");
    } else {
        m->apparmor.localhost_ref = name.data;
        to->apparmor_profile = arena_printf(m->arena, LOCALHOST "%s", (const char *)name.data).data;
        if (to->apparmor_profile == NULL) {
            m->err = KVS_E_NOMEM;
        }
    }
}

/* --- containers ------------------------------------------------------------------------------- */

static void check_mounts(struct making *m)
{
    yyjson_mut_arr_iter iter =
        yyjson_mut_arr_iter_with(kube_json_get(m->container, "volumeMounts"));
    yyjson_mut_val *mount;

    while (!m->node->recursive_mounts && (mount = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (kube_json_is(mount, "recursiveReadOnly", "Enabled")) {
            refuse(m,
                   "failed to resolve recursive read-only mode: volume \"%s\" requested recursive "
                   "read-only mode, but it is not supported by the runtime",
                   text_of(mount, "name"));
        }
    }
}

/* Runtimes refuse a group without a user, so the image's user is named if the pod names none. */
static void
take_user(struct making *m, const Cri__Image *image, Cri__LinuxContainerSecurityContext *to)
{
    to->run_as_user = number_of(m, "runAsUser", &m->user);
    to->run_as_group = number_of(m, "runAsGroup", &m->group);
    if (to->run_as_user != NULL) {
        return;
    }
    if (image != NULL && image->uid == NULL && image->username[0] != '\0') {
        to->run_as_username = image->username;
        return;
    }
    m->user.value = image != NULL && image->uid != NULL ? image->uid->value : 0;
    to->run_as_user = &m->user;
}

static void check_non_root(struct making *m, const Cri__LinuxContainerSecurityContext *c)
{
    char why[200];

    if (!yyjson_mut_is_true(setting(m, "runAsNonRoot")) ||
        (c->run_as_user != NULL && c->run_as_user->value != 0)) {
        return;
    }
    if (c->run_as_user == NULL) {
        (void)snprintf(why, sizeof why,
                       "container has runAsNonRoot and image has non-numeric user (%.64s), cannot "
                       "verify user is non-root",
                       c->run_as_username);
    } else {
        (void)snprintf(why, sizeof why, "%s",
                       setting(m, "runAsUser") != NULL
                           ? "container's runAsUser breaks non-root policy"
                           : "container has runAsNonRoot and image will run as root");
    }
    refuse(m, "%s (pod: \"%s_%s(%s)\", container: %s)", why,
           (const char *)kube_meta_name(m->pod).data,
           (const char *)kube_meta_namespace(m->pod).data, (const char *)kube_meta_uid(m->pod).data,
           text_of(m->container, "name"));
}

static Cri__Capability *capabilities_of(struct making *m, yyjson_mut_val *lists)
{
    Cri__Capability *to = &m->capabilities;

    to->add_capabilities = texts_of(m, kube_json_get(lists, "add"), &to->n_add_capabilities);
    to->drop_capabilities = texts_of(m, kube_json_get(lists, "drop"), &to->n_drop_capabilities);
    return kube_json_is_set(lists) ? to : NULL;
}

int cri_container_security(const struct cri_confinement *node,
                           yyjson_mut_val *pod,
                           yyjson_mut_val *container,
                           const Cri__Image *image,
                           struct arena *arena,
                           Cri__LinuxContainerSecurityContext **ret,
                           struct kvs_error *error)
{
    yyjson_mut_val *context = kube_json_get(container, "securityContext");
    struct making *m = arena_alloc(arena, sizeof *m);
    Cri__LinuxContainerSecurityContext *to = arena_calloc(arena, 1, sizeof *to);

    if (m == NULL || to == NULL) {
        return KVS_E_NOMEM;
    }
    *m = (struct making){
        .node = node, .pod = pod, .container = container, .arena = arena, .error = error};
    to->privileged = is_privileged(pod, container);
    to->readonly_rootfs = kube_json_get_bool(context, "readOnlyRootFilesystem");
    to->no_new_privs = yyjson_mut_is_false(kube_json_get(context, "allowPrivilegeEscalation"));
    to->capabilities = capabilities_of(m, kube_json_get(context, "capabilities"));
    to->namespace_options = namespaces_of(m);
    to->selinux_options = selinux_of(m);
    to->supplemental_groups = groups_of(m, &to->n_supplemental_groups);
    to->supplemental_groups_policy = groups_policy_of(m);
    to->seccomp = seccomp_of(m);
    /* Runtimes skip these for privileged containers. No API server has validated a static pod. */
    if (node->users == NULL || !kube_json_is(context, "procMount", "Unmasked")) {
        to->masked_paths = masked;
        to->n_masked_paths = ARRAY_LEN(masked);
        to->readonly_paths = readonly;
        to->n_readonly_paths = ARRAY_LEN(readonly);
    }
    take_apparmor(m, to);
    check_mounts(m);
    take_user(m, image, to);
    check_non_root(m, to);
    *ret = to;
    return m->err;
}
