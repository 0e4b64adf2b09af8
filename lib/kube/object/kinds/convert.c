#include "kube/object/kinds/convert.h"

#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/object/codec/decode.h"
#include "kube/object/json/edit.h"
#include "kube/object/kinds/workloads/autoscaler_annotations.h"

static void convert_api_version(const struct kube_resource *r, char *text, size_t size)
{
    (void)snprintf(text, size, "%s%s%s", r->group, r->group[0] == '\0' ? "" : "/", r->version);
}

const struct kube_resource *kube_convert_version(const struct kube_resource *r,
                                                 yyjson_mut_val *object)
{
    struct kvs_view version = kube_json_get_str(object, "apiVersion");
    char text[KUBE_API_VERSION_MAX];

    if (!kube_resource_has_versions(r)) {
        return r;
    }
    if (r->custom != NULL) {
        convert_api_version(r, text, sizeof text);
        return view_equal_str(version, text) ? r : r->custom->storage;
    }
    for (size_t i = 0; i < kube_resource_count(); i++) {
        const struct kube_resource *other = kube_resource_at(i);

        convert_api_version(other, text, sizeof text);
        if (kube_resource_storage(other) == kube_resource_storage(r) &&
            view_equal_str(version, text)) {
            return other;
        }
    }
    return r;
}

/* --- events: the same members under other names ----------------------------------------------- */

static const struct {
    const char *core;
    const char *events;
} event_names[] = {
    {"involvedObject", "regarding"},
    {"message", "note"},
    {"source", "deprecatedSource"},
    {"firstTimestamp", "deprecatedFirstTimestamp"},
    {"lastTimestamp", "deprecatedLastTimestamp"},
    {"count", "deprecatedCount"},
    {"reportingComponent", "reportingController"},
};

static void convert_event(struct kube_edit *e, yyjson_mut_val *event, bool to_core)
{
    for (size_t i = 0; i < ARRAY_LEN(event_names); i++) {
        const char *from = to_core ? event_names[i].events : event_names[i].core;
        const char *to = to_core ? event_names[i].core : event_names[i].events;

        edit_copy(e, event, to, kube_json_get(event, from));
        (void)yyjson_mut_obj_remove_key(event, from);
    }
}

/* --- autoscalers: v1 knows one metric, the use of processors ---------------------------------- */

static bool metric_is_cpu(yyjson_mut_val *metric)
{
    return kube_json_is(metric, "type", "Resource") &&
           kube_json_is(kube_json_get(metric, "resource"), "name", "cpu");
}

/* averageUtilization of the processors; NULL if they are not looked at. */
static yyjson_mut_val *metric_cpu(yyjson_mut_val *metrics, const char *part)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(metrics);
    yyjson_mut_val *metric;

    while ((metric = yyjson_mut_arr_iter_next(&it)) != NULL) {
        yyjson_mut_val *resource = kube_json_get(metric, "resource");

        if (metric_is_cpu(metric)) {
            return kube_json_get(kube_json_get(resource, part), "averageUtilization");
        }
    }
    return NULL;
}

static void convert_to_v1(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = edit_object(e, object, "spec");
    yyjson_mut_val *status = kube_json_get(object, "status");

    autoscaler_annotations_set(e, object);
    edit_copy(e, spec, "targetCPUUtilizationPercentage",
              metric_cpu(kube_json_get(spec, "metrics"), "target"));
    (void)yyjson_mut_obj_remove_key(spec, "metrics");
    (void)yyjson_mut_obj_remove_key(spec, "behavior");
    if (yyjson_mut_is_obj(status)) {
        edit_copy(e, status, "currentCPUUtilizationPercentage",
                  metric_cpu(kube_json_get(status, "currentMetrics"), "current"));
        (void)yyjson_mut_obj_remove_key(status, "currentMetrics");
        (void)yyjson_mut_obj_remove_key(status, "conditions");
    }
}

/* The list `name` of metrics: that of the processors, if v1 has a number for it, then all others of
 * `kept`. */
static void convert_metrics(struct kube_edit *e,
                            yyjson_mut_val *to,
                            const char *name,
                            const char *part,
                            yyjson_mut_val *percent,
                            yyjson_mut_val *kept)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(kept, name));
    yyjson_mut_val *list = yyjson_mut_arr(e->doc);
    yyjson_mut_val *metric;

    if (percent != NULL) {
        yyjson_mut_val *resource;
        yyjson_mut_val *value;

        metric = yyjson_mut_obj(e->doc);
        edit_text(e, metric, "type", view_str("Resource"));
        resource = edit_object(e, metric, "resource");
        edit_text(e, resource, "name", view_str("cpu"));
        value = edit_object(e, resource, part);
        if (strcmp(part, "target") == 0) {
            edit_text(e, value, "type", view_str("Utilization"));
        }
        edit_copy(e, value, "averageUtilization", percent);
        edit_push(e, list, metric);
    }
    while ((metric = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (!metric_is_cpu(metric)) {
            edit_push(e, list, kube_json_copy(e->doc, metric));
        }
    }
    if (yyjson_mut_arr_size(list) > 0) {
        edit_put(e, to, name, list);
    }
}

static void convert_to_v2(struct kube_edit *e, yyjson_mut_val *object, yyjson_mut_val *kept)
{
    static const char target[] = "targetCPUUtilizationPercentage";
    static const char current[] = "currentCPUUtilizationPercentage";
    yyjson_mut_val *spec = edit_object(e, object, "spec");
    yyjson_mut_val *status = edit_object(e, object, "status");
    yyjson_mut_val *kept_status = kube_json_get(kept, "status");

    autoscaler_annotations_remove(object);
    convert_metrics(e, spec, "metrics", "target", kube_json_get(spec, target),
                    kube_json_get(kept, "spec"));
    (void)yyjson_mut_obj_remove_key(spec, target);
    edit_copy(e, spec, "behavior", kube_json_get(kube_json_get(kept, "spec"), "behavior"));
    convert_metrics(e, status, "currentMetrics", "current", kube_json_get(status, current),
                    kept_status);
    (void)yyjson_mut_obj_remove_key(status, current);
    edit_copy(e, status, "conditions", kube_json_get(kept_status, "conditions"));
}

/* --- both ------------------------------------------------------------------------------------- */

int kube_convert(yyjson_mut_doc *doc,
                 yyjson_mut_val *object,
                 const struct kube_resource *from,
                 const struct kube_resource *to,
                 yyjson_mut_val *kept)
{
    struct kube_edit e = {.doc = doc};
    char version[KUBE_API_VERSION_MAX];

    if (from == to && to->custom == NULL) {
        return 0;
    }
    convert_api_version(to, version, sizeof version);
    if (!kube_json_is(object, "apiVersion", version)) {
        edit_text(&e, object, "apiVersion", view_str(version));
    }
    if (to->custom != NULL) {
        return e.failed ? KVS_E_NOMEM : 0; /* versions differ in nothing else */
    }
    if (to->id == KUBE_RES_EVENT) {
        convert_event(&e, object, to->group[0] == '\0');
    } else if (strcmp(to->version, "v1") == 0) {
        convert_to_v1(&e, object);
    } else {
        convert_to_v2(&e, object, kept);
    }
    return e.failed ? KVS_E_NOMEM : 0;
}

static int
convert_decode(const struct kube_resource *r, yyjson_mut_doc *doc, yyjson_mut_val *object)
{
    const struct kube_kind *kind =
        kube_kind_find(view_str(r->group), view_str(r->version), view_str(r->kind));
    struct kube_report report;
    int err;

    kube_report_init(&report, false);
    err = kube_decode(doc, kube_kind_message(kind), object, &report);
    kube_report_fini(&report);
    return err;
}

static int convert_json(const struct kube_resource *r, struct kvs_view json, struct buf *to)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_val *object;
    yyjson_mut_doc *doc;
    int err = kube_json_read(json, &limits, kube_json_heap(), &doc, NULL);

    if (err != 0) {
        return err;
    }
    object = yyjson_mut_doc_get_root(doc);
    err = kube_convert(doc, object, kube_convert_version(r, object), r, NULL);
    err = err != 0 ? err : convert_decode(r, doc, object);
    if (err == 0) {
        err = kube_json_write(to, object);
    }
    yyjson_mut_doc_free(doc);
    return err == 0 || err == KVS_E_NOMEM ? err : KVS_E_MALFORMED;
}

/* What is stored says its version in its first members; others of the name stand further inside. */
static bool convert_is_needed(const struct kube_resource *r, const struct kube_item *item)
{
    static const char name[] = "\"apiVersion\":\"";
    struct kvs_view json = kube_item_json(item);
    const char *at = memmem(json.data, json.len, name, sizeof name - 1);
    char version[KUBE_API_VERSION_MAX + 1];
    size_t left;
    size_t len;

    if (at == NULL) {
        return true;
    }
    at += sizeof name - 1;
    left = json.len - (size_t)(at - (const char *)json.data);
    convert_api_version(r, version, KUBE_API_VERSION_MAX);
    len = strlen(version);
    return left <= len || memcmp(at, version, len) != 0 || at[len] != '"';
}

int kube_convert_item(const struct kube_resource *r,
                      struct kube_item *item,
                      struct kube_item **ret_item)
{
    struct buf json;
    int err;

    if (r->custom != NULL) {
        return kube_convert_custom(r, item, ret_item);
    }
    if (!kube_resource_has_versions(r) || !convert_is_needed(r, item)) {
        *ret_item = kube_item_ref(item);
        return 0;
    }
    buf_init(&json);
    err = convert_json(r, kube_item_json(item), &json);
    if (err == 0) {
        err = kube_item_new(r, item->key, buf_view(&json), item->revision, ret_item);
    }
    buf_fini(&json);
    return err;
}
