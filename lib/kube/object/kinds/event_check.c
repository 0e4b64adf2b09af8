/* Validation of events. Their two versions have different names for the same fields; errors use the
 * older names. An event without eventTime is checked by the older rules. */
#include <stdio.h>
#include <string.h>

#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/meta/object_meta.h"

enum { TEXT_MAX = 128, NOTE_MAX = 1024 };

static bool is_core(const struct kube_change *change)
{
    return change->resource->group[0] == '\0';
}

static yyjson_mut_val *
event_get(const struct check *event, const char *in_core, const char *in_events)
{
    return kube_json_get(event->object, is_core(event->change) ? in_core : in_events);
}

static void check_length(const struct check *event, const char *name, struct kvs_view text, int max)
{
    char why[64];

    if (text.len > (size_t)max) {
        (void)snprintf(why, sizeof why, "can have at most %d characters", max);
        check_say(event, name, kube_bad_string(view_str("")), why);
    }
}

static void check_member(const struct check *event, const char *name)
{
    struct kvs_view text = check_text_of(kube_json_get(event->object, name));

    if (text.len == 0) {
        check_need(event, name, "");
    }
    check_length(event, name, text, TEXT_MAX);
}

static void check_reporter(const struct check *event)
{
    const char *shown = is_core(event->change) ? "reportingComponent" : "reportingController";
    struct kvs_view text = check_text_of(kube_json_get(event->object, shown));

    if (text.len == 0) {
        check_need(event, shown, "");
    }
    check_text(event, shown, text, kube_name_qualified);
    check_member(event, "reportingInstance");
    check_member(event, "action");
    check_member(event, "reason");
    check_length(event, "message", check_text_of(event_get(event, "message", "note")), NOTE_MAX);
}

/* An event is in the namespace of its object; in "default" if that is cluster-scoped. */
static void check_event_namespace(const struct check *event, bool has_time)
{
    yyjson_mut_val *about = event_get(event, "involvedObject", "regarding");
    struct kvs_view namespace = kube_meta_namespace(event->object);
    struct kvs_view other = check_text_of(kube_json_get(about, "namespace"));
    struct kube_path path = kube_path_root("involvedObject");
    struct check at = {.errors = event->errors, .path = &path};
    bool home = view_equal_str(namespace, "default") ||
                (has_time ? view_equal_str(namespace, "kube-system") : namespace.len == 0);

    if (other.len == 0 ? !home : !has_time && !view_equal(namespace, other)) {
        check_say(&at, "namespace", kube_bad_string(other), "does not match event.namespace");
    }
}

static void check_series(const struct check *event)
{
    yyjson_mut_val *series = kube_json_get(event->object, "series");

    if (!kube_json_is_set(series)) {
        return;
    }
    if (kube_json_get_int(series, "count", 0) < 2) {
        check_say(event, "series.count", kube_bad_string(view_str("")), "should be at least 2");
    }
    if (kube_json_get_str(series, "lastObservedTime").len == 0) {
        check_need(event, "series.lastObservedTime", "");
    }
}

/* The deprecated fields of the older version must be unset. */
static void check_no_legacy(const struct check *event)
{
    static const char *const legacy[][2] = {{"deprecatedFirstTimestamp", "firstTimestamp"},
                                            {"deprecatedLastTimestamp", "lastTimestamp"},
                                            {"deprecatedCount", "count"},
                                            {"deprecatedSource", "source"}};

    for (size_t i = 0; i < ARRAY_LEN(legacy); i++) {
        yyjson_mut_val *value = kube_json_get(event->object, legacy[i][0]);
        bool zero = kube_json_is_empty(value) ||
                    (yyjson_mut_is_int(value) && yyjson_mut_get_sint(value) == 0);

        if (!zero) {
            check_say(event, legacy[i][1], kube_bad_string(view_str("")), "needs to be unset");
        }
    }
}

static void check_new_event(const struct check *event)
{
    struct kvs_view type = check_text_of(kube_json_get(event->object, "type"));
    char why[TEXT_MAX];

    check_series(event);
    if (kube_json_get_str(event->object, "eventTime").len == 0) {
        check_need(event, "eventTime", "");
    }
    if (!view_equal_str(type, "Normal") && !view_equal_str(type, "Warning")) {
        (void)snprintf(why, sizeof why, "has invalid value: %.*s", (int)type.len,
                       (const char *)type.data);
        check_say(event, "type", kube_bad_string(view_str("")), why);
    }
    check_no_legacy(event);
}

void event_validate(const struct kube_change *change,
                    yyjson_mut_val *object,
                    struct kube_errors *errors)
{
    struct check event = {.change = change, .errors = errors, .object = object};
    bool has_time = kube_json_get_str(object, "eventTime").len > 0;

    check_event_namespace(&event, has_time);
    if (has_time) {
        check_reporter(&event);
    }
    if (!is_core(change) && change->old == NULL) {
        check_new_event(&event);
    }
}

/* Through events.k8s.io only the series can change; through the core group everything. */
void event_validate_update(const struct kube_change *change,
                           yyjson_mut_val *object,
                           yyjson_mut_val *old,
                           struct kube_errors *errors)
{
    static const char *const fixed[][2] = {{"regarding", "involvedObject"},
                                           {"reason", "reason"},
                                           {"note", "message"},
                                           {"deprecatedSource", "source"},
                                           {"deprecatedFirstTimestamp", "firstTimestamp"},
                                           {"deprecatedLastTimestamp", "lastTimestamp"},
                                           {"deprecatedCount", "count"},
                                           {"type", "type"},
                                           {"eventTime", "eventTime"},
                                           {"action", "action"},
                                           {"related", "related"},
                                           {"reportingController", "reportingController"},
                                           {"reportingInstance", "reportingInstance"}};
    struct check event = {.change = change, .errors = errors, .object = object};

    if (is_core(change)) {
        return;
    }
    if (!check_equal(&event, kube_json_get(object, "series"), kube_json_get(old, "series"))) {
        check_series(&event);
    }
    for (size_t i = 0; i < ARRAY_LEN(fixed); i++) {
        yyjson_mut_val *value = kube_json_get(object, fixed[i][0]);

        if (!check_equal(&event, value, kube_json_get(old, fixed[i][0]))) {
            pod_say_json(&event, fixed[i][1], value, CHECK_IMMUTABLE);
        }
    }
}
