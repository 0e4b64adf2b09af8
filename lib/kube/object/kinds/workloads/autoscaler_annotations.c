#include "kube/object/kinds/workloads/autoscaler_annotations.h"

#include <stdio.h>

#include "kube/object/kinds/warn.h"
#include "kube/object/meta/object_meta.h"

enum { METRICS, BEHAVIOR, CURRENT_METRICS, CONDITIONS, ANNOTATION_COUNT };

static const char *const keys[ANNOTATION_COUNT] = {
    [METRICS] = "autoscaling.alpha.kubernetes.io/metrics",
    [BEHAVIOR] = "autoscaling.alpha.kubernetes.io/behavior",
    [CURRENT_METRICS] = "autoscaling.alpha.kubernetes.io/current-metrics",
    [CONDITIONS] = "autoscaling.alpha.kubernetes.io/conditions",
};

/* A field of a metric in v1, and where v2 has it. */
struct field {
    const char *name;
    const char *part; /* NULL: in the metric source itself */
    const char *member;
    bool is_always; /* a quantity that is "0" when absent */
};

enum { FIELDS_MAX = 5 };

static const struct {
    const char *source;
    struct field spec[FIELDS_MAX];
    struct field status[FIELDS_MAX];
} sources[] = {
    {"object",
     {{"target", NULL, "describedObject", false},
      {"metricName", "metric", "name", false},
      {"targetValue", "target", "value", true},
      {"selector", "metric", "selector", false},
      {"averageValue", "target", "averageValue", false}},
     {{"target", NULL, "describedObject", false},
      {"metricName", "metric", "name", false},
      {"currentValue", "current", "value", true},
      {"selector", "metric", "selector", false},
      {"averageValue", "current", "averageValue", false}}},
    {"pods",
     {{"metricName", "metric", "name", false},
      {"targetAverageValue", "target", "averageValue", true},
      {"selector", "metric", "selector", false}},
     {{"metricName", "metric", "name", false},
      {"currentAverageValue", "current", "averageValue", true},
      {"selector", "metric", "selector", false}}},
    {"resource",
     {{"name", NULL, "name", false},
      {"targetAverageUtilization", "target", "averageUtilization", false},
      {"targetAverageValue", "target", "averageValue", false}},
     {{"name", NULL, "name", false},
      {"currentAverageUtilization", "current", "averageUtilization", false},
      {"currentAverageValue", "current", "averageValue", true}}},
    {"containerResource",
     {{"name", NULL, "name", false},
      {"targetAverageUtilization", "target", "averageUtilization", false},
      {"targetAverageValue", "target", "averageValue", false},
      {"container", NULL, "container", false}},
     {{"name", NULL, "name", false},
      {"currentAverageUtilization", "current", "averageUtilization", false},
      {"currentAverageValue", "current", "averageValue", true},
      {"container", NULL, "container", false}}},
    {"external",
     {{"metricName", "metric", "name", false},
      {"metricSelector", "metric", "selector", false},
      {"targetValue", "target", "value", false},
      {"targetAverageValue", "target", "averageValue", false}},
     {{"metricName", "metric", "name", false},
      {"metricSelector", "metric", "selector", false},
      {"currentValue", "current", "value", true},
      {"currentAverageValue", "current", "averageValue", false}}},
};

static void fields_copy(struct kube_edit *e,
                        yyjson_mut_val *to,
                        yyjson_mut_val *source,
                        const struct field *fields)
{
    for (const struct field *f = fields; f < fields + FIELDS_MAX && f->name != NULL; f++) {
        yyjson_mut_val *value =
            kube_json_get(f->part == NULL ? source : kube_json_get(source, f->part), f->member);

        if (value != NULL) {
            edit_copy(e, to, f->name, value);
        } else if (f->is_always) {
            edit_text(e, to, f->name, VIEW_LITERAL("0"));
        }
    }
}

/* v1 has a field for this one. */
static bool is_cpu_target(yyjson_mut_val *metric)
{
    yyjson_mut_val *resource = kube_json_get(metric, "resource");

    return kube_json_is(metric, "type", "Resource") && kube_json_is(resource, "name", "cpu") &&
           kube_json_get(kube_json_get(resource, "target"), "averageUtilization") != NULL;
}

static yyjson_mut_val *metrics_of(struct kube_edit *e, yyjson_mut_val *metrics, bool is_status)
{
    yyjson_mut_val *list = yyjson_mut_arr(e->doc);

    JSON_EACH(metric, metrics) {
        yyjson_mut_val *made;

        if (is_cpu_target(metric)) {
            continue;
        }
        made = edit_new(e);
        edit_copy(e, made, "type", kube_json_get(metric, "type"));
        for (size_t i = 0; i < ARRAY_LEN(sources); i++) {
            yyjson_mut_val *source = kube_json_get(metric, sources[i].source);

            if (source != NULL) {
                fields_copy(e, edit_object(e, made, sources[i].source), source,
                            is_status ? sources[i].status : sources[i].spec);
            }
        }
        edit_push(e, list, made);
    }
    return list;
}

static void
copy_or_null(struct kube_edit *e, yyjson_mut_val *to, const char *name, yyjson_mut_val *value)
{
    edit_put(e, to, name, value == NULL ? yyjson_mut_null(e->doc) : kube_json_copy(e->doc, value));
}

/* Kubernetes writes its internal type here, whose names begin with capitals. */
static void
rules_copy(struct kube_edit *e, yyjson_mut_val *behavior, const char *name, yyjson_mut_val *rules)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(rules, "policies"));
    yyjson_mut_val *to = edit_object(e, behavior, name);
    yyjson_mut_val *policy;

    copy_or_null(e, to, "StabilizationWindowSeconds",
                 kube_json_get(rules, "stabilizationWindowSeconds"));
    copy_or_null(e, to, "SelectPolicy", kube_json_get(rules, "selectPolicy"));
    while ((policy = yyjson_mut_arr_iter_next(&it)) != NULL) {
        yyjson_mut_val *made = edit_new(e);

        edit_copy(e, made, "Type", kube_json_get(policy, "type"));
        edit_copy(e, made, "Value", kube_json_get(policy, "value"));
        edit_copy(e, made, "PeriodSeconds", kube_json_get(policy, "periodSeconds"));
        edit_append(e, to, "Policies", made);
    }
    edit_copy(e, to, "Tolerance", kube_json_get(rules, "tolerance"));
}

static void
annotate(struct kube_edit *e, yyjson_mut_val *object, const char *key, struct kvs_view text)
{
    edit_map(e, edit_object(e, edit_object(e, object, "metadata"), "annotations"), view_str(key),
             text);
}

static void
annotate_json(struct kube_edit *e, yyjson_mut_val *object, const char *key, yyjson_mut_val *value)
{
    BUF(text);

    if (e->failed || kube_json_is_empty(value)) {
        return;
    }
    if (kube_json_write(&text, value) != 0) {
        e->failed = true;
    } else {
        annotate(e, object, key, buf_view(&text));
    }
}

void autoscaler_annotations_remove(yyjson_mut_val *object)
{
    yyjson_mut_val *annotations = kube_meta_annotations(object);

    for (size_t i = 0; i < ANNOTATION_COUNT && annotations != NULL; i++) {
        kube_json_remove(annotations, keys[i]);
    }
    if (yyjson_mut_obj_size(annotations) == 0) {
        kube_meta_remove(object, "annotations");
    }
}

void autoscaler_annotations_set(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    yyjson_mut_val *status = kube_json_get(object, "status");
    yyjson_mut_val *behavior = kube_json_get(spec, "behavior");

    autoscaler_annotations_remove(object);
    if (behavior != NULL) {
        yyjson_mut_val *made = edit_new(e);

        rules_copy(e, made, "ScaleUp", kube_json_get(behavior, "scaleUp"));
        rules_copy(e, made, "ScaleDown", kube_json_get(behavior, "scaleDown"));
        annotate_json(e, object, keys[BEHAVIOR], made);
    }
    annotate_json(e, object, keys[CONDITIONS], kube_json_get(status, "conditions"));
    annotate_json(e, object, keys[CURRENT_METRICS],
                  metrics_of(e, kube_json_get(status, "currentMetrics"), true));
    annotate_json(e, object, keys[METRICS], metrics_of(e, kube_json_get(spec, "metrics"), false));
}

/* Kubernetes believes the annotation rather than the field, unless it cannot be read. */
static void utilization_restore(struct kube_edit *e, yyjson_mut_val *object, struct kvs_view text)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_val *metrics = NULL;
    int err = kube_json_read_into(e->doc, text, &limits, &metrics, NULL);

    e->failed = e->failed || err == KVS_E_NOMEM;
    JSON_EACH(metric, err == 0 ? metrics : NULL) {
        yyjson_mut_val *resource = kube_json_get(metric, "resource");
        int64_t percent = kube_json_get_int(resource, "currentAverageUtilization", INT64_MAX);

        if (kube_json_is(resource, "name", "cpu") && percent == (int32_t)percent) {
            edit_int(e, edit_object(e, object, "status"), "currentCPUUtilizationPercentage",
                     percent);
        }
    }
}

void autoscaler_annotations_default(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *percent =
        kube_json_get(kube_json_get(object, "status"), "currentCPUUtilizationPercentage");
    struct kvs_view given = kube_json_get_str(kube_meta_annotations(object), keys[CURRENT_METRICS]);
    char text[160];

    if (given.len > 0) {
        utilization_restore(e, object, given);
    }
    if (percent == NULL || given.len > 0) {
        return;
    }
    (void)snprintf(text, sizeof text,
                   "[{\"type\":\"Resource\",\"resource\":{\"name\":\"cpu\","
                   "\"currentAverageUtilization\":%d,\"currentAverageValue\":\"0\"}}]",
                   yyjson_mut_get_int(percent));
    annotate(e, object, keys[CURRENT_METRICS], view_str(text));
}

void autoscaler_annotations_keep(struct kube_edit *e,
                                 yyjson_mut_val *object,
                                 yyjson_mut_val *old,
                                 struct buf *warnings)
{
    const struct kube_path path = kube_path_root("metadata.annotations");
    yyjson_mut_val *before = old == NULL ? NULL : kube_meta_annotations(old);

    for (size_t i = METRICS; i <= BEHAVIOR && warnings != NULL; i++) {
        const struct kube_path at = kube_path_key(&path, view_str(keys[i]));
        struct kvs_view given = kube_json_get_str(kube_meta_annotations(object), keys[i]);

        if (given.len > 0 && !view_equal(given, kube_json_get_str(before, keys[i]))) {
            warn_at(warnings, &at, NULL,
                    "not supported by Keelson's API server; use autoscaling/v2");
        }
    }
    autoscaler_annotations_remove(object);
    for (size_t i = 0; i < ANNOTATION_COUNT; i++) {
        if (kube_json_get(before, keys[i]) != NULL) {
            annotate(e, object, keys[i], kube_json_get_str(before, keys[i]));
        }
    }
}
