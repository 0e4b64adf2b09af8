#include "kube/access/flow/upkeep.h"

#include <stdio.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/object/json/edit.h"
#include "kube/object/kinds/policy/flow_standard.h"
#include "kube/object/meta/condition.h"

/* --- the annotation --------------------------------------------------------------------------- */

/* Parses a boolean as Go does. False if the text is invalid. */
static bool read_bool(struct kvs_view text, bool *ret_value)
{
    static const char *const words[2][6] = {{"0", "f", "F", "FALSE", "false", "False"},
                                            {"1", "t", "T", "TRUE", "true", "True"}};

    for (size_t value = 0; value < 2; value++) {
        for (size_t i = 0; i < ARRAY_LEN(words[value]); i++) {
            if (view_equal_str(text, words[value][i])) {
                *ret_value = value == 1;
                return true;
            }
        }
    }
    return false;
}

static bool says_autoupdate(yyjson_mut_val *object, bool *ret_value)
{
    yyjson_mut_val *annotations = kube_json_get(kube_json_get(object, "metadata"), "annotations");

    return read_bool(kube_json_get_str(annotations, KUBE_FLOW_AUTOUPDATE), ret_value);
}

static void set_autoupdate(struct kube_edit *e, yyjson_mut_val *object, bool value)
{
    yyjson_mut_val *annotations = edit_object(e, edit_object(e, object, "metadata"), "annotations");

    edit_text(e, annotations, KUBE_FLOW_AUTOUPDATE, view_str(value ? "true" : "false"));
}

/* --- standard objects ------------------------------------------------------------------------- */

static yyjson_mut_val *standard_spec(struct kube_edit *e, size_t i)
{
    yyjson_mut_val *spec = NULL;
    BUF(text);

    kube_flow_standard_spec(i, &text);
    if (text.failed) {
        e->failed = true;
    } else {
        spec = edit_json(e, buf_view(&text));
    }
    return spec;
}

yyjson_mut_val *kube_flow_standard_new(size_t i, yyjson_mut_doc *doc)
{
    struct kube_edit e = {.doc = doc};
    yyjson_mut_val *object = edit_new(&e);
    struct kube_flow_standard s;

    if (!kube_flow_standard_at(i, &s)) {
        return NULL;
    }
    edit_text(&e, edit_object(&e, object, "metadata"), "name", view_str(s.name));
    set_autoupdate(&e, object, true);
    edit_put(&e, object, "spec", standard_spec(&e, i));
    return e.failed ? NULL : object;
}

/* The administrator may set the seats of the exempt level. */
static bool is_as_wanted(struct kube_edit *e, yyjson_mut_val *spec, yyjson_mut_val *wanted)
{
    yyjson_mut_val *exempt = kube_json_get(spec, "exempt");

    if (kube_json_is(wanted, "type", "Exempt") && exempt != NULL) {
        wanted = kube_json_copy(e->doc, wanted);
        edit_copy(e, wanted, "exempt", exempt);
    }
    return kube_json_equal(spec, wanted);
}

int kube_flow_standard_revise(size_t i,
                              yyjson_mut_doc *doc,
                              yyjson_mut_val *object,
                              bool *ret_changed)
{
    struct kube_edit e = {.doc = doc};
    yyjson_mut_val *wanted = standard_spec(&e, i);
    int64_t generation = kube_json_get_int(kube_json_get(object, "metadata"), "generation", 0);
    struct kube_flow_standard s;
    bool says = false;
    bool told = says_autoupdate(object, &says);
    bool updates;

    *ret_changed = false;
    if (e.failed || !kube_flow_standard_at(i, &s)) {
        return KVS_E_NOMEM;
    }
    updates = s.is_mandatory || (told ? says : generation == 1); /* 1: never changed */
    if (updates && !is_as_wanted(&e, kube_json_get(object, "spec"), wanted)) {
        edit_put(&e, object, "spec", wanted);
        *ret_changed = true;
    }
    if (!told || says != updates) {
        set_autoupdate(&e, object, updates);
        *ret_changed = true;
    }
    return e.failed ? KVS_E_NOMEM : 0;
}

bool kube_flow_is_left_over(const char *plural, yyjson_mut_val *object)
{
    bool says = false;
    size_t i;

    return says_autoupdate(object, &says) && says &&
           !kube_flow_standard_find(
               plural, kube_json_get_str(kube_json_get(object, "metadata"), "name"), &i);
}

/* --- conditions ------------------------------------------------------------------------------- */

yyjson_mut_val *kube_flow_dangling(yyjson_mut_doc *doc,
                                   yyjson_mut_val *schema,
                                   bool level_exists,
                                   struct kvs_view now,
                                   bool *ret_no_memory)
{
    struct kvs_view level = kube_json_get_str(
        kube_json_get(kube_json_get(schema, "spec"), "priorityLevelConfiguration"), "name");
    yyjson_mut_val *said = kube_condition_find(schema, "Dangling");
    struct kube_condition condition = {.type = "Dangling",
                                       .status = level_exists ? "False" : "True",
                                       .reason = level_exists ? "Found" : "NotFound"};
    struct kube_edit e = {.doc = doc};
    yyjson_mut_val *object;
    char message[512];

    *ret_no_memory = false;
    (void)snprintf(message, sizeof message,
                   "This FlowSchema references the PriorityLevelConfiguration object named "
                   "\"%.*s\" %s",
                   (int)level.len, (const char *)level.data,
                   level_exists ? "and it exists" : "but there is no such object");
    condition.message = view_str(message);
    if (kube_json_is(said, "status", condition.status) &&
        kube_json_is(said, "reason", condition.reason) && kube_json_is(said, "message", message)) {
        return NULL;
    }
    object = edit_new(&e);
    edit_text(&e, object, "apiVersion", VIEW_LITERAL("flowcontrol.apiserver.k8s.io/v1"));
    edit_text(&e, object, "kind", VIEW_LITERAL("FlowSchema"));
    edit_copy(&e, edit_object(&e, object, "metadata"), "name",
              kube_json_get(kube_json_get(schema, "metadata"), "name"));
    e.failed = e.failed || kube_condition_set(doc, object, &condition, now) != 0;
    *ret_no_memory = e.failed;
    return e.failed ? NULL : object;
}
