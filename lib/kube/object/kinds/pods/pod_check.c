/* What makes a pod valid, in the order of Kubernetes' ValidatePodSpec, which the order of errors
 * shows. */
#include <string.h>

#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/meta/meta_validate.h"
#include "kube/object/kinds/pods/pod_resources.h"

/* --- names ------------------------------------------------------------------------------------ */

static void check_dns_policy(const struct check *spec)
{
    static const char *const policies[] = {"ClusterFirstWithHostNet", "ClusterFirst", "Default",
                                           "None"};

    check_required_one_of(spec, "dnsPolicy", policies, ARRAY_LEN(policies));
}

static size_t text_bytes(yyjson_mut_val *list)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *text;
    size_t len = 0;

    while ((text = yyjson_mut_arr_iter_next(&it)) != NULL) {
        len += yyjson_mut_get_len(text) + 1;
    }
    return len > 0 ? len - 1 : 0;
}

static void say_list(const struct check *c, const char *name, const char *why)
{
    struct buf text;

    buf_init(&text);
    check_print_list(&text, kube_json_get(c->object, name));
    check_say_text(c, name, &text, why);
}

/* Each text of a list; one point at its end is allowed if `is_domain`. */
static void
check_texts(const struct check *c, const char *name, kube_name_fn grammar, bool is_domain)
{
    struct kube_path path = kube_path_child(c->path, name);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(c->object, name));
    yyjson_mut_val *value;

    for (size_t i = 0; (value = yyjson_mut_arr_iter_next(&it)) != NULL; i++) {
        struct kvs_view text = kube_json_str(value);
        struct kube_path at = kube_path_index(&path, i);
        struct kube_name_messages messages;

        if (is_domain && text.len > 0 && ((const char *)text.data)[text.len - 1] == '.') {
            text.len--;
        }
        if (!grammar(text, &messages)) {
            kube_errors_names(c->errors, &at, text, &messages);
        }
    }
}

static bool is_lower_alnum(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
}

static bool is_search_domain(const char *p, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        i += p[i] == '_';
        if (i == len || !is_lower_alnum(p[i])) {
            return false;
        }
        while (i < len && (is_lower_alnum(p[i]) || p[i] == '-' || p[i] == '_')) {
            i++;
        }
        if (i == len || p[i] != '.' || !is_lower_alnum(p[i - 1])) {
            return i == len && is_lower_alnum(p[i - 1]);
        }
    }
    return false;
}

static void check_relaxed_search(const struct check *search, void *ctx)
{
    struct kvs_view text = kube_json_str(search->object);

    (void)ctx;
    if (view_equal_str(text, ".")) {
        return;
    }
    text.len -= text.len > 0 && ((const char *)text.data)[text.len - 1] == '.';
    if (text.len > 253) {
        pod_say_here(search, kube_bad_string(text), "must be no more than 253 characters");
    }
    if (!is_search_domain(text.data, text.len)) {
        pod_say_here(search, kube_bad_string(text),
                     "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric "
                     "characters, '_', '-' or '.', and must start and end with an alphanumeric "
                     "character (e.g. 'example.com', regex used for validation is "
                     "'_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?(\\._?[a-z0-9]([-_a-z0-9]*[a-z0-9])?)*')");
    }
}

static void check_hostname_override(const struct check *spec)
{
    enum { HOSTNAME_MAX = 64 };
    static const char name[] = "hostnameOverride";
    struct kube_path path = kube_path_child(spec->path, name);
    struct kvs_view text = pod_text(spec->object, name);

    if (kube_json_get(spec->object, name) == NULL) {
        return;
    }
    if (kube_json_get_bool(spec->object, "setHostnameAsFQDN")) {
        check_forbid(spec, name, "may not be specified when setHostnameAsFQDN is true");
    }
    if (kube_json_get_bool(spec->object, "hostNetwork")) {
        check_forbid(spec, name, "may not be specified when hostNetwork is true");
    }
    if (text.len > HOSTNAME_MAX) {
        kube_errors_too_long(spec->errors, &path, HOSTNAME_MAX);
    }
    check_text(spec, name, text, kube_name_dns1123_subdomain);
}

static void check_dns_option(const struct check *option, void *ctx)
{
    (void)ctx;
    if (pod_text(option->object, "name").len == 0) {
        kube_errors_required(option->errors, option->path, "must not be empty");
    }
}

/* The limits are those of the C library's resolver. */
static void check_dns_config(const struct check *spec)
{
    enum { SERVERS_MAX = 3, SEARCHES_MAX = 32, SEARCH_BYTES_MAX = 2048 };
    struct kube_path path;
    struct check config;
    bool is_alone = kube_json_is(spec->object, "dnsPolicy", "None");
    yyjson_mut_val *searches;

    check_enter(spec, "dnsConfig", &path, &config);
    searches = kube_json_get(config.object, "searches");
    if (is_alone && !yyjson_mut_is_obj(config.object)) {
        check_need(spec, "dnsConfig", "must provide `dnsConfig` when `dnsPolicy` is None");
        return;
    }
    if (is_alone && kube_json_is_empty(kube_json_get(config.object, "nameservers"))) {
        check_need(&config, "nameservers",
                   "must provide at least one DNS nameserver when `dnsPolicy` is None");
        return;
    }
    if (yyjson_mut_arr_size(kube_json_get(config.object, "nameservers")) > SERVERS_MAX) {
        say_list(&config, "nameservers", "must not have more than 3 nameservers");
    }
    check_texts(&config, "nameservers", kube_name_ip, false);
    if (yyjson_mut_arr_size(searches) > SEARCHES_MAX) {
        say_list(&config, "searches", "must not have more than 32 search paths");
    }
    if (text_bytes(searches) > SEARCH_BYTES_MAX) {
        say_list(&config, "searches",
                 "must not have more than 2048 characters (including spaces) in the search list");
    }
    if (check_gate(spec, KUBE_GATE_RelaxedDNSSearchValidation)) {
        check_each(&config, "searches", check_relaxed_search, NULL);
    } else {
        check_texts(&config, "searches", kube_name_dns1123_subdomain, true);
    }
    check_each(&config, "options", check_dns_option, NULL);
}

static void check_host_alias(const struct check *alias, void *ctx)
{
    (void)ctx;
    check_text(alias, "ip", pod_text(alias->object, "ip"), kube_name_ip);
    check_texts(alias, "hostnames", kube_name_dns1123_subdomain, false);
}

/* --- gates and claims ------------------------------------------------------------------------- */

static void check_readiness_gate(const struct check *gate, void *ctx)
{
    (void)ctx;
    check_key(gate, "conditionType");
}

static void check_scheduling_gate(const struct check *gate, void *ctx)
{
    struct kvs_view name = pod_text(gate->object, "name");
    struct kube_name_messages messages;

    (void)ctx;
    if (!kube_name_qualified(name, &messages)) {
        kube_errors_names(gate->errors, gate->path, name, &messages);
    }
    if (check_seen(gate, "name")) {
        kube_errors_duplicate(gate->errors, gate->path, kube_bad_string(name));
    }
}

static void check_claim(const struct check *claim, void *ctx)
{
    static const char *const names[] = {"resourceClaimName", "resourceClaimTemplateName"};
    struct kvs_view name = pod_text(claim->object, "name");
    struct kube_path path = kube_path_child(claim->path, "name");
    bool has[] = {yyjson_mut_is_str(kube_json_get(claim->object, names[0])),
                  yyjson_mut_is_str(kube_json_get(claim->object, names[1]))};

    (void)ctx;
    if (name.len > 0 && check_seen(claim, "name")) {
        kube_errors_duplicate(claim->errors, &path, kube_bad_string(name));
    } else {
        pod_required_name(claim, "name", kube_name_dns1123_label);
    }
    if (has[0] && has[1]) {
        pod_say_json(claim, NULL, claim->object,
                     "at most one of `resourceClaimName` or `resourceClaimTemplateName` may be "
                     "specified");
    } else if (!has[0] && !has[1]) {
        pod_say_json(claim, NULL, claim->object,
                     "must specify one of: `resourceClaimName`, `resourceClaimTemplateName`");
    }
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (has[i]) {
            check_text(claim, names[i], pod_text(claim->object, names[i]),
                       kube_name_dns1123_subdomain);
        }
    }
}

/* --- the specification ------------------------------------------------------------------------ */

static void rules_init(struct pod_rules *rules, const struct check *spec, yyjson_mut_val *pod)
{
    *rules = (struct pod_rules){.spec = spec,
                                .is_pod = pod != NULL,
                                .pod_name = pod_text(kube_json_get(pod, "metadata"), "name")};
    kube_keymap_init(&rules->volumes);
    kube_keymap_init(&rules->invalid_volumes);
    check_index(spec, "resourceClaims", "name", &rules->claims);
    check_index(spec, "containers", "name", &rules->containers);
    check_index(spec, "initContainers", "name", &rules->init_containers);
}

static void rules_fini(struct pod_rules *rules)
{
    kube_keymap_fini(&rules->volumes);
    kube_keymap_fini(&rules->invalid_volumes);
    kube_keymap_fini(&rules->claims);
    kube_keymap_fini(&rules->containers);
    kube_keymap_fini(&rules->init_containers);
}

/* Who runs it and where: the second half. */
static void check_settings(const struct check *spec)
{
    static const char *const preemptions[] = {"PreemptLowerPriority", "Never"};
    struct kube_path path;
    struct check overhead;
    yyjson_mut_val *class = kube_json_get(spec->object, "runtimeClassName");

    check_name(spec, "serviceAccountName", kube_name_dns1123_subdomain);
    check_name(spec, "nodeName", kube_name_dns1123_subdomain);
    check_range(spec, "activeDeadlineSeconds", 1, INT32_MAX);
    check_name(spec, "hostname", kube_name_dns1123_label);
    check_name(spec, "subdomain", kube_name_dns1123_label);
    check_tolerations(spec);
    check_each(spec, "hostAliases", check_host_alias, NULL);
    check_name(spec, "priorityClassName", kube_name_dns1123_subdomain);
    if (yyjson_mut_is_str(class)) {
        check_text(spec, "runtimeClassName", kube_json_str(class), kube_name_dns1123_subdomain);
    }
    if (yyjson_mut_is_str(kube_json_get(spec->object, "preemptionPolicy"))) {
        check_required_one_of(spec, "preemptionPolicy", preemptions, ARRAY_LEN(preemptions));
    }
    check_enter(spec, "overhead", &path, &overhead);
    pod_check_overhead(&overhead);
    pod_check_os(spec);
}

static void check_spec(struct pod_rules *rules)
{
    static const char *const restarts[] = {"Always", "OnFailure", "Never"};
    const struct check *spec = rules->spec;
    struct kube_path selector = kube_path_child(spec->path, "nodeSelector");

    pod_check_volumes(rules);
    check_each(spec, "resourceClaims", check_claim, NULL);
    pod_check_containers(rules);
    pod_level_check(rules);
    check_required_one_of(spec, "restartPolicy", restarts, ARRAY_LEN(restarts));
    check_dns_policy(spec);
    kube_meta_validate_labels(kube_json_get(spec->object, "nodeSelector"), &selector, spec->errors);
    pod_check_security(spec);
    check_affinity(spec);
    check_dns_config(spec);
    check_each(spec, "readinessGates", check_readiness_gate, NULL);
    check_each(spec, "schedulingGates", check_scheduling_gate, NULL);
    check_spreading(spec);
    pod_check_host_process(spec);
    pod_check_host_users(spec);
    check_hostname_override(spec);
    check_settings(spec);
}

void pod_check_spec(const struct check *spec, yyjson_mut_val *pod)
{
    struct pod_rules rules;

    if (spec->old != NULL && check_equal(spec, spec->object, spec->old)) {
        return;
    }
    rules_init(&rules, spec, pod);
    check_spec(&rules);
    rules_fini(&rules);
}

/* --- pods ------------------------------------------------------------------------------------- */

static void check_projected_token(const struct check *source, void *ctx)
{
    (void)ctx;
    if (yyjson_mut_is_obj(kube_json_get(source->object, "serviceAccountToken"))) {
        check_forbid(source, "serviceAccountToken",
                     "must not be specified when serviceAccountName is not set");
    }
}

static void check_projected(const struct check *volume, void *ctx)
{
    struct kube_path path;
    struct check projected;

    check_enter(volume, "projected", &path, &projected);
    check_each(&projected, "sources", check_projected_token, ctx);
}

/* What a template may leave open. */
static void check_pod_only(const struct check *spec)
{
    if (pod_text(spec->object, "serviceAccountName").len == 0) {
        check_each(spec, "volumes", check_projected, NULL);
    }
    check_each(spec, "containers", pod_check_image_blanks, NULL);
    check_each(spec, "initContainers", pod_check_image_blanks, NULL);
}

static void check_new_pod(const struct check *spec, yyjson_mut_val *metadata)
{
    if (!kube_json_is_empty(kube_json_get(spec->object, "ephemeralContainers"))) {
        check_forbid(spec, "ephemeralContainers", "cannot be set on create");
    }
    if (pod_text(spec->object, "nodeName").len > 0 &&
        !kube_json_is_empty(kube_json_get(spec->object, "schedulingGates"))) {
        check_forbid(spec, "nodeName", "cannot be set until all schedulingGates have been cleared");
    }
    pod_check_profiles_match(spec, metadata);
}

void pod_validate(const struct kube_change *change, yyjson_mut_val *pod, struct kube_errors *errors)
{
    struct kube_path metadata = kube_path_root("metadata");
    struct kube_path annotations = kube_path_child(&metadata, "annotations");
    struct kube_path path = kube_path_root("spec");
    struct check spec = {.change = change,
                         .errors = errors,
                         .path = &path,
                         .object = kube_json_get(pod, "spec"),
                         .old = kube_json_get(change->old, "spec")};

    pod_check_annotations(&spec, kube_json_get(pod, "metadata"), &annotations);
    pod_check_spec(&spec, pod);
    check_pod_only(&spec);
    if (change->old == NULL) {
        check_new_pod(&spec, kube_json_get(pod, "metadata"));
    }
}
