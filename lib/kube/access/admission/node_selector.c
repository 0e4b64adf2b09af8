/* PodNodeSelector: a namespace's pods are bound to the nodes that its annotation, or else the
 * configuration, selects. */
#include "base/view.h"
#include "kube/access/admission/admission_int.h"
#include "kube/access/admission/config.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/names.h"

#define ANNOTATION "scheduler.alpha.kubernetes.io/node-selector"

enum { LABELS_MAX = 100 }; /* each is looked up in the pod's selector */

yyjson_mut_val *admit_labels_parse(struct kube_edit *e, struct kvs_view text)
{
    yyjson_mut_val *labels = edit_new(e);

    for (size_t at = 0, n = 0; text.len > 0 && at <= text.len; n++) {
        const char *begin = (const char *)text.data + at;
        const char *comma = memchr(begin, ',', text.len - at);
        const char *end = comma != NULL ? comma : begin + (text.len - at);
        const char *equals = memchr(begin, '=', (size_t)(end - begin));
        struct kube_name_messages messages;

        if (equals == NULL || n == LABELS_MAX ||
            !kube_name_qualified(view_trim(view_between(begin, equals), " "), &messages) ||
            !kube_name_label_value(view_trim(view_between(equals + 1, end), " "), &messages)) {
            return NULL;
        }
        edit_map(e, labels, view_trim(view_between(begin, equals), " "),
                 view_trim(view_between(equals + 1, end), " "));
        at += (size_t)(end - begin) + 1;
    }
    return labels;
}

static yyjson_mut_val *selector_configured(const struct kube_admission *a, struct kvs_view name)
{
    return a->config == NULL ? NULL : kube_json_get_view(a->config->node_selectors, name);
}

/* NULL: none, or the request is refused. */
static yyjson_mut_val *selector_of_namespace(struct kube_admission *a)
{
    yyjson_mut_val *namespace = admit_own_namespace(a);
    yyjson_mut_val *selector;
    struct kvs_view text;

    if (namespace == NULL) {
        return NULL;
    }
    if (!kube_meta_annotation(namespace, VIEW_LITERAL(ANNOTATION), &text)) {
        return selector_configured(a, VIEW_LITERAL("clusterDefaultNodeSelector"));
    }
    selector = admit_labels_parse(&a->edit, text);
    if (selector == NULL && !a->edit.failed) {
        kube_status_plain(a->status, 500,
                          VIEW_LITERAL("the namespace's annotation " ANNOTATION
                                       " is not a list of at most 100 labels"));
        a->err = KVS_E_INVALID;
    }
    return selector;
}

static void selector_check_allowed(struct kube_admission *a, yyjson_mut_val *own)
{
    yyjson_mut_val *allowed = selector_configured(a, a->route->namespace);
    yyjson_mut_obj_iter at = yyjson_mut_obj_iter_with(own);
    yyjson_mut_val *key;

    while (a->err == 0 && !kube_json_is_empty(allowed) &&
           (key = yyjson_mut_obj_iter_next(&at)) != NULL) {
        yyjson_mut_val *value = kube_json_get_view(allowed, kube_json_str(key));

        if (value == NULL || !kube_json_equal(value, yyjson_mut_obj_iter_get_val(key))) {
            admit_forbid(a, "pod node label selector labels conflict with its namespace whitelist");
        }
    }
}

static void selector_admit(struct kube_admission *a, bool adds)
{
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");
    yyjson_mut_obj_iter at;
    yyjson_mut_val *key;

    if (a->operation != KUBE_OPERATION_CREATE || !admit_is(a, KUBE_RES_POD) || spec == NULL) {
        return;
    }
    at = yyjson_mut_obj_iter_with(selector_of_namespace(a));
    while (a->err == 0 && (key = yyjson_mut_obj_iter_next(&at)) != NULL) {
        struct kvs_view value = kube_json_str(yyjson_mut_obj_iter_get_val(key));
        yyjson_mut_val *own =
            kube_json_get_view(kube_json_get(spec, "nodeSelector"), kube_json_str(key));

        if (own != NULL && !view_equal(kube_json_str(own), value)) {
            admit_forbid(
                a, "pod node label selector conflicts with its namespace node label selector");
        } else if (own == NULL && adds) {
            edit_map(&a->edit, edit_object(&a->edit, spec, "nodeSelector"), kube_json_str(key),
                     value);
        }
    }
    selector_check_allowed(a, kube_json_get(spec, "nodeSelector"));
}

void admit_selector_mutate(struct kube_admission *a)
{
    selector_admit(a, true);
}

void admit_selector_validate(struct kube_admission *a)
{
    selector_admit(a, false);
}
