#include "kube/object/kinds/pods/container_restart.h"

#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/versions.h"

#define RULES "restartPolicyRules"

enum { RULES_MAX = 20, CODES_MAX = 255 };

static void check_length(const struct check *c, const char *name, int max)
{
    struct kube_path path = kube_path_child(c->path, name);
    int n = (int)yyjson_mut_arr_size(kube_json_get(c->object, name));

    if (n > max && check_since(c, 35)) {
        kube_errors_too_many(c->errors, &path, n, max);
    } else if (n > max) {
        kube_errors_too_long(c->errors, &path, max);
    }
}

static void check_rule(const struct check *rule, void *ctx)
{
    static const char *const actions[] = {"Restart", "RestartAllContainers"};
    static const char *const operators[] = {"In", "NotIn"};
    struct kube_path path;
    struct check codes;

    (void)ctx;
    check_plain_choice(rule, "action", actions,
                       check_gate(rule, KUBE_GATE_RestartAllContainersOnContainerExits) ? 2 : 1);
    check_enter(rule, "exitCodes", &path, &codes);
    if (!yyjson_mut_is_obj(codes.object)) {
        check_need(rule, "exitCodes", "must be specified");
        return;
    }
    check_plain_choice(&codes, "operator", operators, ARRAY_LEN(operators));
    check_length(&codes, "values", CODES_MAX);
}

void container_check_restart(const struct check *container, bool is_init)
{
    static const char *const policies[] = {"Always", "Never", "OnFailure"};
    bool has_policy = kube_json_is_set(kube_json_get(container->object, "restartPolicy"));
    bool has_rules = !kube_json_is_empty(kube_json_get(container->object, RULES));

    /* Rules that were not dropped belong to an object from a time when the gate was on. */
    if (!has_rules && !check_gate(container, KUBE_GATE_ContainerRestartRules)) {
        if (is_init) {
            pod_one_of(container, "restartPolicy", policies, 1);
        } else if (has_policy) {
            check_forbid(container, "restartPolicy", "may not be set for non-init containers");
        }
        return;
    }
    if (has_rules && is_init && kube_json_is(container->object, "restartPolicy", "Always") &&
        !check_gate(container, KUBE_GATE_RestartAllContainersOnContainerExits)) {
        check_forbid(container, RULES,
                     RULES " are not allowed for init containers with restart policy Always");
        return;
    }
    if (has_rules && !has_policy) {
        check_need(container, "restartPolicy",
                   "must specify restartPolicy when restart rules are used");
    }
    pod_one_of(container, "restartPolicy", policies, ARRAY_LEN(policies));
    check_length(container, RULES, RULES_MAX);
    check_each(container, RULES, check_rule, NULL);
}

static bool rule_matches(yyjson_mut_val *rule, int64_t exit_code)
{
    yyjson_mut_val *codes = kube_json_get(rule, "exitCodes");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(codes, "values"));
    yyjson_mut_val *code;
    bool is_listed = false;

    while (!is_listed && (code = yyjson_mut_arr_iter_next(&it)) != NULL) {
        is_listed = yyjson_mut_get_sint(code) == exit_code;
    }
    return kube_json_is(codes, "operator", is_listed ? "In" : "NotIn");
}

bool container_may_restart(yyjson_mut_val *pod_spec, yyjson_mut_val *container, int64_t exit_code)
{
    yyjson_mut_val *owner =
        kube_json_get(container, "restartPolicy") != NULL ? container : pod_spec;

    JSON_EACH(rule, kube_json_get(container, RULES)) {
        if (rule_matches(rule, exit_code)) {
            return true;
        }
    }
    return kube_json_is(owner, "restartPolicy", "Always") ||
           (exit_code != 0 && kube_json_is(owner, "restartPolicy", "OnFailure"));
}

static void find_restart_all(const struct check *container, void *found)
{
    JSON_EACH(rule, kube_json_get(container->object, RULES)) {
        if (kube_json_is(rule, "action", "RestartAllContainers")) {
            *(bool *)found = true;
        }
    }
}

bool pod_may_restart_all(const struct check *spec)
{
    bool found = false;

    pod_each_container(spec, find_restart_all, &found);
    return found;
}
