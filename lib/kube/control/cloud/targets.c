#include "kube/control/cloud/targets.h"

#include "base/alloc.h"
#include "base/must.h"
#include "kube/control/cloud/objects.h"
#include "kube/control/controllers/text_id.h"
#include "kube/object/meta/balanced.h"

#define SOON_GONE "ToBeDeletedByClusterAutoscaler"

struct cloud_target {
    uint64_t sum; /* hash of the node's name and provider ID */
};

void cloud_targets_fini(struct cloud_targets *t)
{
    struct cloud_target *target;
    size_t at = 0;

    while ((target = map_next(&t->nodes, &at)) != NULL) {
        kvs_free(target);
    }
    map_fini(&t->nodes);
    *t = (struct cloud_targets){.is_ready = false};
}

/* The parsed node if it is a target, else NULL. */
static yyjson_mut_val *read_target(struct control_sync *s, const struct kube_item *item)
{
    yyjson_mut_val *node;
    struct kvs_view value;

    if (item == NULL || item->is_deleting ||
        kube_item_label(item, VIEW_LITERAL(KUBE_NOT_BALANCED_LABEL), &value)) {
        return NULL;
    }
    node = control_read(s, item);
    return cloud_find_taint(node, SOON_GONE) == NULL ? node : NULL;
}

bool cloud_targets_note(struct control_sync *s, struct cloud_targets *t, struct kvs_view name)
{
    struct kube_item *item = control_item(s->control, "nodes", view_make("", 0), name);
    yyjson_mut_val *node = read_target(s, item);
    struct kvs_view id = kube_json_get_str(kube_json_get(node, "spec"), "providerID");
    uint64_t sum = node == NULL ? 0 : text_id_add(text_id(name), id);
    struct cloud_target *target = map_get(&t->nodes, text_id(name));

    if (s->edit.failed || sum == (target == NULL ? 0 : target->sum)) {
        return false;
    }
    if (node == NULL) {
        t->sum -= target->sum;
        kvs_free(map_remove(&t->nodes, text_id(name)));
        return true;
    }
    if (target == NULL) {
        target = kvs_calloc(1, sizeof *target);
        must(map_put(&t->nodes, text_id(name), target));
    }
    t->sum += sum - target->sum;
    target->sum = sum;
    return true;
}

void cloud_targets_begin(struct control_sync *s, struct cloud_targets *t)
{
    const struct control_filter all = {.field = NULL};
    struct kube_item **nodes;
    size_t n = control_find(s, "nodes", &all, &nodes);

    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        (void)cloud_targets_note(s, t, nodes[i]->name);
    }
    t->is_ready = !s->edit.failed;
    if (!t->is_ready) {
        cloud_targets_fini(t);
    }
}

yyjson_mut_val *cloud_targets_show(struct control_sync *s)
{
    const struct control_filter all = {.field = NULL};
    yyjson_mut_val *list = yyjson_mut_arr(s->edit.doc);
    struct kube_item **nodes;
    size_t n = control_find(s, "nodes", &all, &nodes);

    for (size_t i = 0; i < n; i++) {
        yyjson_mut_val *node = read_target(s, nodes[i]);

        if (node != NULL) {
            edit_push(&s->edit, list, cloud_show_node(s, node));
        }
    }
    return list;
}
