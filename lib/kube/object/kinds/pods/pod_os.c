/* Validation of Windows options, and of fields that are forbidden on Windows or on Linux. */
#include <ctype.h>
#include <string.h>

#include "kube/object/kinds/pods/pod_int.h"

/* --- the user's name -------------------------------------------------------------------------- */

static bool has_any(struct kvs_view text, const char *signs)
{
    const char *at = text.data;

    for (size_t i = 0; i < text.len; i++) {
        if (at[i] != '\0' && strchr(signs, at[i]) != NULL) {
            return true;
        }
    }
    return false;
}

static bool is_netbios(struct kvs_view domain)
{
    enum { LONGEST = 15 };

    return domain.len > 0 && domain.len <= LONGEST && ((const char *)domain.data)[0] != '.' &&
           !has_any(domain, "\\/:*?\"<>|");
}

/* Labels of letters, digits and dashes, each at most 63 long. */
static bool is_domain(struct kvs_view domain)
{
    enum { LABEL_MAX = 63 };
    const char *at = domain.data;
    size_t begin = 0;

    for (size_t i = 0; i <= domain.len; i++) {
        if (i < domain.len && at[i] != '.') {
            if (isalnum((unsigned char)at[i]) == 0 && at[i] != '-') {
                return false;
            }
            continue;
        }
        if (i == begin || i - begin > LABEL_MAX || at[begin] == '-' || at[i - 1] == '-') {
            return false;
        }
        begin = i + 1;
    }
    return true;
}

static const char *wrong_domain(struct kvs_view domain)
{
    enum { LONGEST = 256 };

    if (domain.len >= LONGEST) {
        return "runAsUserName's Domain length must be under 256 characters";
    }
    return is_netbios(domain) || is_domain(domain)
               ? NULL
               : "runAsUserName's Domain doesn't match the NetBios nor the DNS format";
}

static void check_user(const struct check *options, struct kvs_view name, struct kvs_view user)
{
    enum { LONGEST = 104 };
    struct kube_bad_value value = kube_bad_string(name);
    const char *at = user.data;
    size_t dots = 0;

    while (dots < user.len && (at[dots] == '.' || at[dots] == ' ')) {
        dots++;
    }
    if (user.len == 0) {
        check_say(options, "runAsUserName", value, "runAsUserName's User cannot be empty");
    } else if (user.len > LONGEST) {
        check_say(options, "runAsUserName", value,
                  "runAsUserName's User length must not be longer than 104 characters");
    }
    if (user.len > 0 && dots == user.len) {
        check_say(options, "runAsUserName", value,
                  "runAsUserName's User cannot contain only periods or spaces");
    }
    if (has_any(user, "\"/\\:;|=,+*?<>@[]")) {
        check_say(options, "runAsUserName", value,
                  "runAsUserName's User cannot contain the following characters: "
                  "\"/\\:;|=,+*?<>@[]");
    }
}

static bool has_control(struct kvs_view text)
{
    const unsigned char *at = text.data;

    for (size_t i = 0; i < text.len; i++) {
        if (iscntrl(at[i]) != 0) {
            return true;
        }
    }
    return false;
}

/* DOMAIN\user, or the user alone. */
static void check_user_name(const struct check *options)
{
    struct kvs_view name = pod_text(options->object, "runAsUserName");
    const char *slash = memchr(name.data, '\\', name.len);
    size_t domain = slash == NULL ? 0 : (size_t)(slash - (const char *)name.data);
    size_t user = slash == NULL ? 0 : domain + 1;
    const char *why = NULL;

    if (!yyjson_mut_is_str(kube_json_get(options->object, "runAsUserName"))) {
        return;
    }
    if (name.len == 0) {
        why = "runAsUserName cannot be an empty string";
    } else if (has_control(name)) {
        why = "runAsUserName cannot contain control characters";
    } else if (slash != NULL && memchr(slash + 1, '\\', name.len - user) != NULL) {
        why = "runAsUserName cannot contain more than one backslash";
    }
    if (why == NULL) {
        why = slash == NULL ? NULL : wrong_domain(view_make(name.data, domain));
        if (why != NULL) {
            check_say(options, "runAsUserName", kube_bad_string(name), why);
        }
        check_user(options, name, view_make((const char *)name.data + user, name.len - user));
        return;
    }
    check_say(options, "runAsUserName", kube_bad_string(name), why);
}

void pod_check_windows_options(const struct check *context)
{
    enum { SPEC_MAX = 64 * 1024 };
    static const char name[] = "gmsaCredentialSpec";
    struct kube_path path;
    struct check options;
    struct kvs_view spec;

    check_enter(context, "windowsOptions", &path, &options);
    spec = pod_text(options.object, name);
    if (yyjson_mut_is_str(kube_json_get(options.object, "gmsaCredentialSpecName"))) {
        check_text(&options, "gmsaCredentialSpecName",
                   pod_text(options.object, "gmsaCredentialSpecName"), kube_name_dns1123_subdomain);
    }
    if (yyjson_mut_is_str(kube_json_get(options.object, name)) && spec.len == 0) {
        check_say(&options, name, kube_bad_string(spec),
                  "gmsaCredentialSpec cannot be an empty string");
    } else if (spec.len > SPEC_MAX) {
        check_say(&options, name, kube_bad_string(spec),
                  "gmsaCredentialSpec size must be under 64 KiB");
    }
    check_user_name(&options);
}

/* --- host processes --------------------------------------------------------------------------- */

struct host_processes {
    yyjson_mut_val *of_pod;
    size_t n;
    size_t n_containers;
};

static yyjson_mut_val *host_process(yyjson_mut_val *object)
{
    yyjson_mut_val *context = kube_json_get(object, "securityContext");

    return kube_json_get(kube_json_get(context, "windowsOptions"), "hostProcess");
}

static void count_host_process(const struct check *container, void *ctx)
{
    struct host_processes *all = ctx;
    yyjson_mut_val *own = host_process(container->object);
    struct kube_path context = kube_path_child(container->path, "securityContext");
    struct kube_path options = kube_path_child(&context, "windowsOptions");
    struct check at = *container;

    at.path = &options;
    all->n_containers++;
    if (yyjson_mut_is_bool(own) && yyjson_mut_is_bool(all->of_pod) &&
        yyjson_mut_get_bool(own) != yyjson_mut_get_bool(all->of_pod)) {
        pod_say(&at, "hostProcess", kube_bad_bool(yyjson_mut_get_bool(own)),
                "pod hostProcess value must be identical if both are specified, was %s",
                yyjson_mut_get_bool(all->of_pod) ? "true" : "false");
    }
    all->n += yyjson_mut_get_bool(yyjson_mut_is_bool(own) ? own : all->of_pod) ? 1 : 0;
}

void pod_check_host_process(const struct check *spec)
{
    struct host_processes all = {.of_pod = host_process(spec->object)};

    pod_each_container(spec, count_host_process, &all);
    if (all.n == 0) {
        return;
    }
    if (all.n != all.n_containers) {
        pod_say_here(spec, kube_bad_string(view_str("")),
                     "If pod contains any hostProcess containers then all containers must be "
                     "HostProcess containers");
    }
    if (!kube_json_get_bool(spec->object, "hostNetwork")) {
        check_say(spec, "hostNetwork", kube_bad_bool(false),
                  "hostNetwork must be true if pod contains any hostProcess containers");
    }
}

/* --- fields of the other operating system ----------------------------------------------------- */

static void forbid(const struct check *at, const char *const *names, size_t n, const char *why)
{
    for (size_t i = 0; i < n; i++) {
        yyjson_mut_val *value = kube_json_get(at->object, names[i]);

        if (kube_json_is_set(value) && !yyjson_mut_is_false(value)) {
            check_forbid(at, names[i], why);
        }
    }
}

/* In a container's security context, false also counts as set. */
static void forbid_in_container(const struct check *container, void *ctx)
{
    static const char *const linux_only[] = {"appArmorProfile",
                                             "seLinuxOptions",
                                             "seccompProfile",
                                             "capabilities",
                                             "readOnlyRootFilesystem",
                                             "privileged",
                                             "allowPrivilegeEscalation",
                                             "procMount",
                                             "runAsUser",
                                             "runAsGroup"};
    struct kube_path path;
    struct check context;

    (void)ctx;
    check_enter(container, "securityContext", &path, &context);
    for (size_t i = 0; i < ARRAY_LEN(linux_only); i++) {
        if (kube_json_is_set(kube_json_get(context.object, linux_only[i]))) {
            check_forbid(&context, linux_only[i], "cannot be set for a windows pod");
        }
    }
}

static void forbid_windows_options(const struct check *owner, void *ctx)
{
    struct kube_path path;
    struct check context;

    (void)ctx;
    check_enter(owner, "securityContext", &path, &context);
    if (yyjson_mut_is_obj(kube_json_get(context.object, "windowsOptions"))) {
        check_forbid(&context, "windowsOptions", "windows options cannot be set for a linux pod");
    }
}

static void forbid_linux(const struct check *spec)
{
    static const char why[] = "cannot be set for a windows pod";
    static const char *const first[] = {"appArmorProfile", "seLinuxOptions"};
    static const char *const of_spec[] = {"hostPID", "hostIPC"};
    static const char *const then[] = {"seccompProfile", "fsGroup", "fsGroupChangePolicy",
                                       "sysctls"};
    static const char *const last[] = {"runAsUser", "runAsGroup", "supplementalGroups",
                                       "supplementalGroupsPolicy", "seLinuxChangePolicy"};
    struct kube_path path;
    struct check context;

    check_enter(spec, "securityContext", &path, &context);
    forbid(&context, first, ARRAY_LEN(first), why);
    if (kube_json_is_set(kube_json_get(spec->object, "hostUsers"))) {
        check_forbid(spec, "hostUsers", why);
    }
    forbid(spec, of_spec, ARRAY_LEN(of_spec), why);
    forbid(&context, then, ARRAY_LEN(then), why);
    if (kube_json_is_set(kube_json_get(spec->object, "shareProcessNamespace"))) {
        check_forbid(spec, "shareProcessNamespace", why);
    }
    forbid(&context, last, ARRAY_LEN(last), why);
    pod_each_container(spec, forbid_in_container, NULL);
}

void pod_check_os(const struct check *spec)
{
    static const char *const systems[] = {"linux", "windows"};
    struct kube_path path = kube_path_child(spec->path, "os");
    yyjson_mut_val *os = kube_json_get(spec->object, "os");
    struct kvs_view name = pod_text(os, "name");
    struct kube_path name_path = kube_path_child(&path, "name");

    if (!yyjson_mut_is_obj(os)) {
        return;
    }
    if (name.len == 0) {
        kube_errors_required(spec->errors, &name_path, "cannot be empty");
    } else if (view_equal_str(name, "windows")) {
        forbid_linux(spec);
    } else if (view_equal_str(name, "linux")) {
        forbid_windows_options(spec, NULL);
        pod_each_container(spec, forbid_windows_options, NULL);
    } else {
        kube_errors_not_supported(spec->errors, &path, kube_bad_string(name), systems,
                                  ARRAY_LEN(systems));
    }
}
