/* Requests to the metrics APIs, and their responses. Resource metrics come from metrics.k8s.io. The
 * other groups belong to extension API servers, whose versions are discovered first. */
#include <string.h>

#include "kube/control/controllers/autoscaling/autoscaler_int.h"
#include "kube/object/json/lists.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/percent.h"

enum { OK = 200, NOT_FOUND = 404, UNAVAILABLE = 503 };

enum source { RESOURCE, PODS, OBJECT, EXTERNAL, SOURCES };

/* The spec field and the API of each metric type. */
static const struct {
    const char *type;
    const char *field;
    const char *api; /* its name in messages */
    const char *group;
    const char *versions[3]; /* supported, preferred first */
} sources[SOURCES] = {
    [RESOURCE] = {"", "", "resource", "metrics.k8s.io", {"v1beta1"}},
    [PODS] = {"Pods", "pods", "custom", "custom.metrics.k8s.io", {"v1beta2", "v1beta1"}},
    [OBJECT] = {"Object", "object", "custom", "custom.metrics.k8s.io", {"v1beta2", "v1beta1"}},
    [EXTERNAL] = {"External", "external", "external", "external.metrics.k8s.io", {"v1beta1"}},
};

/* The request path of a metric. No path and no refusal: version discovery is pending. */
struct place {
    const char *path;
    struct kvs_view refusal;
};

static enum source source_of(yyjson_mut_val *metric)
{
    enum source source = PODS;

    while (source < SOURCES && !kube_json_is(metric, "type", sources[source].type)) {
        source++;
    }
    return source == SOURCES ? RESOURCE : source;
}

/* --- responses -------------------------------------------------------------------------------- */

/* The response's object; NULL with the reason in `ret_why`. */
static yyjson_mut_val *
read_answer(struct control_sync *s, const struct control_answer *answer, struct kvs_view *ret_why)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_val *object = NULL;
    struct kvs_view message;

    if (answer->status != 0) {
        *ret_why = answer->status == KVS_E_INVALID
                       ? VIEW_LITERAL("the controller manager needs --kubeconfig to query "
                                      "metrics APIs")
                       : view_str(kvs_strerror(answer->status));
        return NULL;
    }
    if (kube_json_read_into(s->edit.doc, answer->json, &limits, &object, NULL) != 0) {
        object = NULL;
    }
    if (answer->code == OK && object != NULL) {
        return object;
    }
    message = kube_json_get_str(object, "message");
    *ret_why = message.len > 0 ? message
               : answer->code == NOT_FOUND
                   ? VIEW_LITERAL("the server could not find the requested resource")
               : answer->code == UNAVAILABLE
                   ? VIEW_LITERAL("the server is currently unable to handle the request")
                   : sync_print(s, "status %u", answer->code);
    return NULL;
}

/* --- versions --------------------------------------------------------------------------------- */

static bool has_version(yyjson_mut_val *group, const char *version)
{
    return kube_json_list_find(kube_json_get(group, "versions"), "version", view_str(version)) !=
           NULL;
}

/* The preferred served version. NULL if there is none, or (empty refusal) if not known yet. */
static const char *
find_version(struct control_sync *s, enum source source, struct kvs_view *ret_refusal)
{
    const char *const *versions = sources[source].versions;
    struct kvs_view path = sync_print(s, "/apis/%s", sources[source].group);
    const struct control_answer *answer;
    yyjson_mut_val *group;

    if (source == RESOURCE) {
        return versions[0];
    }
    answer = path.len == 0 ? NULL : control_answer(s, path.data);
    if (answer == NULL) {
        return NULL;
    }
    if (answer->status == 0 && answer->code == NOT_FOUND) {
        *ret_refusal = sync_print(s, "no %s metrics API (%s) registered", sources[source].api,
                                  sources[source].group);
        return NULL;
    }
    group = read_answer(s, answer, ret_refusal);
    if (group == NULL) {
        return NULL;
    }
    while (*versions != NULL && !has_version(group, *versions)) {
        versions++;
    }
    if (*versions == NULL) {
        *ret_refusal = VIEW_LITERAL("no known available metric versions found");
    }
    return *versions;
}

/* --- paths ------------------------------------------------------------------------------------ */

static void
append_selector(struct buf *path, const char *name, const struct kube_label_selector *selector)
{
    BUF(text);

    kube_label_selector_print(selector, &text);
    if (text.len > 0) {
        buf_printf(path, "%c%s=", memchr(path->data, '?', path->len) == NULL ? '?' : '&', name);
        percent_encode(path, buf_view(&text), PERCENT_UNRESERVED);
    }
}

/* The metric's own selector, which chooses among values with the same name. */
static void append_metric_selector(struct buf *path, const char *name, yyjson_mut_val *m)
{
    struct kube_label_selector selector;

    if (kube_json_get(m, "selector") == NULL) {
        return;
    }
    if (kube_label_selector_read(kube_json_get(m, "selector"), &selector, NULL) != 0) {
        path->failed = true; /* the API server should have refused it */
        return;
    }
    append_selector(path, name, &selector);
    kube_label_selector_fini(&selector);
}

/* Appends "ingresses.networking.k8s.io/main", or "metrics" for a namespace. False if the kind is
 * unknown. */
static bool append_described(struct control_sync *s, struct buf *path, yyjson_mut_val *described)
{
    struct kvs_view group = scale_group(described);
    struct kvs_view kind = kube_json_get_str(described, "kind");
    const struct kube_resource *r;
    size_t at = 0;

    if (group.len == 0 && view_equal_str(kind, "Namespace")) {
        buf_append_str(path, "/metrics");
        return true;
    }
    do {
        r = control_next_resource(s->control, &at);
    } while (r != NULL && !(view_equal_str(group, r->group) && view_equal_str(kind, r->kind)));
    if (r == NULL) {
        return false;
    }
    buf_printf(path, "/%s%s%s/", r->plural, r->group[0] == '\0' ? "" : ".", r->group);
    percent_encode(path, kube_json_get_str(described, "name"), PERCENT_UNRESERVED);
    return true;
}

static bool append_question(struct control_sync *s,
                            struct buf *path,
                            enum source source,
                            yyjson_mut_val *metric,
                            const struct autoscaler_target *t)
{
    yyjson_mut_val *part = kube_json_get(metric, sources[source].field);
    yyjson_mut_val *identifier = kube_json_get(part, "metric");

    if (source == RESOURCE) {
        buf_append_str(path, "/pods");
        append_selector(path, "labelSelector", &t->selector);
        return true;
    }
    if (source == PODS) {
        buf_append_str(path, "/pods/*");
    } else if (source == OBJECT &&
               !append_described(s, path, kube_json_get(part, "describedObject"))) {
        return false;
    }
    buf_append_str(path, "/");
    percent_encode(path, kube_json_get_str(identifier, "name"), PERCENT_UNRESERVED);
    if (source == PODS) {
        append_selector(path, "labelSelector", &t->selector);
    }
    append_metric_selector(path, source == EXTERNAL ? "labelSelector" : "metricLabelSelector",
                           identifier);
    return true;
}

static struct place find_place(struct control_sync *s,
                               yyjson_mut_val *object,
                               yyjson_mut_val *metric,
                               const struct autoscaler_target *t)
{
    enum source source = source_of(metric);
    struct place place = {NULL, {"", 0}};
    const char *version = find_version(s, source, &place.refusal);
    BUF(path);

    if (version == NULL) {
        return place;
    }
    buf_printf(&path, "/apis/%s/%s/namespaces/%.*s", sources[source].group, version,
               PRINT_VIEW(kube_meta_namespace(object)));
    if (append_question(s, &path, source, metric, t)) {
        place.path = sync_print(s, "%.*s", PRINT_VIEW(buf_view(&path))).data;
    } else {
        yyjson_mut_val *described =
            kube_json_get(kube_json_get(metric, sources[source].field), "describedObject");
        struct kvs_view kind = kube_json_get_str(described, "kind");
        struct kvs_view group = scale_group(described);

        place.refusal = sync_print(s,
                                   "unable to map kind %.*s%s%.*s to resource: no matches for kind "
                                   "\"%.*s\" in group \"%.*s\"",
                                   PRINT_VIEW(kind), group.len > 0 ? "." : "", PRINT_VIEW(group),
                                   PRINT_VIEW(kind), PRINT_VIEW(group));
    }
    s->edit.failed = s->edit.failed || path.failed;
    return place;
}

/* --- entry points ----------------------------------------------------------------------------- */

bool autoscaler_ask(struct control_sync *s,
                    yyjson_mut_val *object,
                    const struct autoscaler_target *t)
{
    bool is_told = true;

    JSON_EACH(metric, kube_json_get(kube_json_get(object, "spec"), "metrics")) {
        struct place place = find_place(s, object, metric, t);

        is_told =
            (place.path != NULL ? control_answer(s, place.path) != NULL : place.refusal.len > 0) &&
            is_told;
    }
    return is_told;
}

struct autoscaler_figures autoscaler_told(struct control_sync *s,
                                          yyjson_mut_val *object,
                                          yyjson_mut_val *metric,
                                          const struct autoscaler_target *t)
{
    enum source source = source_of(metric);
    struct place place = find_place(s, object, metric, t);
    struct autoscaler_figures figures = {NULL, {"", 0}};
    const struct control_answer *answer = place.path == NULL ? NULL : control_answer(s, place.path);
    size_t n;

    if (answer != NULL) {
        figures.items = kube_json_get(read_answer(s, answer, &place.refusal), "items");
    }
    n = yyjson_mut_arr_size(figures.items);
    if (place.refusal.len == 0 && source == OBJECT && n != 1) {
        place.refusal = sync_print(
            s, "the custom metrics API server returned %zu results when we asked for exactly one",
            n);
    }
    if (place.refusal.len > 0) {
        figures.refusal = sync_print(s, "unable to fetch metrics from %s metrics API: %.*s",
                                     sources[source].api, PRINT_VIEW(place.refusal));
    } else if (n == 0) {
        figures.refusal =
            sync_print(s, "no metrics returned from %s metrics API", sources[source].api);
    }
    return figures;
}
