/* The Pod Security Standards up to version 1.37. Messages and their order are those of Kubernetes,
 * since tools read them. */
#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/access/admission/pod_security_finding.h"
#include "kube/access/admission/pod_security_int.h"
#include "kube/object/json/fields.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/quote.h"

/* A value that is allowed from version 1.`since` on. Lists end with a NULL text. */
struct allowed {
    const char *text;
    int64_t since;
};

static bool is_allowed(const struct finding *f, const struct allowed *list, struct kvs_view text)
{
    for (; list->text != NULL; list++) {
        if (view_equal_str(text, list->text)) {
            return f->minor >= list->since;
        }
    }
    return false;
}

/* From 1.25 on, checks of Linux settings leave Windows pods alone. */
static bool is_for_windows(const struct finding *f)
{
    return f->minor >= 25 && field_is(FIELD(f->spec, os, name), "windows");
}

/* From 1.35 on, root in a user namespace does not count as root. */
static bool has_own_users(const struct finding *f)
{
    return f->minor >= 35 && FIELD_IS_FALSE(f->spec, hostUsers);
}

/* --- AppArmor, seccomp and SELinux ------------------------------------------------------------ */

static bool profile_is_loose(struct finding *f, struct field_text type)
{
    bool is_loose = !field_is(type, "RuntimeDefault") && !field_is(type, "Localhost");

    if (is_loose) {
        finding_put(f, &f->values, field_text(type));
    }
    return is_loose;
}

static bool annotation_is_loose(struct kvs_view value, const char *also_allowed)
{
    return !view_equal_str(value, "runtime/default") && !view_starts_with(value, "localhost/") &&
           !view_equal_str(value, also_allowed);
}

static void add_annotation(struct finding *f, struct texts *to, yyjson_mut_val *key)
{
    struct buf text;

    buf_init(&text);
    buf_append_view(&text, kube_json_str(key));
    buf_append_str(&text, "=");
    kube_quote(&text, kube_json_str(yyjson_mut_obj_iter_get_val(key)));
    finding_add_buf(f, to, &text);
}

static bool has_loose_app_armor(struct finding *f, const struct common_settings *s)
{
    return kube_json_is_set(s->app_armor.json) && profile_is_loose(f, FIELD(s->app_armor, type));
}

static void check_app_armor(struct finding *f)
{
    bool in_fields = finding_in_pod(f, has_loose_app_armor);
    struct texts annotations = {0};

    JSON_EACH_KEY(key, f->annotations) {
        if (view_starts_with(kube_json_str(key),
                             "container.apparmor.security.beta.kubernetes.io/") &&
            annotation_is_loose(kube_json_str(yyjson_mut_obj_iter_get_val(key)), "")) {
            add_annotation(f, &annotations, key);
        }
    }
    if (!in_fields && annotations.n == 0) {
        return;
    }
    finding_say_who(f);
    if (annotations.n > 0) {
        finding_say(f, in_fields ? " and " : "");
        finding_say(f, annotations.n == 1 ? "annotation" : "annotations");
    }
    finding_say(f, " must not set AppArmor profile type to ");
    finding_say_values(f);
    finding_say(f, in_fields && annotations.n > 0 ? ", " : "");
    texts_sort(&annotations);
    finding_say_list(f, &annotations, "\"");
    if (f->values.n + annotations.n > 1) {
        f->reason = "forbidden AppArmor profiles";
    }
}

static bool is_any(struct finding *f, struct corev1_container container)
{
    (void)f;
    return container.json != NULL;
}

static void check_seccomp_annotations(struct finding *f)
{
    static const char prefix[] = "container.seccomp.security.alpha.kubernetes.io/";
    const size_t skip = sizeof prefix - 1;

    (void)finding_in_containers(f, is_any);
    texts_sort(&f->names);
    JSON_EACH_KEY(key, f->annotations) {
        struct kvs_view name = kube_json_str(key);
        bool counts =
            view_equal_str(name, "seccomp.security.alpha.kubernetes.io/pod") ||
            (view_starts_with(name, prefix) &&
             texts_have(&f->names, view_make((const char *)name.data + skip, name.len - skip)));

        if (counts && annotation_is_loose(kube_json_str(yyjson_mut_obj_iter_get_val(key)),
                                          "docker/default")) {
            add_annotation(f, &f->values, key);
        }
    }
    if (f->values.n > 0) {
        texts_sort(&f->values);
        finding_say(f, f->values.n == 1 ? "forbidden annotation " : "forbidden annotations ");
        finding_say_list(f, &f->values, "");
    }
}

static bool has_loose_seccomp(struct finding *f, const struct common_settings *s)
{
    return kube_json_is_set(s->seccomp.json) && profile_is_loose(f, FIELD(s->seccomp, type));
}

static void check_seccomp(struct finding *f)
{
    if (f->minor < 19) {
        check_seccomp_annotations(f);
    } else if (finding_in_pod(f, has_loose_seccomp)) {
        finding_say_who(f);
        finding_say(f, " must not set securityContext.seccompProfile.type to ");
        finding_say_values(f);
    }
}

static bool lacks_seccomp(struct finding *f, struct corev1_container container)
{
    return !FIELD_IS_SET(container, securityContext, seccompProfile) &&
           !FIELD_IS_SET(f->spec, securityContext, seccompProfile);
}

static void check_seccomp_is_set(struct finding *f)
{
    if (is_for_windows(f)) {
        return;
    }
    check_seccomp(f);
    if (f->detail.len == 0 && finding_in_containers(f, lacks_seccomp)) {
        finding_say_names(f, "pod or container");
        finding_say(f, " must set securityContext.seccompProfile.type to \"RuntimeDefault\" or "
                       "\"Localhost\"");
    }
}

static bool has_selinux_user(struct finding *f, const struct common_settings *s)
{
    (void)f;
    return FIELD_TEXT(s->selinux, user).len > 0;
}

static bool has_selinux_role(struct finding *f, const struct common_settings *s)
{
    (void)f;
    return FIELD_TEXT(s->selinux, role).len > 0;
}

static bool has_loose_selinux(struct finding *f, const struct common_settings *s)
{
    static const struct allowed types[] = {{"", 0},
                                           {"container_t", 0},
                                           {"container_init_t", 0},
                                           {"container_kvm_t", 0},
                                           {"container_engine_t", 31},
                                           {NULL, 0}};
    struct kvs_view type = FIELD_TEXT(s->selinux, type);

    if (!is_allowed(f, types, type)) {
        finding_put(f, &f->values, type);
        return true;
    }
    return has_selinux_user(f, s) || has_selinux_role(f, s);
}

static void check_selinux(struct finding *f)
{
    bool has_user = finding_in_pod(f, has_selinux_user);
    bool has_role = finding_in_pod(f, has_selinux_role);

    if (!finding_in_pod(f, has_loose_selinux)) {
        return;
    }
    finding_say_who(f);
    finding_say(f, " set forbidden securityContext.seLinuxOptions: ");
    texts_sort(&f->values);
    if (f->values.n > 0) {
        finding_say(f, f->values.n == 1 ? "type " : "types ");
        finding_say_values(f);
        finding_say(f, has_user || has_role ? "; " : "");
    }
    finding_say(f, has_user ? "user may not be set" : "");
    finding_say(f, has_user && has_role ? "; " : "");
    finding_say(f, has_role ? "role may not be set" : "");
}

/* --- capabilities ----------------------------------------------------------------------------- */

static bool
adds_others(struct finding *f, struct corev1_container container, const struct allowed *list)
{
    bool adds = false;

    FIELD_EACH(item, container, securityContext, capabilities, add) {
        if (!is_allowed(f, list, field_text(item))) {
            finding_put(f, &f->values, field_text(item));
            adds = true;
        }
    }
    return adds;
}

static bool adds_unusual(struct finding *f, struct corev1_container container)
{
    static const struct allowed usual[] = {
        {"AUDIT_WRITE", 0}, {"CHOWN", 0},  {"DAC_OVERRIDE", 0},     {"FOWNER", 0},  {"FSETID", 0},
        {"KILL", 0},        {"MKNOD", 0},  {"NET_BIND_SERVICE", 0}, {"SETFCAP", 0}, {"SETGID", 0},
        {"SETPCAP", 0},     {"SETUID", 0}, {"SYS_CHROOT", 0},       {NULL, 0}};

    return adds_others(f, container, usual);
}

static bool adds_any(struct finding *f, struct corev1_container container)
{
    static const struct allowed only[] = {{"NET_BIND_SERVICE", 0}, {NULL, 0}};

    return adds_others(f, container, only);
}

static bool keeps_capabilities(struct finding *f, struct corev1_container container)
{
    (void)f;
    FIELD_EACH(item, container, securityContext, capabilities, drop) {
        if (field_is(item, "ALL")) {
            return false;
        }
    }
    return true;
}

static void check_added(struct finding *f, finding_test_fn *adds)
{
    if (finding_in_containers(f, adds)) {
        finding_say(f, f->detail.len > 0 ? "; " : "");
        finding_say_who(f);
        finding_say(f, " must not include ");
        finding_say_values(f);
        finding_say(f, " in securityContext.capabilities.add");
    }
}

static void check_usual_capabilities(struct finding *f)
{
    check_added(f, adds_unusual);
}

static void check_no_capabilities(struct finding *f)
{
    if (is_for_windows(f)) {
        return;
    }
    if (finding_in_containers(f, keeps_capabilities)) {
        finding_say_who(f);
        finding_say(f, " must set securityContext.capabilities.drop=[\"ALL\"]");
    }
    check_added(f, adds_any);
}

/* --- the host --------------------------------------------------------------------------------- */

static void check_host_namespaces(struct finding *f)
{
    if (FIELD_IS_TRUE(f->spec, hostNetwork)) {
        finding_put(f, &f->values, view_str("hostNetwork=true"));
    }
    if (FIELD_IS_TRUE(f->spec, hostPID)) {
        finding_put(f, &f->values, view_str("hostPID=true"));
    }
    if (FIELD_IS_TRUE(f->spec, hostIPC)) {
        finding_put(f, &f->values, view_str("hostIPC=true"));
    }
    finding_say_list(f, &f->values, "");
}

static bool uses_host_port(struct finding *f, struct corev1_container container)
{
    bool uses = false;

    FIELD_EACH(port, container, ports) {
        int64_t number = field_int(FIELD(port, hostPort), 0);
        struct buf text;

        if (number != 0) {
            buf_init(&text);
            buf_printf(&text, "%lld", (long long)number);
            finding_add_buf(f, &f->values, &text);
            uses = true;
        }
    }
    return uses;
}

static void check_host_ports(struct finding *f)
{
    if (finding_in_containers(f, uses_host_port)) {
        texts_sort(&f->values);
        finding_say_who(f);
        finding_say(f, f->names.n == 1 ? " uses" : " use");
        finding_say(f, f->values.n == 1 ? " hostPort " : " hostPorts ");
        finding_say_list(f, &f->values, "");
    }
}

static void add_host(struct finding *f, struct kvs_view host)
{
    if (host.len > 0) {
        finding_put(f, &f->values, host);
    }
}

static bool calls_other_host(struct finding *f, struct corev1_container container)
{
    const struct corev1_probe probes[] = {FIELD(container, livenessProbe),
                                          FIELD(container, readinessProbe),
                                          FIELD(container, startupProbe)};
    const struct corev1_lifecycle_handler hooks[] = {FIELD(container, lifecycle, postStart),
                                                     FIELD(container, lifecycle, preStop)};
    size_t n_before = f->values.n;

    for (size_t i = 0; i < ARRAY_LEN(probes); i++) {
        add_host(f, FIELD_TEXT(probes[i], httpGet, host));
        add_host(f, FIELD_TEXT(probes[i], tcpSocket, host));
    }
    for (size_t i = 0; i < ARRAY_LEN(hooks); i++) {
        add_host(f, FIELD_TEXT(hooks[i], httpGet, host));
        add_host(f, FIELD_TEXT(hooks[i], tcpSocket, host));
    }
    return f->values.n > n_before;
}

static void check_handler_hosts(struct finding *f)
{
    if (finding_in_containers(f, calls_other_host)) {
        texts_sort(&f->names);
        texts_sort(&f->values);
        finding_say_who(f);
        finding_say(f, f->names.n == 1 ? " uses" : " use");
        finding_say(f,
                    f->values.n == 1 ? " probe or lifecycle host " : " probe or lifecycle hosts ");
        finding_say_values(f);
    }
}

static void check_host_paths(struct finding *f)
{
    FIELD_EACH(volume, f->spec, volumes) {
        if (FIELD_IS_SET(volume, hostPath)) {
            finding_put(f, &f->names, FIELD_TEXT(volume, name));
        }
    }
    if (f->names.n > 0) {
        finding_say_names(f, "volume");
    }
}

/* Empty if the volume has no source of a restricted type. */
static struct kvs_view restricted_source(const struct finding *f, struct corev1_volume volume)
{
    static const struct allowed fields[] = {
        {"name", 0},        {"configMap", 0}, {"csi", 0},
        {"downwardAPI", 0}, {"emptyDir", 0},  {"ephemeral", 0},
        {"projected", 0},   {"secret", 0},    {"persistentVolumeClaim", 0},
        {NULL, 0}};

    JSON_EACH_KEY(key, volume.json) {
        if (!is_allowed(f, fields, kube_json_str(key)) &&
            !(f->latest >= 33 && yyjson_mut_equals_str(key, "image")) &&
            kube_json_is_set(yyjson_mut_obj_iter_get_val(key))) {
            return kube_json_str(key);
        }
    }
    return view_str("");
}

static void check_volume_types(struct finding *f)
{
    FIELD_EACH(volume, f->spec, volumes) {
        struct kvs_view type = restricted_source(f, volume);

        if (type.len > 0) {
            finding_put(f, &f->names, FIELD_TEXT(volume, name));
            finding_put(f, &f->values, type);
        }
    }
    if (f->names.n > 0) {
        texts_sort(&f->values);
        finding_say_names(f, "volume");
        finding_say(f, f->names.n == 1 ? " uses" : " use");
        finding_say(f, f->values.n == 1 ? " restricted volume type " : " restricted volume types ");
        finding_say_values(f);
    }
}

static void check_sysctls(struct finding *f)
{
    static const struct allowed safe[] = {
        {"kernel.shm_rmid_forced", 0},
        {"net.ipv4.ip_local_port_range", 0},
        {"net.ipv4.tcp_syncookies", 0},
        {"net.ipv4.ping_group_range", 0},
        {"net.ipv4.ip_unprivileged_port_start", 0},
        {"net.ipv4.ip_local_reserved_ports", 27},
        {"net.ipv4.tcp_keepalive_time", 29},
        {"net.ipv4.tcp_fin_timeout", 29},
        {"net.ipv4.tcp_keepalive_intvl", 29},
        {"net.ipv4.tcp_keepalive_probes", 29},
        {"net.ipv4.tcp_rmem", 32},
        {"net.ipv4.tcp_wmem", 32},
        {"net.ipv4.tcp_slow_start_after_idle", 37},
        {"net.ipv4.tcp_notsent_lowat", 37},
        {NULL, 0},
    };

    FIELD_EACH(sysctl, f->spec, securityContext, sysctls) {
        if (!is_allowed(f, safe, FIELD_TEXT(sysctl, name))) {
            finding_put(f, &f->values, FIELD_TEXT(sysctl, name));
        }
    }
    finding_say_list(f, &f->values, "");
}

/* --- privileges ------------------------------------------------------------------------------- */

static bool is_privileged(struct finding *f, struct corev1_container container)
{
    (void)f;
    return FIELD_IS_TRUE(container, securityContext, privileged);
}

static void check_privileged(struct finding *f)
{
    if (finding_in_containers(f, is_privileged)) {
        finding_say_who(f);
        finding_say(f, " must not set securityContext.privileged=true");
    }
}

static bool unmasks_proc(struct finding *f, struct corev1_container container)
{
    struct field_text type = FIELD(container, securityContext, procMount);
    bool unmasks = kube_json_is_set(type.json) && !field_is(type, "Default");

    if (unmasks) {
        finding_put(f, &f->values, field_text(type));
    }
    return unmasks;
}

static void check_proc_mount(struct finding *f)
{
    if (finding_in_containers(f, unmasks_proc)) {
        finding_say_who(f);
        finding_say(f, " must not set securityContext.procMount to ");
        finding_say_values(f);
    }
}

static void check_host_proc_mount(struct finding *f)
{
    if (!has_own_users(f)) {
        check_proc_mount(f);
    }
}

static bool is_host_process(struct finding *f, const struct common_settings *s)
{
    (void)f;
    return FIELD_IS_TRUE(s->windows, hostProcess);
}

static void check_host_process(struct finding *f)
{
    if (finding_in_pod(f, is_host_process)) {
        finding_say_who(f);
        finding_say(f, " must not set securityContext.windowsOptions.hostProcess=true");
    }
}

static bool may_escalate(struct finding *f, struct corev1_container container)
{
    return !is_for_windows(f) &&
           !FIELD_IS_FALSE(container, securityContext, allowPrivilegeEscalation);
}

static void check_escalation(struct finding *f)
{
    if (finding_in_containers(f, may_escalate)) {
        finding_say_who(f);
        finding_say(f, " must set securityContext.allowPrivilegeEscalation=false");
    }
}

static bool allows_root(struct finding *f, const struct common_settings *s)
{
    (void)f;
    return field_is_false(s->non_root);
}

static bool lacks_non_root(struct finding *f, struct corev1_container container)
{
    return !FIELD_IS_TRUE(container, securityContext, runAsNonRoot) &&
           !FIELD_IS_TRUE(f->spec, securityContext, runAsNonRoot);
}

static void check_non_root(struct finding *f)
{
    if (has_own_users(f)) {
        return;
    }
    if (finding_in_pod(f, allows_root)) {
        finding_say_who(f);
        finding_say(f, " must not set securityContext.runAsNonRoot=false");
    } else if (finding_in_containers(f, lacks_non_root)) {
        finding_say_names(f, "pod or container");
        finding_say(f, " must set securityContext.runAsNonRoot=true");
    }
}

static bool runs_as_root(struct finding *f, const struct common_settings *s)
{
    (void)f;
    return field_int(s->user, -1) == 0;
}

static void check_user(struct finding *f)
{
    if (!has_own_users(f) && finding_in_pod(f, runs_as_root)) {
        finding_say_who(f);
        finding_say(f, " must not set runAsUser=0");
    }
}

/* --- the standards ---------------------------------------------------------------------------- */

enum { NEVER = -1 };

static const struct {
    const char *reason;
    void (*check)(struct finding *f);
    enum security_level level;
    int64_t since;    /* the minor version that added it */
    int64_t replaced; /* from this version on, a restricted check replaces it */
} checks[] = {
    {"forbidden AppArmor profile", check_app_armor, SECURITY_BASELINE, 0, NEVER},
    {"non-default capabilities", check_usual_capabilities, SECURITY_BASELINE, 0, 22},
    {"host namespaces", check_host_namespaces, SECURITY_BASELINE, 0, NEVER},
    {"hostPath volumes", check_host_paths, SECURITY_BASELINE, 0, 0},
    {"hostPort", check_host_ports, SECURITY_BASELINE, 0, NEVER},
    {"probe or lifecycle host", check_handler_hosts, SECURITY_BASELINE, 34, NEVER},
    {"privileged", check_privileged, SECURITY_BASELINE, 0, NEVER},
    {"procMount", check_host_proc_mount, SECURITY_BASELINE, 0, 35},
    {"seLinuxOptions", check_selinux, SECURITY_BASELINE, 0, NEVER},
    {"seccompProfile", check_seccomp, SECURITY_BASELINE, 0, 19},
    {"forbidden sysctls", check_sysctls, SECURITY_BASELINE, 0, NEVER},
    {"hostProcess", check_host_process, SECURITY_BASELINE, 0, NEVER},
    {"allowPrivilegeEscalation != false", check_escalation, SECURITY_RESTRICTED, 8, NEVER},
    {"unrestricted capabilities", check_no_capabilities, SECURITY_RESTRICTED, 22, NEVER},
    {"procMount", check_proc_mount, SECURITY_RESTRICTED, 35, NEVER},
    {"restricted volume types", check_volume_types, SECURITY_RESTRICTED, 0, NEVER},
    {"runAsNonRoot != true", check_non_root, SECURITY_RESTRICTED, 0, NEVER},
    {"runAsUser=0", check_user, SECURITY_RESTRICTED, 23, NEVER},
    {"seccompProfile", check_seccomp_is_set, SECURITY_RESTRICTED, 19, NEVER},
};

void security_evaluate(struct security_standard standard,
                       int64_t latest,
                       yyjson_mut_val *pod,
                       bool details,
                       struct buf *to)
{
    int64_t minor = standard.is_pinned && standard.minor < latest ? standard.minor : latest;
    size_t start = to->len;
    ARENA(arena);

    for (size_t i = 0; i < ARRAY_LEN(checks); i++) {
        struct finding f = {.spec = FIELD(JSON_AS(corev1_pod, pod), spec),
                            .annotations = kube_meta_annotations(pod),
                            .minor = minor,
                            .latest = latest,
                            .arena = &arena,
                            .reason = checks[i].reason};
        bool is_replaced = standard.level == SECURITY_RESTRICTED && checks[i].replaced != NEVER &&
                           minor >= checks[i].replaced;

        if (standard.level < checks[i].level || minor < checks[i].since || is_replaced) {
            continue;
        }
        buf_init(&f.detail);
        checks[i].check(&f);
        if (f.detail.len > 0) {
            buf_printf(to, "%s%s%s", to->len > start ? ", " : "", f.reason, details ? " (" : "");
            buf_append_view(to, details ? buf_view(&f.detail) : view_str(""));
            buf_append_str(to, details ? ")" : "");
        }
        to->failed = to->failed || f.detail.failed;
        buf_fini(&f.detail);
    }
}
