/* Validation of autoscalers. Version 1 has one metric; its errors use the field names of later
 * versions, as in Kubernetes. */
#include <stdio.h>
#include <string.h>

#include "base/among.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/versions.h"

/* --- metrics ---------------------------------------------------------------------------------- */

static void check_metric_name(const struct check *source)
{
    struct kube_path path;
    struct check metric;

    check_enter(source, "metric", &path, &metric);
    check_filled(&metric, "name", "must specify a metric name", kube_name_path_segment);
}

static void check_amount(const struct check *target, const char *name)
{
    struct kvs_view text = kube_json_get_str(target->object, name);
    struct kube_quantity q;

    if (text.len > 0 && kube_quantity_parse(text, &q, NULL) == 0 && q.nano <= 0) {
        check_say(target, name, kube_bad_string(text), "must be positive");
    }
}

static void check_utilization(const struct check *target)
{
    static const char name[] = "averageUtilization";
    yyjson_mut_val *value = kube_json_get(target->object, name);

    if (yyjson_mut_is_int(value) && yyjson_mut_get_sint(value) < 1) {
        check_say(target, name, kube_bad_int(yyjson_mut_get_sint(value)), "must be greater than 0");
    }
}

static void check_target(const struct check *source, struct kube_path *ret_path, struct check *ret)
{
    static const char *const types[] = {"Utilization", "Value", "AverageValue"};
    struct kvs_view type;

    check_enter(source, "target", ret_path, ret);
    type = check_text_of(kube_json_get(ret->object, "type"));
    if (type.len == 0) {
        check_need(ret, "type", "must specify a metric target type");
    }
    if (!view_is_among(type, types, ARRAY_LEN(types))) {
        check_say(ret, "type", kube_bad_string(type),
                  "must be either Utilization, Value, or AverageValue");
    }
    check_amount(ret, "value");
    check_amount(ret, "averageValue");
    check_utilization(ret);
}

static bool has(const struct check *c, const char *name)
{
    return kube_json_is_set(kube_json_get(c->object, name));
}

static void check_api_version(const struct check *ref, bool needs_group)
{
    struct kvs_view text = pod_text(ref->object, "apiVersion");
    const char *slash = memchr(text.data, '/', text.len);

    if (!check_since(ref, 34)) {
        return;
    }
    if (slash != NULL && strchr(slash + 1, '/') != NULL) {
        pod_say(ref, "apiVersion", kube_bad_string(text), "unexpected GroupVersion string: %s",
                (const char *)text.data);
    } else if (needs_group && (slash == NULL || slash == text.data)) {
        check_say(ref, "apiVersion", kube_bad_string(text), "apiVersion must specify API group");
    }
}

static void check_object_metric(const struct check *source)
{
    struct kube_path path;
    struct check at;

    check_enter(source, "describedObject", &path, &at);
    check_reference(&at, "", "");
    check_api_version(&at, false);
    check_metric_name(source);
    check_target(source, &path, &at);
    if (!has(&at, "value") && !has(&at, "averageValue")) {
        check_need(&at, "averageValue", "must set either a target value or averageValue");
    }
}

static void check_external_metric(const struct check *source)
{
    struct kube_path path;
    struct check target;

    check_metric_name(source);
    check_target(source, &path, &target);
    if (!has(&target, "value") && !has(&target, "averageValue")) {
        check_need(&target, "averageValue",
                   "must set either a target value for metric or a per-pod target");
    }
    if (has(&target, "value") && has(&target, "averageValue")) {
        check_forbid(&target, "value",
                     "may not set both a target value for metric and a per-pod target");
    }
}

static void check_pods_metric(const struct check *source)
{
    struct kube_path path;
    struct check target;

    check_metric_name(source);
    check_target(source, &path, &target);
    if (!has(&target, "averageValue")) {
        check_need(&target, "averageValue", "must specify a positive target averageValue");
    }
}

static void check_resource_target(const struct check *source)
{
    struct kube_path path;
    struct check target;

    check_target(source, &path, &target);
    if (!has(&target, "averageUtilization") && !has(&target, "averageValue")) {
        check_need(&target, "averageUtilization",
                   "must set either a target raw value or a target utilization");
    }
    if (has(&target, "averageUtilization") && has(&target, "averageValue")) {
        check_forbid(&target, "averageValue",
                     "may not set both a target raw value and a target utilization");
    }
}

static void need_resource_name(const struct check *source)
{
    if (kube_json_get_str(source->object, "name").len == 0) {
        check_need(source, "name", "must specify a resource name");
    }
}

static void check_resource_metric(const struct check *source)
{
    need_resource_name(source);
    check_resource_target(source);
}

static void check_container_metric(const struct check *source)
{
    struct kvs_view name = kube_json_get_str(source->object, "name");
    struct kube_path path = kube_path_child(source->path, "name");

    need_resource_name(source);
    if (name.len > 0) {
        pod_check_resource_name(source->errors, &path, name);
    }
    check_filled(source, "container", "must specify a container", kube_name_dns1123_label);
    check_resource_target(source);
}

/* Each type of metric has a member of the same name. In the order of validation. */
static const struct {
    const char *type;
    const char *member;
    void (*check)(const struct check *);
} metrics[] = {
    {"Object", "object", check_object_metric},
    {"External", "external", check_external_metric},
    {"Pods", "pods", check_pods_metric},
    {"Resource", "resource", check_resource_metric},
    {"ContainerResource", "containerResource", check_container_metric},
};

static void check_metric_type(const struct check *metric)
{
    static const char *const types[] = {"ContainerResource", "External", "Object", "Pods",
                                        "Resource"};

    if (kube_json_get_str(metric->object, "type").len == 0) {
        check_need(metric, "type", "must specify a metric source type");
    }
    check_plain_choice(metric, "type", types, ARRAY_LEN(types));
}

static void check_metric(const struct check *metric, void *ctx)
{
    struct kvs_view type = kube_json_get_str(metric->object, "type");
    size_t n = 0;

    (void)ctx;
    check_metric_type(metric);
    for (size_t i = 0; i < ARRAY_LEN(metrics); i++) {
        struct kube_path path;
        struct check source;

        check_enter(metric, metrics[i].member, &path, &source);
        if (kube_json_is_set(source.object) && n++ == 0) {
            metrics[i].check(&source);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(metrics); i++) {
        bool expected = view_equal_str(type, metrics[i].type);

        if (expected && !has(metric, metrics[i].member)) {
            check_need(metric, metrics[i].member,
                       "must populate information for the given metric source");
        } else if (!expected && n != 1 && has(metric, metrics[i].member)) {
            check_forbid(metric, metrics[i].member, "must populate the given metric source only");
        }
    }
}

/* --- scaling behavior ------------------------------------------------------------------------- */

static void check_at_most(const struct check *c, const char *name, int64_t max)
{
    int64_t number = kube_json_get_int(c->object, name, 0);
    char why[64];

    if (number > max) {
        (void)snprintf(why, sizeof why, "must be less than or equal to %lld", (long long)max);
        check_say(c, name, kube_bad_int(number), why);
    }
}

static void check_above_zero(const struct check *c, const char *name)
{
    int64_t number = kube_json_get_int(c->object, name, 0);

    if (number <= 0) {
        check_say(c, name, kube_bad_int(number), "must be greater than zero");
    }
}

static void check_policy(const struct check *policy, void *ctx)
{
    static const char *const types[] = {"Percent", "Pods"};
    enum { PERIOD_MAX_S = 1800 };

    (void)ctx;
    check_plain_choice(policy, "type", types, ARRAY_LEN(types));
    check_above_zero(policy, "value");
    check_above_zero(policy, "periodSeconds");
    check_at_most(policy, "periodSeconds", PERIOD_MAX_S);
}

static void check_rules(const struct check *behavior, const char *name)
{
    static const char *const selections[] = {"Disabled", "Max", "Min"};
    static const char window[] = "stabilizationWindowSeconds";
    enum { WINDOW_MAX_S = 3600 };
    struct kube_path path;
    struct check rules;
    int64_t seconds;

    check_enter(behavior, name, &path, &rules);
    if (!kube_json_is_set(rules.object)) {
        return;
    }
    seconds = kube_json_get_int(rules.object, window, 0);
    if (seconds < 0) {
        check_say(&rules, window, kube_bad_int(seconds), "must be greater than or equal to zero");
    }
    check_at_most(&rules, window, WINDOW_MAX_S);
    check_choice(&rules, "selectPolicy", selections, ARRAY_LEN(selections));
    if (kube_json_is_empty(kube_json_get(rules.object, "policies"))) {
        check_need(&rules, "policies", "must specify at least one Policy");
    }
    check_each(&rules, "policies", check_policy, NULL);
    if (view_starts_with(kube_json_get_str(rules.object, "tolerance"), "-")) {
        check_say(&rules, "tolerance",
                  kube_bad_string(kube_json_get_str(rules.object, "tolerance")),
                  CHECK_NOT_NEGATIVE);
    }
}

/* --- the autoscaler --------------------------------------------------------------------------- */

static void check_counts(const struct check *spec)
{
    yyjson_mut_val *old = kube_json_get(kube_json_get(spec->change->old, "spec"), "minReplicas");
    yyjson_mut_val *min = kube_json_get(spec->object, "minReplicas");
    int64_t least = yyjson_mut_get_sint(min);
    int64_t most = kube_json_get_int(spec->object, "maxReplicas", 0);
    bool was_zero = yyjson_mut_is_int(old) && yyjson_mut_get_sint(old) == 0;
    int64_t bound = was_zero || check_gate(spec, KUBE_GATE_HPAScaleToZero) ? 0 : 1;
    char why[64];

    if (yyjson_mut_is_int(min) && least < bound) {
        (void)snprintf(why, sizeof why, "must be greater than or equal to %lld", (long long)bound);
        check_say(spec, "minReplicas", kube_bad_int(least), why);
    }
    if (most == 0 && check_since(spec, 36)) {
        check_need(spec, "maxReplicas", "must be set and greater than 0");
    } else if (most < 1) {
        check_say(spec, "maxReplicas", kube_bad_int(most),
                  check_since(spec, 36) ? "must be greater than or equal to 1"
                                        : "must be greater than 0");
    }
    if (yyjson_mut_is_int(min) && most < least) {
        check_say(spec, "maxReplicas", kube_bad_int(most),
                  "must be greater than or equal to `minReplicas`");
    }
}

static void check_cpu_target(const struct check *spec)
{
    yyjson_mut_val *value = kube_json_get(spec->object, "targetCPUUtilizationPercentage");
    struct kube_path list = kube_path_child(spec->path, "metrics");
    struct kube_path first = kube_path_index(&list, 0);
    struct kube_path resource = kube_path_child(&first, "resource");
    struct kube_path target = kube_path_child(&resource, "target");
    struct check at = {.errors = spec->errors, .path = &target};

    if (yyjson_mut_is_int(value) && yyjson_mut_get_sint(value) < 1) {
        check_say(&at, "averageUtilization", kube_bad_int(yyjson_mut_get_sint(value)),
                  "must be greater than 0");
    }
}

/* Without pods, only Object and External metrics can trigger scaling up again. */
static void check_scale_to_zero(const struct check *spec)
{
    bool can_wake = kube_json_get_int(spec->object, "minReplicas", 1) != 0;

    JSON_EACH(metric, kube_json_get(spec->object, "metrics")) {
        can_wake = can_wake || kube_json_is(metric, "type", "Object") ||
                   kube_json_is(metric, "type", "External");
    }
    if (!can_wake) {
        check_forbid(spec, "metrics",
                     "must specify at least one Object or External metric to support scaling to "
                     "zero replicas");
    }
}

void autoscaler_validate(const struct kube_change *change,
                         yyjson_mut_val *object,
                         struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};
    struct kube_path part_path;
    struct check part;

    check_counts(&spec);
    check_enter(&spec, "scaleTargetRef", &part_path, &part);
    check_reference(&part, "", "");
    check_api_version(&part, !kube_json_is(part.object, "kind", "ReplicationController"));
    check_scale_to_zero(&spec);
    if (strcmp(change->resource->version, "v1") == 0) {
        check_cpu_target(&spec);
        return;
    }
    check_each(&spec, "metrics", check_metric, NULL);
    check_enter(&spec, "behavior", &part_path, &part);
    check_rules(&part, "scaleUp");
    check_rules(&part, "scaleDown");
}
