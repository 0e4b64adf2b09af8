/* PodSecurity: how much of its node a pod may touch, by labels of its namespace:
 * pod-security.kubernetes.io/enforce (refuses) and .../warn: privileged, baseline or restricted.
 *
 * The standards are tables of rules, in the order in which Kubernetes tells what breaks them. */
#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "kube/admission/admission_int.h"
#include "kube/meta/object_meta.h"

enum security_level { SECURITY_PRIVILEGED, SECURITY_BASELINE, SECURITY_RESTRICTED };

/* Texts that a rule has found, quoted and in their order: `"a", "b"`. */
struct found {
    struct buf text;
    size_t n;
};

static void found_add(struct found *f, struct kvs_view text)
{
    buf_append_str(&f->text, f->n == 0 ? "\"" : ", \"");
    buf_append_view(&f->text, text);
    buf_append_str(&f->text, "\"");
    f->n++;
}

/* Each text once. */
static void found_add_once(struct found *f, struct kvs_view text)
{
    enum { NAMED_BYTES_MAX = 4096 }; /* each text is searched for in all before it */
    struct buf quoted;

    if (f->text.len > NAMED_BYTES_MAX) {
        return;
    }
    buf_init(&quoted);
    buf_append_str(&quoted, "\"");
    buf_append_view(&quoted, text);
    buf_append_str(&quoted, "\"");
    f->text.failed = f->text.failed || quoted.failed;
    if (f->text.failed || f->n == 0 ||
        memmem(f->text.data, f->text.len, quoted.data, quoted.len) == NULL) {
        found_add(f, text);
    }
    buf_fini(&quoted);
}

/* --- rules about containers ------------------------------------------------------------------- */

/* True if a container breaks the rule; `values` gets what of. */
typedef bool container_rule_fn(yyjson_mut_val *container, struct found *values);

static yyjson_mut_val *context_of(yyjson_mut_val *container)
{
    return kube_json_get(container, "securityContext");
}

static bool text_in(struct kvs_view text, const char *const *list, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (view_equal_str(text, list[i])) {
            return true;
        }
    }
    return false;
}

/* Capabilities that are added and not in the list. */
static bool
adds_others(yyjson_mut_val *container, const char *const *list, size_t n, struct found *values)
{
    yyjson_mut_val *capabilities = kube_json_get(context_of(container), "capabilities");
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(capabilities, "add"));
    yyjson_mut_val *item;
    bool others = false;

    while ((item = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (!text_in(kube_json_str(item), list, n)) {
            found_add_once(values, kube_json_str(item));
            others = true;
        }
    }
    return others;
}

static bool adds_capabilities(yyjson_mut_val *container, struct found *values)
{
    static const char *const usual[] = {
        "AUDIT_WRITE",      "CHOWN",   "DAC_OVERRIDE", "FOWNER",  "FSETID", "KILL",       "MKNOD",
        "NET_BIND_SERVICE", "SETFCAP", "SETGID",       "SETPCAP", "SETUID", "SYS_CHROOT",
    };

    return adds_others(container, usual, ARRAY_LEN(usual), values);
}

static bool adds_any_capability(yyjson_mut_val *container, struct found *values)
{
    static const char *const harmless[] = {"NET_BIND_SERVICE"};

    return adds_others(container, harmless, ARRAY_LEN(harmless), values);
}

static bool keeps_capabilities(yyjson_mut_val *container, struct found *values)
{
    yyjson_mut_val *capabilities = kube_json_get(context_of(container), "capabilities");
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(capabilities, "drop"));
    yyjson_mut_val *item;

    (void)values;
    while ((item = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (view_equal_str(kube_json_str(item), "ALL")) {
            return false;
        }
    }
    return true;
}

static bool is_privileged(yyjson_mut_val *container, struct found *values)
{
    (void)values;
    return kube_json_get_bool(context_of(container), "privileged");
}

static bool may_escalate(yyjson_mut_val *container, struct found *values)
{
    (void)values;
    return !yyjson_mut_is_false(kube_json_get(context_of(container), "allowPrivilegeEscalation"));
}

static bool shows_proc(yyjson_mut_val *container, struct found *values)
{
    struct kvs_view type = kube_json_get_str(context_of(container), "procMount");

    if (type.len == 0 || view_equal_str(type, "Default")) {
        return false;
    }
    found_add_once(values, type);
    return true;
}

/* --- the judgement ---------------------------------------------------------------------------- */

struct security {
    yyjson_mut_val *spec;
    struct buf text; /* `privileged (container "c" must not ...), hostPort (...)` */
    bool failed;
};

/* `detail` is ended. */
static void security_say(struct security *s, const char *reason, struct buf *detail)
{
    buf_printf(&s->text, "%s%s (", s->text.len == 0 ? "" : ", ", reason);
    buf_append_view(&s->text, buf_view(detail));
    buf_append_str(&s->text, ")");
    s->failed = s->failed || detail->failed || s->text.failed;
    buf_fini(detail);
}

static const char *const lists[] = {"initContainers", "containers", "ephemeralContainers"};

/* The containers that break a rule. */
static void security_find(struct security *s,
                          container_rule_fn *breaks,
                          struct found *names,
                          struct found *values)
{
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(s->spec, lists[i]));
        yyjson_mut_val *container;

        while ((container = yyjson_mut_arr_iter_next(&at)) != NULL) {
            if (breaks(container, values)) {
                found_add(names, kube_json_get_str(container, "name"));
            }
        }
    }
    s->failed = s->failed || names->text.failed || values->text.failed;
}

/* `container "c" must not include "X" in securityContext.capabilities.add`; appended if any does.
 */
static void security_containers(struct security *s,
                                container_rule_fn *breaks,
                                const char *before,
                                const char *after,
                                struct buf *detail)
{
    struct found names = {.n = 0};
    struct found values = {.n = 0};

    buf_init(&names.text);
    buf_init(&values.text);
    security_find(s, breaks, &names, &values);
    if (names.n > 0) {
        buf_printf(detail, "%scontainer%s ", detail->len == 0 ? "" : "; ", names.n > 1 ? "s" : "");
        buf_append_view(detail, buf_view(&names.text));
        buf_append_str(detail, before);
        buf_append_view(detail, buf_view(&values.text));
        buf_append_str(detail, after);
    }
    buf_fini(&names.text);
    buf_fini(&values.text);
}

/* --- rules about the pod ---------------------------------------------------------------------- */

static void check_namespaces(struct security *s, struct buf *detail)
{
    static const char *const shared[] = {"hostNetwork", "hostPID", "hostIPC"};

    for (size_t i = 0; i < ARRAY_LEN(shared); i++) {
        if (kube_json_get_bool(s->spec, shared[i])) {
            buf_printf(detail, "%s%s=true", detail->len == 0 ? "" : ", ", shared[i]);
        }
    }
}

static void check_host_paths(struct security *s, struct buf *detail)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(s->spec, "volumes"));
    struct found names = {.n = 0};
    yyjson_mut_val *volume;

    buf_init(&names.text);
    while ((volume = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (kube_json_is_set(kube_json_get(volume, "hostPath"))) {
            found_add(&names, kube_json_get_str(volume, "name"));
        }
    }
    if (names.n > 0) {
        buf_append_str(detail, names.n > 1 ? "volumes " : "volume ");
        buf_append_view(detail, buf_view(&names.text));
    }
    buf_fini(&names.text);
}

/* The first member that is none of the harmless ones: the kind of the volume. */
static struct kvs_view volume_type(yyjson_mut_val *volume)
{
    static const char *const harmless[] = {"name",
                                           "configMap",
                                           "csi",
                                           "downwardAPI",
                                           "emptyDir",
                                           "ephemeral",
                                           "persistentVolumeClaim",
                                           "projected",
                                           "secret"};
    yyjson_mut_obj_iter at = yyjson_mut_obj_iter_with(volume);
    yyjson_mut_val *key;

    while ((key = yyjson_mut_obj_iter_next(&at)) != NULL) {
        if (!text_in(kube_json_str(key), harmless, ARRAY_LEN(harmless))) {
            return kube_json_str(key);
        }
    }
    return view_make(NULL, 0);
}

static void check_volumes(struct security *s, struct buf *detail)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(s->spec, "volumes"));
    struct found names = {.n = 0};
    struct found types = {.n = 0};
    yyjson_mut_val *volume;

    buf_init(&names.text);
    buf_init(&types.text);
    while ((volume = yyjson_mut_arr_iter_next(&at)) != NULL) {
        struct kvs_view type = volume_type(volume);

        if (type.len > 0) {
            found_add(&names, kube_json_get_str(volume, "name"));
            found_add_once(&types, type);
        }
    }
    if (names.n > 0) {
        buf_append_str(detail, names.n > 1 ? "volumes " : "volume ");
        buf_append_view(detail, buf_view(&names.text));
        buf_printf(detail, " %s restricted volume type%s ", names.n > 1 ? "use" : "uses",
                   types.n > 1 ? "s" : "");
        buf_append_view(detail, buf_view(&types.text));
    }
    buf_fini(&names.text);
    buf_fini(&types.text);
}

/* Ports are shown as numbers, each once. */
static bool uses_host_port(yyjson_mut_val *container, struct found *values)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(container, "ports"));
    yyjson_mut_val *port;
    bool uses = false;

    while ((port = yyjson_mut_arr_iter_next(&at)) != NULL) {
        int64_t number = kube_json_get_int(port, "hostPort", 0);

        if (number != 0) {
            buf_printf(&values->text, "%s%lld", values->n == 0 ? "" : ", ", (long long)number);
            values->n++;
            uses = true;
        }
    }
    return uses;
}

static void check_host_ports(struct security *s, struct buf *detail)
{
    struct found names = {.n = 0};
    struct found ports = {.n = 0};

    buf_init(&names.text);
    buf_init(&ports.text);
    security_find(s, uses_host_port, &names, &ports);
    if (names.n > 0) {
        buf_printf(detail, "container%s ", names.n > 1 ? "s" : "");
        buf_append_view(detail, buf_view(&names.text));
        buf_printf(detail, " %s hostPort%s ", names.n > 1 ? "use" : "uses", ports.n > 1 ? "s" : "");
        buf_append_view(detail, buf_view(&ports.text));
    }
    buf_fini(&names.text);
    buf_fini(&ports.text);
}

static void check_sysctls(struct security *s, struct buf *detail)
{
    static const char *const safe[] = {
        "kernel.shm_rmid_forced",
        "net.ipv4.ip_local_port_range",
        "net.ipv4.tcp_syncookies",
        "net.ipv4.ping_group_range",
        "net.ipv4.ip_unprivileged_port_start",
        "net.ipv4.ip_local_reserved_ports",
        "net.ipv4.tcp_keepalive_time",
        "net.ipv4.tcp_fin_timeout",
        "net.ipv4.tcp_keepalive_intvl",
        "net.ipv4.tcp_keepalive_probes",
        "net.ipv4.tcp_rmem",
        "net.ipv4.tcp_wmem",
    };
    yyjson_mut_val *context = context_of(s->spec);
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(context, "sysctls"));
    yyjson_mut_val *item;

    while ((item = yyjson_mut_arr_iter_next(&at)) != NULL) {
        struct kvs_view name = kube_json_get_str(item, "name");

        if (!text_in(name, safe, ARRAY_LEN(safe))) {
            buf_append_str(detail, detail->len == 0 ? "" : ", ");
            buf_append_view(detail, name);
        }
    }
}

/* --- what the pod may say for its containers -------------------------------------------------- */

/* How a security context stands to a setting. */
enum stance { STANCE_SILENT, STANCE_GOOD, STANCE_BAD };

typedef enum stance stance_fn(yyjson_mut_val *context);

static enum stance stance_on_root(yyjson_mut_val *context)
{
    yyjson_mut_val *value = kube_json_get(context, "runAsNonRoot");

    if (!yyjson_mut_is_bool(value)) {
        return STANCE_SILENT;
    }
    return yyjson_mut_get_bool(value) ? STANCE_GOOD : STANCE_BAD;
}

static enum stance stance_on_user(yyjson_mut_val *context)
{
    yyjson_mut_val *value = kube_json_get(context, "runAsUser");

    return yyjson_mut_is_int(value) && yyjson_mut_get_sint(value) == 0 ? STANCE_BAD : STANCE_GOOD;
}

static enum stance stance_on_seccomp(yyjson_mut_val *context)
{
    struct kvs_view type = kube_json_get_str(kube_json_get(context, "seccompProfile"), "type");

    if (type.len == 0) {
        return STANCE_SILENT;
    }
    return view_equal_str(type, "RuntimeDefault") || view_equal_str(type, "Localhost") ? STANCE_GOOD
                                                                                       : STANCE_BAD;
}

/* `pod and container "c" must not ...` if somebody says something bad; else, if neither pod nor
 * container says anything: `pod or container "c" must ...`. `must` NULL: silence is fine. */
static void security_stance(struct security *s,
                            stance_fn *stance,
                            const char *must_not,
                            const char *must,
                            struct buf *detail)
{
    enum stance of_pod = stance(context_of(s->spec));
    struct found bad = {.n = 0};
    struct found silent = {.n = 0};

    buf_init(&bad.text);
    buf_init(&silent.text);
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(s->spec, lists[i]));
        yyjson_mut_val *container;

        while ((container = yyjson_mut_arr_iter_next(&at)) != NULL) {
            enum stance own = stance(context_of(container));

            if (own == STANCE_BAD) {
                found_add(&bad, kube_json_get_str(container, "name"));
            } else if (own == STANCE_SILENT && of_pod != STANCE_GOOD) {
                found_add(&silent, kube_json_get_str(container, "name"));
            }
        }
    }
    if (of_pod == STANCE_BAD || bad.n > 0) {
        buf_append_str(detail, of_pod != STANCE_BAD ? "" : bad.n == 0 ? "pod" : "pod and ");
        buf_append_str(detail, bad.n == 0 ? "" : bad.n == 1 ? "container " : "containers ");
        buf_append_view(detail, buf_view(&bad.text));
        buf_append_str(detail, must_not);
    } else if (silent.n > 0 && must != NULL) {
        buf_append_str(detail, silent.n == 1 ? "pod or container " : "pod or containers ");
        buf_append_view(detail, buf_view(&silent.text));
        buf_append_str(detail, must);
    }
    s->failed = s->failed || bad.text.failed || silent.text.failed;
    buf_fini(&bad.text);
    buf_fini(&silent.text);
}

/* --- the standards ---------------------------------------------------------------------------- */

static void check_usual_capabilities(struct security *s, struct buf *detail)
{
    security_containers(s, adds_capabilities, " must not include ",
                        " in securityContext.capabilities.add", detail);
}

static void check_capabilities(struct security *s, struct buf *detail)
{
    security_containers(s, keeps_capabilities,
                        " must set securityContext.capabilities.drop=[\"ALL\"]", "", detail);
    security_containers(s, adds_any_capability, " must not include ",
                        " in securityContext.capabilities.add", detail);
}

static void check_privileged(struct security *s, struct buf *detail)
{
    security_containers(s, is_privileged, " must not set securityContext.privileged=true", "",
                        detail);
}

static void check_proc(struct security *s, struct buf *detail)
{
    security_containers(s, shows_proc, " must not set securityContext.procMount to ", "", detail);
}

static void check_escalation(struct security *s, struct buf *detail)
{
    security_containers(s, may_escalate, " must set securityContext.allowPrivilegeEscalation=false",
                        "", detail);
}

static void check_loose_seccomp(struct security *s, struct buf *detail)
{
    security_stance(s, stance_on_seccomp,
                    " must not set securityContext.seccompProfile.type to \"Unconfined\"", NULL,
                    detail);
}

static void check_seccomp(struct security *s, struct buf *detail)
{
    security_stance(s, stance_on_seccomp,
                    " must not set securityContext.seccompProfile.type to \"Unconfined\"",
                    " must set securityContext.seccompProfile.type to \"RuntimeDefault\" or "
                    "\"Localhost\"",
                    detail);
}

static void check_root(struct security *s, struct buf *detail)
{
    security_stance(s, stance_on_root, " must not set securityContext.runAsNonRoot=false",
                    " must set securityContext.runAsNonRoot=true", detail);
}

static void check_user(struct security *s, struct buf *detail)
{
    security_stance(s, stance_on_user, " must not set runAsUser=0", NULL, detail);
}

/* A rule holds from one level on, and up to where a stricter one takes its place. */
static const struct {
    const char *reason;
    void (*check)(struct security *s, struct buf *detail);
    enum security_level from;
    enum security_level to;
} rules[] = {
    {"non-default capabilities", check_usual_capabilities, SECURITY_BASELINE, SECURITY_BASELINE},
    {"host namespaces", check_namespaces, SECURITY_BASELINE, SECURITY_RESTRICTED},
    {"hostPath volumes", check_host_paths, SECURITY_BASELINE, SECURITY_BASELINE},
    {"hostPort", check_host_ports, SECURITY_BASELINE, SECURITY_RESTRICTED},
    {"privileged", check_privileged, SECURITY_BASELINE, SECURITY_RESTRICTED},
    {"procMount", check_proc, SECURITY_BASELINE, SECURITY_RESTRICTED},
    {"seccompProfile", check_loose_seccomp, SECURITY_BASELINE, SECURITY_BASELINE},
    {"forbidden sysctls", check_sysctls, SECURITY_BASELINE, SECURITY_RESTRICTED},
    {"allowPrivilegeEscalation != false", check_escalation, SECURITY_RESTRICTED,
     SECURITY_RESTRICTED},
    {"unrestricted capabilities", check_capabilities, SECURITY_RESTRICTED, SECURITY_RESTRICTED},
    {"restricted volume types", check_volumes, SECURITY_RESTRICTED, SECURITY_RESTRICTED},
    {"runAsNonRoot != true", check_root, SECURITY_RESTRICTED, SECURITY_RESTRICTED},
    {"runAsUser=0", check_user, SECURITY_RESTRICTED, SECURITY_RESTRICTED},
    {"seccompProfile", check_seccomp, SECURITY_RESTRICTED, SECURITY_RESTRICTED},
};

static void security_judge(struct security *s, enum security_level level)
{
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        struct buf detail;

        if (level < rules[i].from || level > rules[i].to) {
            continue;
        }
        buf_init(&detail);
        rules[i].check(s, &detail);
        if (detail.len > 0) {
            security_say(s, rules[i].reason, &detail);
        } else {
            s->failed = s->failed || detail.failed;
            buf_fini(&detail);
        }
    }
}

/* --- the plugin ------------------------------------------------------------------------------- */

/* What the labels of a namespace ask for. */
struct security_policy {
    enum security_level level;
    const char *name;
    struct kvs_view version; /* "latest", or "v1.32": rules are the same for all */
};

/* False: nothing that forbids anything. */
static bool security_policy(struct kube_admission *a,
                            const char *mode,
                            const char *version_mode,
                            struct security_policy *ret_policy)
{
    const struct kube_item *namespace =
        admit_get(a, "namespaces", view_str(""), a->route->namespace);
    struct kvs_view level;

    if (namespace == NULL || !kube_item_label(namespace, view_str(mode), &level)) {
        return false;
    }
    *ret_policy =
        (struct security_policy){SECURITY_RESTRICTED, "restricted", VIEW_LITERAL("latest")};
    if (view_equal_str(level, "baseline")) {
        ret_policy->level = SECURITY_BASELINE;
        ret_policy->name = "baseline";
    }
    (void)kube_item_label(namespace, view_str(version_mode), &ret_policy->version);
    return !view_equal_str(level, "privileged");
}

/* What breaks the policy, `baseline:latest": privileged (...)`; "" if nothing does. */
static const char *
security_text(struct kube_admission *a, const struct security_policy *policy, yyjson_mut_val *spec)
{
    struct security s = {.spec = spec};
    struct buf text;
    const char *copy = "";

    buf_init(&s.text);
    buf_init(&text);
    security_judge(&s, policy->level);
    if (s.text.len > 0) {
        buf_printf(&text, "%s:", policy->name);
        buf_append_view(&text, policy->version);
        buf_append_str(&text, "\": ");
        buf_append_view(&text, buf_view(&s.text));
        copy = admit_text(a, buf_view(&text));
    }
    a->edit.failed = a->edit.failed || s.failed || text.failed;
    buf_fini(&s.text);
    buf_fini(&text);
    return copy;
}

/* The specification of the pods that an object is or makes; NULL: it makes none. */
static yyjson_mut_val *security_spec(const struct kube_admission *a)
{
    static const char *const makers[] = {"deployments", "replicasets",  "controllers",
                                         "daemonsets",  "statefulsets", "jobs"};
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");
    const char *storage = a->route->resource->storage;

    if (admit_is(a, "pods")) {
        return spec;
    }
    if (admit_is(a, "cronjobs")) {
        spec = kube_json_get(kube_json_get(spec, "jobTemplate"), "spec");
    } else if (a->route->sub != KUBE_SUB_NONE ||
               !text_in(view_str(storage), makers, ARRAY_LEN(makers))) {
        return NULL;
    }
    return kube_json_get(kube_json_get(spec, "template"), "spec");
}

/* Of a pod only ephemeral containers come later; everything else that counts stays. */
static bool security_refuses(const struct kube_admission *a)
{
    return strcmp(a->route->resource->storage, "pods") == 0 &&
           ((a->operation == KUBE_OPERATION_CREATE && a->route->sub == KUBE_SUB_NONE) ||
            (a->operation == KUBE_OPERATION_UPDATE &&
             a->route->sub == KUBE_SUB_EPHEMERALCONTAINERS));
}

static void security_warn(struct kube_admission *a)
{
    yyjson_mut_val *spec = security_spec(a);
    struct security_policy policy;
    const char *text;

    if (spec == NULL || a->warnings == NULL ||
        (a->operation == KUBE_OPERATION_UPDATE && admit_is(a, "pods")) ||
        !security_policy(a, "pod-security.kubernetes.io/warn",
                         "pod-security.kubernetes.io/warn-version", &policy)) {
        return;
    }
    text = security_text(a, &policy, spec);
    if (text[0] != '\0') {
        buf_printf(a->warnings, "would violate PodSecurity \"%s", text);
        buf_append_u8(a->warnings, 0);
    }
}

void admit_security(struct kube_admission *a)
{
    struct security_policy policy;
    const char *text = "";

    if (security_refuses(a) &&
        security_policy(a, "pod-security.kubernetes.io/enforce",
                        "pod-security.kubernetes.io/enforce-version", &policy)) {
        text = security_text(a, &policy, kube_json_get(a->object, "spec"));
    }
    if (text[0] != '\0') {
        admit_forbid_stale(a, "violates PodSecurity \"%s", text);
    } else if (a->operation != KUBE_OPERATION_DELETE) {
        security_warn(a);
    }
}
