/* Metrics with one value for all pods of a target: Object (the requests per second of an Ingress)
 * and External (the length of a queue). */
#include "kube/control/controllers/autoscaling/autoscaler_int.h"
#include "kube/control/controllers/condition.h"
#include "kube/object/meta/object_meta.h"

/* A value, its target, and the resulting replica count. */
struct judged {
    int64_t value;
    int64_t target;
    bool is_average;
    int64_t replicas;
};

/* Prints the struct as Go does, to match upstream's messages. */
static void append_expressions(struct buf *to, yyjson_mut_val *expressions)
{
    JSON_EACH(one, expressions) {
        buf_printf(to, "LabelSelectorRequirement{Key:%.*s,Operator:%.*s,Values:[",
                   PRINT_VIEW(kube_json_get_str(one, "key")),
                   PRINT_VIEW(kube_json_get_str(one, "operator")));
        JSON_EACH(value, kube_json_get(one, "values")) {
            buf_printf(to, "%s%.*s", JSON_INDEX(value) > 0 ? " " : "",
                       PRINT_VIEW(kube_json_str(value)));
        }
        buf_append_str(to, "],},");
    }
}

static struct kvs_view print_selector(struct control_sync *s, yyjson_mut_val *selector)
{
    yyjson_mut_val *key;
    yyjson_mut_val *value;
    BUF(text);
    size_t i;
    size_t n;

    if (selector == NULL) {
        return VIEW_LITERAL("nil");
    }
    buf_append_str(&text, "&LabelSelector{MatchLabels:map[string]string{");
    yyjson_mut_obj_foreach(kube_json_get(selector, "matchLabels"), i, n, key, value)
    {
        buf_printf(&text, "%.*s: %.*s,", PRINT_VIEW(kube_json_str(key)),
                   PRINT_VIEW(kube_json_str(value)));
    }
    buf_append_str(&text, "},MatchExpressions:[]LabelSelectorRequirement{");
    append_expressions(&text, kube_json_get(selector, "matchExpressions"));
    buf_append_str(&text, "},}");
    return sync_print(s, "%.*s", PRINT_VIEW(buf_view(&text)));
}

/* --- counting --------------------------------------------------------------------------------- */

static int64_t count_ready(const struct autoscaler_pods *pods)
{
    int64_t ready = 0;

    for (size_t i = 0; i < pods->n; i++) {
        yyjson_mut_val *status = kube_json_get(pods->objects[i], "status");

        ready += kube_json_is(status, "phase", "Running") && condition_is(status, "Ready", "True");
    }
    return ready;
}

/* The sum of all values, skipping invalid ones. */
static int64_t add_values(yyjson_mut_val *items)
{
    int64_t sum = 0;
    int64_t one;

    JSON_EACH(item, items) {
        if (autoscaler_amount(item, VIEW_LITERAL("value"), &one) &&
            __builtin_add_overflow(sum, one, &sum)) {
            return one > 0 ? INT64_MAX : INT64_MIN;
        }
    }
    return sum;
}

/* Returns an empty view on success, else the error message. */
static struct kvs_view judge(yyjson_mut_val *items,
                             const struct autoscaler_target *t,
                             const struct autoscaler_pods *pods,
                             struct judged *j)
{
    const struct autoscale_value value = {.value = add_values(items),
                                          .target = j->target,
                                          .is_average = j->is_average,
                                          .replicas = t->scale.replicas,
                                          .reported = t->scale.reported,
                                          .ready = count_ready(pods),
                                          .tolerance = t->tolerance};

    if (!j->is_average && t->scale.replicas > 0 && pods->n == 0) {
        return VIEW_LITERAL("unable to calculate ready pods: no pods returned by selector while "
                            "calculating replica count");
    }
    j->replicas = autoscale_count_value(&value);
    j->value = value.value;
    if (j->is_average && t->scale.reported > 0) {
        j->value = value.value / t->scale.reported + (value.value % t->scale.reported > 0);
    }
    return view_make("", 0);
}

static yyjson_mut_val *put_status(struct control_sync *s,
                                  yyjson_mut_val *metric,
                                  const char *field,
                                  const struct judged *j)
{
    yyjson_mut_val *source = kube_json_get(metric, field);
    yyjson_mut_val *status = edit_new(&s->edit);
    yyjson_mut_val *part;

    edit_copy(&s->edit, status, "type", kube_json_get(metric, "type"));
    part = edit_object(&s->edit, status, field);
    edit_copy(&s->edit, part, "metric", kube_json_get(source, "metric"));
    autoscaler_put_amount(s, edit_object(&s->edit, part, "current"),
                          j->is_average ? "averageValue" : "value", j->value);
    edit_copy(&s->edit, part, "describedObject", kube_json_get(source, "describedObject"));
    return status;
}

/* False if the target has no positive value or averageValue. */
static bool read_target(yyjson_mut_val *source, struct judged *j)
{
    yyjson_mut_val *target = kube_json_get(source, "target");

    j->is_average = autoscaler_amount(target, VIEW_LITERAL("averageValue"), &j->target);
    return (j->is_average || autoscaler_amount(target, VIEW_LITERAL("value"), &j->target)) &&
           j->target > 0;
}

/* --- both kinds ------------------------------------------------------------------------------- */

static struct kvs_view judge_object(struct control_sync *s,
                                    yyjson_mut_val *object,
                                    yyjson_mut_val *metric,
                                    const struct autoscaler_target *t,
                                    const struct autoscaler_pods *pods,
                                    struct judged *j)
{
    struct autoscaler_figures figures = autoscaler_told(s, object, metric, t);
    yyjson_mut_val *source = kube_json_get(metric, "object");
    yyjson_mut_val *described = kube_json_get(source, "describedObject");

    if (!read_target(source, j)) {
        return VIEW_LITERAL("invalid object metric source: neither a value target nor an average "
                            "value target was set");
    }
    if (figures.refusal.len > 0) {
        struct kvs_view name = kube_json_get_str(kube_json_get(source, "metric"), "name");
        struct kvs_view where =
            sync_print(s, " on %.*s %.*s/%.*s", PRINT_VIEW(kube_json_get_str(described, "kind")),
                       PRINT_VIEW(kube_meta_namespace(object)),
                       PRINT_VIEW(kube_json_get_str(described, "name")));
        bool is_new = kube_gates_minor(controllers_config(s)->gates) >= 37;

        return sync_print(s, "unable to get metric %.*s%s: %.*s%s", PRINT_VIEW(name),
                          is_new ? (const char *)where.data : "", PRINT_VIEW(figures.refusal),
                          is_new ? "" : (const char *)where.data);
    }
    return judge(figures.items, t, pods, j);
}

struct autoscaler_metric autoscaler_measure_object(struct control_sync *s,
                                                   yyjson_mut_val *object,
                                                   yyjson_mut_val *metric,
                                                   const struct autoscaler_target *t,
                                                   const struct autoscaler_pods *pods)
{
    yyjson_mut_val *source = kube_json_get(metric, "object");
    yyjson_mut_val *identifier = kube_json_get(source, "metric");
    struct kvs_view name = kube_json_get_str(identifier, "name");
    struct autoscaler_metric result = {0};
    struct judged j = {0};
    struct kvs_view why = judge_object(s, object, metric, t, pods, &j);

    if (why.len > 0) {
        return autoscaler_fail(s, "FailedGetObjectMetric",
                               j.is_average
                                   ? sync_print(s,
                                                "object metric value: failed to get %.*s object "
                                                "metric",
                                                PRINT_VIEW(name))
                                   : VIEW_LITERAL("object metric value"),
                               why);
    }
    result.replicas = j.replicas;
    result.name =
        j.is_average
            ? sync_print(s, "external metric %.*s(%.*s)", PRINT_VIEW(name),
                         PRINT_VIEW(print_selector(s, kube_json_get(identifier, "selector"))))
            : sync_print(
                  s, "%.*s metric %.*s",
                  PRINT_VIEW(kube_json_get_str(kube_json_get(source, "describedObject"), "kind")),
                  PRINT_VIEW(name));
    result.status = put_status(s, metric, "object", &j);
    return result;
}

struct autoscaler_metric autoscaler_measure_external(struct control_sync *s,
                                                     yyjson_mut_val *object,
                                                     yyjson_mut_val *metric,
                                                     const struct autoscaler_target *t,
                                                     const struct autoscaler_pods *pods)
{
    struct autoscaler_figures figures = autoscaler_told(s, object, metric, t);
    yyjson_mut_val *source = kube_json_get(metric, "external");
    yyjson_mut_val *identifier = kube_json_get(source, "metric");
    struct kvs_view name = kube_json_get_str(identifier, "name");
    struct kvs_view selector = print_selector(s, kube_json_get(identifier, "selector"));
    struct autoscaler_metric result = {0};
    struct judged j = {0};
    struct kvs_view why;

    if (!read_target(source, &j)) {
        return autoscaler_fail(s, "FailedGetExternalMetric",
                               sync_print(s, "%.*s external metric value", PRINT_VIEW(name)),
                               VIEW_LITERAL("invalid external metric source: neither a value "
                                            "target nor an average value target was set"));
    }
    why = figures.refusal.len == 0
              ? judge(figures.items, t, pods, &j)
              : sync_print(s, "unable to get external metric %.*s/%.*s/%.*s: %.*s",
                           PRINT_VIEW(kube_meta_namespace(object)), PRINT_VIEW(name),
                           PRINT_VIEW(selector), PRINT_VIEW(figures.refusal));
    if (why.len > 0) {
        return autoscaler_fail(
            s, "FailedGetExternalMetric",
            sync_print(s,
                       j.is_average
                           ? "%.*s external metric value: failed to get %.*s external metric"
                           : "%.*s external metric value: failed to get external metric %.*s",
                       PRINT_VIEW(name), PRINT_VIEW(name)),
            why);
    }
    result.replicas = j.replicas;
    result.name =
        sync_print(s, "external metric %.*s(%.*s)", PRINT_VIEW(name), PRINT_VIEW(selector));
    result.status = put_status(s, metric, "external", &j);
    return result;
}
