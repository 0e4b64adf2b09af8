/* Validation of webhook configurations. An update may keep what older servers accepted. */

#include "base/among.h"
#include "kube/object/kinds/policy/admission.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/meta/client_config.h"

static const char *const harmless[] = {"None", "NoneOnDryRun"};
static const char *const review_versions[] = {"v1", "v1beta1"};

/* Invalid values that the stored configuration already has, and that may therefore stay. */
struct leniency {
    bool side_effects;
    bool unknown_versions;
    bool equal_names;
    bool label_values;
    yyjson_mut_val *old; /* its webhooks; NULL: a new configuration */
};

/* --- side effects and review versions --------------------------------------------------------- */

static void check_side_effects(const struct check *hook, const struct leniency *may)
{
    static const char *const all[] = {"None", "NoneOnDryRun", "Some", "Unknown"};
    const char *const *allowed = may->side_effects ? all : harmless;
    size_t n = may->side_effects ? ARRAY_LEN(all) : ARRAY_LEN(harmless);

    if (!kube_json_is_set(kube_json_get(hook->object, "sideEffects"))) {
        check_need(hook, "sideEffects",
                   may->side_effects ? "must specify one of None, NoneOnDryRun, Some, Unknown"
                                     : "must specify one of None, NoneOnDryRun");
    } else {
        check_plain_choice(hook, "sideEffects", allowed, n);
    }
}

static void check_review_version(const struct check *item, void *ctx)
{
    struct kvs_view text = check_text_of(item->object);

    (void)ctx;
    if (check_seen_text(item, text)) {
        kube_errors_invalid(item->errors, item->path, kube_bad_string(text), "duplicate version");
    } else {
        check_item(item, kube_name_dns1035_label);
    }
}

static bool has_known_version(yyjson_mut_val *hook)
{
    yyjson_mut_val *list = kube_json_get(hook, "admissionReviewVersions");

    return check_list_has(list, review_versions[0]) || check_list_has(list, review_versions[1]);
}

static void check_review_versions(const struct check *hook, const struct leniency *may)
{
    static const char name[] = "admissionReviewVersions";

    if (yyjson_mut_arr_size(kube_json_get(hook->object, name)) == 0) {
        check_need(hook, name, "must specify one of v1, v1beta1");
        return;
    }
    check_each(hook, name, check_review_version, NULL);
    if (!may->unknown_versions && !has_known_version(hook->object)) {
        check_say_list(hook, name, "string", "must include at least one of v1, v1beta1");
    }
}

/* --- a webhook -------------------------------------------------------------------------------- */

static void check_hook_name(const struct check *hook)
{
    struct kube_path path = kube_path_child(hook->path, "name");
    struct check at = {.errors = hook->errors, .path = &path};
    struct kvs_view name = kube_json_get_str(hook->object, "name");
    struct kube_name_messages messages;
    size_t dots = 0;

    for (size_t i = 0; i < name.len; i++) {
        dots += ((const char *)name.data)[i] == '.';
    }
    if (!check_required(hook, "name")) {
        return;
    }
    if (!kube_name_dns1123_subdomain(name, &messages)) {
        check_say_joined(&at, name, &messages, ",");
    } else if (dots < 2) {
        check_say(hook, "name", kube_bad_string(name),
                  "should be a domain with at least three segments separated by dots");
    }
}

/* Unchanged conditions are not validated again. */
static bool conditions_are_kept(const struct check *root, const struct leniency *may)
{
    yyjson_mut_val *hooks = kube_json_get(root->object, "webhooks");
    yyjson_mut_arr_iter old_it = yyjson_mut_arr_iter_with(may->old);

    if (may->old == NULL || yyjson_mut_arr_size(hooks) != yyjson_mut_arr_size(may->old)) {
        return false;
    }
    JSON_EACH(hook, hooks) {
        if (!check_equal(root, kube_json_get(hook, "matchConditions"),
                         kube_json_get(yyjson_mut_arr_iter_next(&old_it), "matchConditions"))) {
            return false;
        }
    }
    return true;
}

struct hook_rules {
    const struct leniency *may;
    bool keeps_conditions;
};

static void check_hook(const struct check *hook, void *ctx)
{
    static const char *const failures[] = {"Fail", "Ignore"};
    static const char *const matches[] = {"Equivalent", "Exact"};
    static const char *const again[] = {"IfNeeded", "Never"};
    enum { TIMEOUT_MAX_S = 30 };
    const struct hook_rules *rules = ctx;
    yyjson_mut_val *timeout = kube_json_get(hook->object, "timeoutSeconds");
    int64_t seconds = yyjson_mut_get_sint(timeout);
    struct kvs_view name = kube_json_get_str(hook->object, "name");
    struct kube_path name_path = kube_path_child(hook->path, "name");
    struct kube_path config = kube_path_child(hook->path, "clientConfig");

    check_hook_name(hook);
    check_each(hook, "rules", check_admission_rule, NULL);
    check_choice(hook, "failurePolicy", failures, ARRAY_LEN(failures));
    check_choice(hook, "matchPolicy", matches, ARRAY_LEN(matches));
    check_side_effects(hook, rules->may);
    if (yyjson_mut_is_int(timeout) && (seconds < 1 || seconds > TIMEOUT_MAX_S)) {
        check_say(hook, "timeoutSeconds", kube_bad_int(seconds),
                  "the timeout value must be between 1 and 30 seconds");
    }
    check_selector(hook, "namespaceSelector", rules->may->label_values);
    check_selector(hook, "objectSelector", rules->may->label_values);
    check_choice(hook, "reinvocationPolicy", again, ARRAY_LEN(again)); /* Of mutating ones only. */
    kube_client_config_validate(kube_json_get(hook->object, "clientConfig"), &config, hook->errors);
    if (!rules->keeps_conditions) {
        check_match_conditions(hook);
    }
    check_review_versions(hook, rules->may);
    if (!rules->may->equal_names && name.len > 0 && check_seen(hook, "name")) {
        kube_errors_duplicate(hook->errors, &name_path, kube_bad_string(name));
    }
}

/* --- the configuration ------------------------------------------------------------------------ */

static void check_hooks(const struct kube_change *change,
                        yyjson_mut_val *object,
                        const struct leniency *may,
                        struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};
    struct hook_rules rules = {.may = may, .keeps_conditions = conditions_are_kept(&root, may)};

    check_each(&root, "webhooks", check_hook, &rules);
}

static void judge_old(const struct check *hook, void *ctx)
{
    struct leniency *may = ctx;
    struct kvs_view effects = check_text_of(kube_json_get(hook->object, "sideEffects"));
    yyjson_mut_val *versions = kube_json_get(hook->object, "admissionReviewVersions");
    size_t before = hook->errors->count;

    may->side_effects = may->side_effects || !view_is_among(effects, harmless, ARRAY_LEN(harmless));
    may->unknown_versions = may->unknown_versions ||
                            (yyjson_mut_arr_size(versions) > 0 && !has_known_version(hook->object));
    may->equal_names = may->equal_names || check_seen(hook, "name");
    check_selector(hook, "namespaceSelector", false);
    check_selector(hook, "objectSelector", false);
    may->label_values = may->label_values || hook->errors->count > before;
}

void webhooks_validate(const struct kube_change *change,
                       yyjson_mut_val *object,
                       struct kube_errors *errors)
{
    struct leniency may = {.old = kube_json_get(change->old, "webhooks")};
    struct kube_errors ignored;
    struct check root = {.change = change, .errors = &ignored, .object = change->old};

    kube_errors_init(&ignored);
    check_each(&root, "webhooks", judge_old, &may);
    errors->failed = errors->failed || ignored.failed;
    kube_errors_fini(&ignored);
    check_hooks(change, object, &may, errors);
}
