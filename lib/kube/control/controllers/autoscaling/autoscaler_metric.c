/* One metric of an autoscaler: objects in, a number of pods and a status out. */

#include "base/saturate.h"
#include "kube/control/controllers/autoscaling/autoscaler_int.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/pods.h"
#include "kube/object/text/duration.h"
#include "kube/object/text/quantity.h"
#include "kube/object/pod/amounts.h"

/* A resource, of all containers or of one. */
struct measured {
    struct kvs_view resource;
    struct kvs_view container; /* empty: all */
};

bool autoscaler_amount(yyjson_mut_val *amounts, struct kvs_view name, int64_t *ret_milli)
{
    struct kube_quantity q;
    yyjson_mut_val *value = yyjson_mut_obj_getn(amounts, name.data, name.len);

    if (!yyjson_mut_is_str(value) || kube_quantity_parse(kube_json_str(value), &q, NULL) != 0) {
        return false;
    }
    *ret_milli = kube_quantity_milli(&q);
    return true;
}

static bool is_meant(const struct measured *m, yyjson_mut_val *container)
{
    return m->container.len == 0 || view_equal(m->container, kube_json_get_str(container, "name"));
}

static bool has_container(const struct measured *m, yyjson_mut_val *spec)
{
    bool has = false;

    JSON_EACH(container, kube_json_get(spec, "containers")) {
        has = has || is_meant(m, container);
    }
    JSON_EACH(container, kube_json_get(spec, "initContainers")) {
        has = has || (is_meant(m, container) && kube_json_is(container, "restartPolicy", "Always"));
    }
    return has;
}

/* False if a container has no request for the resource; `ret_container` is its name. */
static bool add_requests(const struct measured *m,
                         yyjson_mut_val *containers,
                         bool only_sidecars,
                         int64_t *sum,
                         struct kvs_view *ret_container)
{
    JSON_EACH(container, containers) {
        yyjson_mut_val *requests = kube_json_get(kube_json_get(container, "resources"), "requests");
        int64_t one;

        if (!is_meant(m, container) ||
            (only_sidecars && !kube_json_is(container, "restartPolicy", "Always"))) {
            continue;
        }
        if (!autoscaler_amount(requests, m->resource, &one)) {
            *ret_container = kube_json_get_str(container, "name");
            return false;
        }
        *sum += one;
    }
    return true;
}

/* Reads a pod's usage: of all containers, or of the selected one. */
static void read_use(const struct measured *m, yyjson_mut_val *figures, struct autoscale_pod *pod)
{
    yyjson_mut_val *containers = kube_json_get(figures, "containers");
    int64_t window_ns = 0;

    JSON_EACH(container, containers) {
        int64_t one;

        if (!is_meant(m, container)) {
            continue;
        }
        if (!autoscaler_amount(kube_json_get(container, "usage"), m->resource, &one)) {
            pod->has_used = false;
            return;
        }
        pod->used += one;
        pod->has_used = true;
    }
    if (kube_duration_parse(kube_json_get_str(figures, "window"), &window_ns, NULL) == 0) {
        pod->window_ms = window_ns / 1000000;
    }
    pod->measured_ms = kube_json_get_time(figures, "timestamp") * 1000;
}

static struct autoscale_pod read_pod(const struct kube_item *item, yyjson_mut_val *object)
{
    yyjson_mut_val *status = kube_json_get(object, "status");
    yyjson_mut_val *ready = condition_find(status, "Ready");

    return (struct autoscale_pod){
        .started_ms = kube_json_get_time(status, "startTime") * 1000,
        .ready_since_ms = kube_json_get_time(ready, "lastTransitionTime") * 1000,
        .knows_ready = ready != NULL,
        .is_ready = ready != NULL && !kube_json_is(ready, "status", "False"),
        .is_pending = kube_json_is(status, "phase", "Pending"),
        .is_gone = item->is_deleting || kube_json_is(status, "phase", "Failed")};
}

/* --- counting --------------------------------------------------------------------------------- */

/* Sets `ret_count` and returns an empty view, or returns the error message. */
static struct kvs_view count_pods(const struct autoscale_target *target,
                                  const struct autoscale_pod *pods,
                                  size_t n,
                                  struct autoscale_count *ret_count)
{
    switch (autoscale_count(target, pods, n, ret_count)) {
    case AUTOSCALE_NO_PODS:
        return VIEW_LITERAL("no pods returned by selector while calculating replica count");
    case AUTOSCALE_NO_USE:
        return VIEW_LITERAL("did not receive metrics for targeted pods (pods might be unready)");
    case AUTOSCALE_NO_REQUEST:
        return VIEW_LITERAL("no metrics returned matched known pods");
    case AUTOSCALE_COUNTED:
        break;
    }
    return view_make("", 0);
}

/* Returns as count_pods. */
static struct kvs_view count_resource(struct control_sync *s,
                                      const struct measured *m,
                                      const struct autoscale_target *target,
                                      const struct autoscaler_pods *pods,
                                      struct autoscale_count *ret_count)
{
    struct autoscale_pod *all = arena_calloc(s->arena, pods->n + 1, sizeof *all);
    struct kvs_view container;

    if (pods->refusal.len > 0) {
        return sync_print(s, "unable to get metrics for resource %.*s: %.*s",
                          PRINT_VIEW(m->resource), PRINT_VIEW(pods->refusal));
    }
    for (size_t i = 0; i < pods->n; i++) {
        yyjson_mut_val *spec = kube_json_get(pods->objects[i], "spec");

        all[i] = read_pod(pods->items[i], pods->objects[i]);
        read_use(m, pods->used[i], &all[i]);
        if (target->percent > 0 && !has_container(m, spec)) {
            return sync_print(s, "container %.*s not found in Pod %.*s", PRINT_VIEW(m->container),
                              PRINT_VIEW(pods->items[i]->name));
        }
        if (target->percent > 0 && m->container.len == 0 &&
            !kube_json_is_empty(kube_json_get(kube_json_get(spec, "resources"), "requests"))) {
            struct kube_amounts requests =
                kube_amounts_of_pod(s->arena, pods->objects[i], "requests", true);
            const struct kube_amount *request = kube_amounts_find(&requests, m->resource);

            if (request == NULL) {
                return sync_print(s, "missing pod-level request for %.*s in Pod %.*s",
                                  PRINT_VIEW(m->resource), PRINT_VIEW(pods->items[i]->name));
            }
            all[i].request = kube_quantity_milli(&request->value);
        } else if (target->percent > 0 && (!add_requests(m, kube_json_get(spec, "containers"),
                                                         false, &all[i].request, &container) ||
                                           !add_requests(m, kube_json_get(spec, "initContainers"),
                                                         true, &all[i].request, &container))) {
            return sync_print(s, "missing request for %.*s in container %.*s of Pod %.*s",
                              PRINT_VIEW(m->resource), PRINT_VIEW(container),
                              PRINT_VIEW(pods->items[i]->name));
        }
    }
    return count_pods(target, all, pods->n, ret_count);
}

/* --- results ---------------------------------------------------------------------------------- */

static void put_quantity(
    struct control_sync *s, yyjson_mut_val *to, const char *name, int64_t milli, bool is_binary)
{
    const struct kube_quantity q = kube_quantity_make(
        milli, -3, is_binary ? KUBE_QUANTITY_BINARY_SI : KUBE_QUANTITY_DECIMAL_SI);
    char text[KUBE_QUANTITY_TEXT_MAX];
    size_t len = kube_quantity_print(&q, text);

    edit_text(&s->edit, to, name, view_make(text, len));
}

void autoscaler_put_amount(struct control_sync *s,
                           yyjson_mut_val *to,
                           const char *name,
                           int64_t milli)
{
    put_quantity(s, to, name, milli, false);
}

struct autoscaler_metric autoscaler_fail(struct control_sync *s,
                                         const char *reason,
                                         struct kvs_view what,
                                         struct kvs_view why)
{
    struct autoscaler_metric result = {.failure_reason = reason, .failure = why};

    result.status = edit_new(&s->edit);
    edit_text(&s->edit, result.status, "type", VIEW_LITERAL(""));
    result.long_failure =
        sync_print(s, "failed to get %.*s: %.*s", PRINT_VIEW(what), PRINT_VIEW(why));
    return result;
}

static struct autoscale_target
make_target(struct control_sync *s, const struct autoscaler_target *t, yyjson_mut_val *wanted)
{
    const struct controllers_config *config = controllers_config(s);
    struct autoscale_target target = {
        .replicas = t->scale.replicas,
        .now_ms = (int64_t)(s->now_ns / 1000000),
        .tolerance = t->tolerance,
        .cpu_initialization_ms = (int64_t)config->autoscaler_cpu_initialization_ms,
        .readiness_delay_ms = (int64_t)config->autoscaler_readiness_delay_ms};

    if (!autoscaler_amount(wanted, VIEW_LITERAL("averageValue"), &target.average) ||
        target.average <= 0) {
        target.average = 0;
        target.percent = kube_json_get_int(wanted, "averageUtilization", 0);
    }
    return target;
}

/* --- resources -------------------------------------------------------------------------------- */

static yyjson_mut_val *resource_status(struct control_sync *s,
                                       bool is_container,
                                       const struct measured *m,
                                       bool has_percent,
                                       const struct autoscale_count *count)
{
    yyjson_mut_val *status = edit_new(&s->edit);
    yyjson_mut_val *part;
    yyjson_mut_val *current;

    edit_text(&s->edit, status, "type", view_str(is_container ? "ContainerResource" : "Resource"));
    part = edit_object(&s->edit, status, is_container ? "containerResource" : "resource");
    edit_text(&s->edit, part, "name", m->resource);
    if (is_container) {
        edit_text(&s->edit, part, "container", m->container);
    }
    current = edit_object(&s->edit, part, "current");
    put_quantity(s, current, "averageValue", count->average,
                 view_equal_str(m->resource, "memory") &&
                     kube_gates_minor(controllers_config(s)->gates) >= 34);
    if (has_percent) {
        edit_int(&s->edit, current, "averageUtilization", saturate_int32(count->percent));
    }
    return status;
}

static struct autoscaler_metric measure_resource(struct control_sync *s,
                                                 yyjson_mut_val *source,
                                                 bool is_container,
                                                 const struct autoscaler_target *t,
                                                 const struct autoscaler_pods *pods)
{
    const struct measured m = {kube_json_get_str(source, "name"),
                               kube_json_get_str(source, "container")};
    struct autoscale_target target = make_target(s, t, kube_json_get(source, "target"));
    bool has_average = target.average > 0;
    struct autoscale_count count = {0};
    struct autoscaler_metric result = {0};
    struct kvs_view why;

    target.is_cpu = view_equal_str(m.resource, "cpu");
    if (!has_average && target.percent <= 0) {
        why = VIEW_LITERAL("invalid resource metric source: neither an average utilization target "
                           "nor an average value (usage) target was set");
    } else {
        why = count_resource(s, &m, &target, pods, &count);
        why = why.len == 0 ? why
                           : sync_print(s, "failed to get %.*s %s: %.*s", PRINT_VIEW(m.resource),
                                        has_average ? "usage" : "utilization", PRINT_VIEW(why));
    }
    if (why.len > 0) {
        return autoscaler_fail(
            s, is_container ? "FailedGetContainerResourceMetric" : "FailedGetResourceMetric",
            sync_print(s, "%.*s %s metric value", PRINT_VIEW(m.resource),
                       is_container ? "container" : "resource"),
            why);
    }
    result.replicas = count.replicas;
    result.name = sync_print(s, "%.*s %sresource%s", PRINT_VIEW(m.resource),
                             is_container && !has_average ? "container " : "",
                             has_average ? "" : " utilization (percentage of request)");
    result.status = resource_status(s, is_container, &m, !has_average, &count);
    return result;
}

/* --- Pods metrics ----------------------------------------------------------------------------- */

static struct kvs_view count_told(struct control_sync *s,
                                  struct kvs_view name,
                                  const struct autoscaler_figures *figures,
                                  const struct autoscale_target *target,
                                  const struct autoscaler_pods *pods,
                                  struct autoscale_count *ret_count)
{
    struct autoscale_pod *all = arena_calloc(s->arena, pods->n + 1, sizeof *all);
    yyjson_mut_val **told = autoscaler_by_pod(s, pods, figures->items, "describedObject");

    if (figures->refusal.len > 0) {
        return sync_print(s, "unable to get metric %.*s: %.*s", PRINT_VIEW(name),
                          PRINT_VIEW(figures->refusal));
    }
    for (size_t i = 0; i < pods->n; i++) {
        all[i] = read_pod(pods->items[i], pods->objects[i]);
        all[i].has_used = autoscaler_amount(told[i], VIEW_LITERAL("value"), &all[i].used);
    }
    return count_pods(target, all, pods->n, ret_count);
}

static struct autoscaler_metric measure_pods(struct control_sync *s,
                                             yyjson_mut_val *object,
                                             yyjson_mut_val *metric,
                                             const struct autoscaler_target *t,
                                             const struct autoscaler_pods *pods)
{
    struct autoscaler_figures figures = autoscaler_told(s, object, metric, t);
    yyjson_mut_val *source = kube_json_get(metric, "pods");
    struct kvs_view name = kube_json_get_str(kube_json_get(source, "metric"), "name");
    struct autoscale_target target = make_target(s, t, kube_json_get(source, "target"));
    struct autoscale_count count = {0};
    struct autoscaler_metric result = {0};
    struct kvs_view why =
        target.average == 0
            ? VIEW_LITERAL("invalid pods metric source: no average value target was set")
            : count_told(s, name, &figures, &target, pods, &count);
    yyjson_mut_val *part;

    if (why.len > 0) {
        return autoscaler_fail(s, "FailedGetPodsMetric", VIEW_LITERAL("pods metric value"), why);
    }
    result.replicas = count.replicas;
    result.name = sync_print(s, "pods metric %.*s", PRINT_VIEW(name));
    result.status = edit_new(&s->edit);
    edit_text(&s->edit, result.status, "type", VIEW_LITERAL("Pods"));
    part = edit_object(&s->edit, result.status, "pods");
    edit_copy(&s->edit, part, "metric", kube_json_get(source, "metric"));
    autoscaler_put_amount(s, edit_object(&s->edit, part, "current"), "averageValue", count.average);
    return result;
}

/* --- dispatch --------------------------------------------------------------------------------- */

struct autoscaler_metric autoscaler_measure(struct control_sync *s,
                                            yyjson_mut_val *object,
                                            yyjson_mut_val *metric,
                                            const struct autoscaler_target *t,
                                            const struct autoscaler_pods *pods)
{
    struct kvs_view type = kube_json_get_str(metric, "type");

    if (view_equal_str(type, "Resource")) {
        return measure_resource(s, kube_json_get(metric, "resource"), false, t, pods);
    }
    if (view_equal_str(type, "ContainerResource")) {
        return measure_resource(s, kube_json_get(metric, "containerResource"), true, t, pods);
    }
    if (view_equal_str(type, "Pods")) {
        return measure_pods(s, object, metric, t, pods);
    }
    if (view_equal_str(type, "Object")) {
        return autoscaler_measure_object(s, object, metric, t, pods);
    }
    if (view_equal_str(type, "External")) {
        return autoscaler_measure_external(s, object, metric, t, pods);
    }
    return autoscaler_fail(s, "InvalidMetricSourceType", VIEW_LITERAL("metric"),
                           sync_print(s, "unknown metric source type \"%.*s\"", PRINT_VIEW(type)));
}
