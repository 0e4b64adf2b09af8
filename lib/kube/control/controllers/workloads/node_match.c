#include "kube/control/controllers/workloads/node_match.h"

#include <string.h>

#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/control/controllers/claim.h"

bool node_match_spec(const struct kube_item *node,
                     yyjson_mut_val *spec,
                     const struct kube_needs *needs)
{
    const struct kube_node_view view = {
        .name = node->name, .labels = node->labels, .n_labels = node->n_labels};
    struct kvs_view name = kube_json_get_str(spec, "nodeName");

    return (name.len == 0 || view_equal(name, node->name)) && kube_needs_match(needs, &view);
}

/* Most nodes have no taints, and are not read for that. */
static bool has_taints(const struct kube_item *node)
{
    struct kvs_view json = kube_item_json(node);

    return memmem(json.data, json.len, "\"taints\"", strlen("\"taints\"")) != NULL;
}

static yyjson_doc *read_node(const struct kube_item *node)
{
    struct kvs_view json = kube_item_json(node);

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
