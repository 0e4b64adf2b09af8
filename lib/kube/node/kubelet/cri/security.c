#include "kube/node/kubelet/cri/security.h"

#include <stdio.h>
#include <string.h>

#include "base/arena.h"
#include "base/attr.h"
#include "base/error.h"
#include "base/view.h"
#include "kube/node/kubelet/pod/nul.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/pod/containers.h"

#define APPARMOR_ANNOTATION "container.apparmor.security.beta.kubernetes.io/"
#define LOCALHOST           "localhost/"

static const char *masked[] = {
    "/proc/asound",     "/proc/acpi",        "/proc/interrupts",
    "/proc/kcore",      "/proc/keys",        "/proc/latency_stats",
    "/proc/timer_list", "/proc/timer_stats", "/proc/sched_debug",
    "/proc/scsi",       "/sys/firmware",     "/sys/devices/virtual/powercap"};
static const char *readonly[] = {"/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys",
                                 "/proc/sysrq-trigger"};

/* A security context under construction, with the messages that it points to. */
struct making {
    const struct cri_confinement *node;
    struct corev1_pod pod;
    struct corev1_container container; /* absent: the sandbox */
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

#define TEXT_OF(...) cri_text(FIELD_TEXT(__VA_ARGS__).data)

#define OF_POD(m, name) FIELD((m)->pod, spec, securityContext, name)

/* The container's, else the pod's. */
#define SETTING(m, name)                                                                           \
    (FIELD_IS_SET((m)->container, securityContext, name)                                           \
         ? FIELD((m)->container, securityContext, name)                                            \
         : OF_POD(m, name))

static Cri__Int64Value *number_of(struct field_int value, Cri__Int64Value *to)
{
    to->value = field_int(value, 0);
    return kube_json_is_set(value.json) ? to : NULL;
}

static const char **texts_of(struct making *m, struct field_text_items list, size_t *ret_n)
{
    const char **items = arena_calloc(m->arena, yyjson_mut_arr_size(list.json), sizeof *items);

    ITEMS_EACH(item, list) {
        items[(*ret_n)++] = field_text(item).data;
    }
    return items;
}

/* --- what sandboxes and containers share ------------------------------------------------------ */

static int64_t *groups_of(struct making *m, size_t *ret_n)
{
    struct field_int_items more = OF_POD(m, supplementalGroups);
    struct field_int fs_group = OF_POD(m, fsGroup);
    int64_t *groups = arena_calloc(
        m->arena, yyjson_mut_arr_size(more.json) + 1 + m->node->n_volume_groups, sizeof *groups);

    if (kube_json_is_set(fs_group.json)) {
        groups[(*ret_n)++] = field_int(fs_group, 0);
    }
    ITEMS_EACH(group, more) {
        groups[(*ret_n)++] = field_int(group, 0);
    }
    for (size_t i = 0; i < m->node->n_volume_groups; i++) {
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
    if (!field_is(OF_POD(m, supplementalGroupsPolicy), "Strict")) {
        return CRI__SUPPLEMENTAL_GROUPS_POLICY__Merge;
    }
    if (!m->node->strict_groups) {
        m->err =
            error_set(m->error, KVS_E_INVALID,
                      "supplementalGroupsPolicy Strict is not supported by the container runtime");
    }
    return CRI__SUPPLEMENTAL_GROUPS_POLICY__Strict;
}

static Cri__NamespaceOption *namespaces_of(struct making *m)
{
    struct corev1_pod_spec spec = FIELD(m->pod, spec);
    Cri__NamespaceOption *to = &m->namespaces; /* zero is the pod's namespace */

    to->userns_options = m->node->users;
    if (FIELD_IS_FALSE(spec, hostUsers) && to->userns_options == NULL) {
        m->err = error_set(m->error, KVS_E_INVALID,
                           "spec.hostUsers is false, but user namespaces are not available");
    }
    if (FIELD_IS_TRUE(spec, hostNetwork)) {
        to->network = CRI__NAMESPACE_MODE__NODE;
    }
    if (FIELD_IS_TRUE(spec, hostIPC)) {
        to->ipc = CRI__NAMESPACE_MODE__NODE;
    }
    if (FIELD_IS_TRUE(spec, hostPID)) {
        to->pid = CRI__NAMESPACE_MODE__NODE;
    } else if (!FIELD_IS_TRUE(spec, shareProcessNamespace)) {
        to->pid = CRI__NAMESPACE_MODE__CONTAINER;
    }
    return to;
}

static Cri__SELinuxOption *selinux_of(struct making *m)
{
    struct corev1_se_linux_options options = SETTING(m, seLinuxOptions);

    m->selinux = (Cri__SELinuxOption){.user = TEXT_OF(options, user),
                                      .role = TEXT_OF(options, role),
                                      .type = TEXT_OF(options, type),
                                      .level = TEXT_OF(options, level)};
    return kube_json_is_set(options.json) ? &m->selinux : NULL;
}

/* --- sandboxes -------------------------------------------------------------------------------- */

int cri_sandbox_security(const struct cri_confinement *node,
                         yyjson_mut_val *pod,
                         struct arena *arena,
                         Cri__LinuxSandboxSecurityContext **ret,
                         struct kvs_error *error)
{
    struct making *m = arena_alloc(arena, sizeof *m);
    Cri__LinuxSandboxSecurityContext *to = arena_calloc(arena, 1, sizeof *to);

    *m = (struct making){.node = node, .pod.json = pod, .arena = arena, .error = error};
    POD_EACH_CONTAINER(container, FIELD(m->pod, spec)) {
        to->privileged |= FIELD_IS_TRUE(container, securityContext, privileged);
    }
    to->namespace_options = namespaces_of(m);
    to->selinux_options = selinux_of(m);
    to->supplemental_groups = groups_of(m, &to->n_supplemental_groups);
    to->supplemental_groups_policy = groups_policy_of(m);
    to->run_as_user = number_of(SETTING(m, runAsUser), &m->user);
    /* Runtimes refuse a group without a user, and the user of the pause image is not known. */
    to->run_as_group =
        to->run_as_user != NULL ? number_of(SETTING(m, runAsGroup), &m->group) : NULL;
    m->seccomp.profile_type = CRI__PROFILE_TYPE__RuntimeDefault;
    to->seccomp = &m->seccomp;
    *ret = to;
    return m->err;
}

/* --- profiles --------------------------------------------------------------------------------- */

static Cri__ProfileType profile_type_of(struct field_text type)
{
    if (field_is(type, "Unconfined")) {
        return CRI__PROFILE_TYPE__Unconfined;
    }
    if (field_is(type, "Localhost")) {
        return CRI__PROFILE_TYPE__Localhost;
    }
    return CRI__PROFILE_TYPE__RuntimeDefault;
}

static Cri__SecurityProfile *seccomp_of(struct making *m)
{
    struct corev1_seccomp_profile profile = SETTING(m, seccompProfile);
    Cri__SecurityProfile *to = &m->seccomp;

    to->profile_type = profile_type_of(FIELD(profile, type));
    if (!kube_json_is_set(profile.json) && !m->node->seccomp_default) {
        to->profile_type = CRI__PROFILE_TYPE__Unconfined;
    }
    if (to->profile_type == CRI__PROFILE_TYPE__Localhost) {
        to->localhost_ref = arena_printf(m->arena, "%s/seccomp/%s", m->node->root_dir,
                                         TEXT_OF(profile, localhostProfile))
                                .data;
    }
    return to;
}

/* The container's field takes precedence, then its annotation, then the pod's field. `ret_name` is
 * the name of a Localhost profile. False if none is set. */
static bool
find_apparmor(const struct making *m, Cri__ProfileType *ret_type, struct kvs_view *ret_name)
{
    struct corev1_app_armor_profile profile = SETTING(m, appArmorProfile);
    char key[sizeof APPARMOR_ANNOTATION + 64];
    struct kvs_view text;

    (void)snprintf(key, sizeof key, APPARMOR_ANNOTATION "%s", TEXT_OF(m->container, name));
    text = kube_json_get_str(kube_meta_annotations(m->pod.json), key);
    if (FIELD_IS_SET(m->container, securityContext, appArmorProfile) || text.len == 0) {
        *ret_type = profile_type_of(FIELD(profile, type));
        *ret_name = FIELD_TEXT(profile, localhostProfile);
        return kube_json_is_set(profile.json);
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

bool cri_needs_apparmor(yyjson_mut_val *pod)
{
    struct making m = {.pod.json = pod};
    Cri__ProfileType type;
    struct kvs_view name;

    POD_EACH_CONTAINER(container, FIELD(m.pod, spec)) {
        m.container = container;
        if (find_apparmor(&m, &type, &name) && type != CRI__PROFILE_TYPE__Unconfined) {
            return true;
        }
    }
    return false;
}

/* Some runtimes read only the deprecated text, `apparmor_profile`. */
static void take_apparmor(struct making *m, Cri__LinuxContainerSecurityContext *to)
{
    struct kvs_view name;

    if (!find_apparmor(m, &m->apparmor.profile_type, &name)) {
        return;
    }
    to->apparmor = &m->apparmor;
    if (m->apparmor.profile_type == CRI__PROFILE_TYPE__Unconfined) {
        to->apparmor_profile = "unconfined";
    } else if (!m->node->apparmor) {
        m->err = error_set(m->error, KVS_E_INVALID, CRI_NO_APPARMOR);
    } else if (m->apparmor.profile_type == CRI__PROFILE_TYPE__RuntimeDefault) {
        to->apparmor_profile = "runtime/default";
    } else if (name.len == 0 || kubelet_has_nul(name)) {
        m->err = error_set(
            m->error, KVS_E_INVALID,
            "Cannot enforce AppArmor: the profile's name is empty or contains a NUL byte");
    } else {
        m->apparmor.localhost_ref = name.data;
        to->apparmor_profile = arena_printf(m->arena, LOCALHOST "%s", (const char *)name.data).data;
    }
}

/* --- containers ------------------------------------------------------------------------------- */

static void check_mounts(struct making *m)
{
    FIELD_EACH(mount, m->container, volumeMounts) {
        if (!m->node->recursive_mounts && field_is(FIELD(mount, recursiveReadOnly), "Enabled")) {
            m->err = error_set(
                m->error, KVS_E_INVALID,
                "failed to resolve recursive read-only mode: volume \"%s\" requested recursive "
                "read-only mode, but it is not supported by the runtime",
                TEXT_OF(mount, name));
        }
    }
}

/* Runtimes refuse a group without a user, so the image's user is named if the pod names none. */
static void
take_user(struct making *m, const Cri__Image *image, Cri__LinuxContainerSecurityContext *to)
{
    to->run_as_user = number_of(SETTING(m, runAsUser), &m->user);
    to->run_as_group = number_of(SETTING(m, runAsGroup), &m->group);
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

    if (!field_is_true(SETTING(m, runAsNonRoot)) ||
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
                       kube_json_is_set(SETTING(m, runAsUser).json)
                           ? "container's runAsUser breaks non-root policy"
                           : "container has runAsNonRoot and image will run as root");
    }
    m->err = error_set(m->error, KVS_E_INVALID, "%s (pod: \"%s_%s(%s)\", container: %s)", why,
                       (const char *)kube_meta_name(m->pod.json).data,
                       (const char *)kube_meta_namespace(m->pod.json).data,
                       (const char *)kube_meta_uid(m->pod.json).data, TEXT_OF(m->container, name));
}

static Cri__Capability *capabilities_of(struct making *m, struct corev1_capabilities lists)
{
    Cri__Capability *to = &m->capabilities;

    to->add_capabilities = texts_of(m, FIELD(lists, add), &to->n_add_capabilities);
    to->drop_capabilities = texts_of(m, FIELD(lists, drop), &to->n_drop_capabilities);
    return kube_json_is_set(lists.json) ? to : NULL;
}

int cri_container_security(const struct cri_confinement *node,
                           yyjson_mut_val *pod,
                           yyjson_mut_val *container,
                           const Cri__Image *image,
                           struct arena *arena,
                           Cri__LinuxContainerSecurityContext **ret,
                           struct kvs_error *error)
{
    struct corev1_security_context context =
        FIELD(JSON_AS(corev1_container, container), securityContext);
    struct making *m = arena_alloc(arena, sizeof *m);
    Cri__LinuxContainerSecurityContext *to = arena_calloc(arena, 1, sizeof *to);

    *m = (struct making){
        .node = node, .pod.json = pod, .container.json = container, .arena = arena, .error = error};
    to->privileged = FIELD_IS_TRUE(context, privileged);
    to->readonly_rootfs = FIELD_IS_TRUE(context, readOnlyRootFilesystem);
    to->no_new_privs = FIELD_IS_FALSE(context, allowPrivilegeEscalation);
    to->capabilities = capabilities_of(m, FIELD(context, capabilities));
    to->namespace_options = namespaces_of(m);
    to->selinux_options = selinux_of(m);
    to->supplemental_groups = groups_of(m, &to->n_supplemental_groups);
    to->supplemental_groups_policy = groups_policy_of(m);
    to->seccomp = seccomp_of(m);
    /* Runtimes skip these for privileged containers. No API server has validated a static pod. */
    if (node->users == NULL || !field_is(FIELD(context, procMount), "Unmasked")) {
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
