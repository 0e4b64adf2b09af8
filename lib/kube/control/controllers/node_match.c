#include "kube/control/controllers/node_match.h"

#include <stdlib.h>
#include <string.h>

#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/control/controllers/claim.h"
#include "kube/object/text/number.h"

static bool values_have(yyjson_mut_val *values, struct kvs_view text)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(values);
    yyjson_mut_val *value;

    while ((value = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (view_equal(kube_json_str(value), text)) {
            return true;
        }
    }
    return false;
}

static bool is_beyond(struct kvs_view value, yyjson_mut_val *values, bool greater)
{
    int64_t number;
    int64_t limit;

    return number_parse(value, &number) &&
           number_parse(kube_json_str(yyjson_mut_arr_get_first(values)), &limit) &&
           (greater ? number > limit : number < limit);
}

static bool match_requirement(yyjson_mut_val *requirement, bool has, struct kvs_view value)
{
    struct kvs_view operator= kube_json_get_str(requirement, "operator");
    yyjson_mut_val *values = kube_json_get(requirement, "values");

    if (view_equal_str(operator, "In")) {
        return has && values_have(values, value);
    }
    if (view_equal_str(operator, "NotIn")) {
        return !has || !values_have(values, value);
    }
    if (view_equal_str(operator, "Exists")) {
        return has;
    }
    if (view_equal_str(operator, "DoesNotExist")) {
        return !has;
    }
    return has && is_beyond(value, values, view_equal_str(operator, "Gt"));
}

/* One term: all that it says has to hold, and it has to say something. */
static bool match_term(const struct kube_item *node, yyjson_mut_val *term)
{
    yyjson_mut_val *expressions = kube_json_get(term, "matchExpressions");
    yyjson_mut_val *fields = kube_json_get(term, "matchFields");
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(expressions);
    yyjson_mut_val *requirement;
    struct kvs_view value = {NULL, 0};

    while ((requirement = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        bool has = kube_item_label(node, kube_json_get_str(requirement, "key"), &value);

        if (!match_requirement(requirement, has, value)) {
            return false;
        }
    }
    iter = yyjson_mut_arr_iter_with(fields);
    while ((requirement = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (!kube_json_is(requirement, "key", "metadata.name") ||
            !match_requirement(requirement, true, node->name)) {
            return false;
        }
    }
    return yyjson_mut_arr_size(expressions) + yyjson_mut_arr_size(fields) > 0;
}

static bool match_affinity(const struct kube_item *node, yyjson_mut_val *spec)
{
    yyjson_mut_val *affinity = kube_json_get(kube_json_get(spec, "affinity"), "nodeAffinity");
    yyjson_mut_val *required =
        kube_json_get(affinity, "requiredDuringSchedulingIgnoredDuringExecution");
    yyjson_mut_arr_iter iter =
        yyjson_mut_arr_iter_with(kube_json_get(required, "nodeSelectorTerms"));
    yyjson_mut_val *term;

    while ((term = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (match_term(node, term)) {
            return true;
        }
    }
    return !yyjson_mut_is_obj(required);
}

bool node_match_spec(const struct kube_item *node, yyjson_mut_val *spec)
{
    yyjson_mut_obj_iter iter = yyjson_mut_obj_iter_with(kube_json_get(spec, "nodeSelector"));
    struct kvs_view name = kube_json_get_str(spec, "nodeName");
    yyjson_mut_val *key;
    struct kvs_view value;

    if (name.len > 0 && !view_equal(name, node->name)) {
        return false;
    }
    while ((key = yyjson_mut_obj_iter_next(&iter)) != NULL) {
        if (!kube_item_label(node, kube_json_str(key), &value) ||
            !view_equal(value, kube_json_str(yyjson_mut_obj_iter_get_val(key)))) {
            return false;
        }
    }
    return match_affinity(node, spec);
}

/* An empty effect tolerates all effects, an empty key with Exists all taints. */
static bool tolerates(yyjson_mut_val *toleration, yyjson_mut_val *taint)
{
    struct kvs_view effect = kube_json_get_str(toleration, "effect");
    struct kvs_view key = kube_json_get_str(toleration, "key");

    if (effect.len > 0 && !view_equal(effect, kube_json_get_str(taint, "effect"))) {
        return false;
    }
    if (key.len > 0 && !view_equal(key, kube_json_get_str(taint, "key"))) {
        return false;
    }
    return kube_json_is(toleration, "operator", "Exists") ||
           (key.len > 0 &&
            view_equal(kube_json_get_str(toleration, "value"), kube_json_get_str(taint, "value")));
}

bool node_match_taint(yyjson_mut_val *taint, yyjson_mut_val *tolerations)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(tolerations);
    yyjson_mut_val *toleration;

    while ((toleration = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (tolerates(toleration, taint)) {
            return true;
        }
    }
    return false;
}

/* Most nodes have no taints, and are not read for that. */
static bool has_taints(const struct kube_item *node)
{
    struct kvs_view json = rcbuf_view(node->json);

    return memmem(json.data, json.len, "\"taints\"", strlen("\"taints\"")) != NULL;
}

static yyjson_doc *read_node(const struct kube_item *node)
{
    struct kvs_view json = rcbuf_view(node->json);

    return yyjson_read_opts((char *)(uintptr_t)json.data, json.len, 0, kube_json_heap(), NULL);
}

static yyjson_val *taints_of(yyjson_doc *doc)
{
    return yyjson_obj_get(yyjson_obj_get(yyjson_doc_get_root(doc), "spec"), "taints");
}

bool node_match_is_same(const struct kube_item *a, const struct kube_item *b)
{
    yyjson_doc *x;
    yyjson_doc *y;
    bool same;

    if (!claim_labels_equal(a, b)) {
        return false;
    }
    if (!has_taints(a) && !has_taints(b)) {
        return true;
    }
    x = read_node(a);
    y = read_node(b);
    /* Without memory, or where only one has any: not the same. */
    same = taints_of(x) == taints_of(y) || yyjson_equals(taints_of(x), taints_of(y));
    same = same && x != NULL && y != NULL;
    yyjson_doc_free(x);
    yyjson_doc_free(y);
    return same;
}

yyjson_mut_val *node_match_taints(struct control_sync *s, const struct kube_item *node)
{
    return has_taints(node) ? kube_json_get(kube_json_get(control_read(s, node), "spec"), "taints")
                            : NULL;
}
