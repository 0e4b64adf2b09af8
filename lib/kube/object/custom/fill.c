/* Applies a schema's defaults to an object in normal form. */
#include "kube/object/custom/structural_int.h"
#include "kube/object/json/json_member.h"
#include "kube/object/json/ring.h"
#include "kube/object/json/tree.h"

static int fill_value(yyjson_mut_doc *doc, const struct kube_node *node, yyjson_mut_val *value);

/* A pruned copy of the default; NULL if out of memory. Stored definitions can have defaults below
 * additionalProperties that no client could write; unpruned, the next read would change the
 * object. */
static yyjson_mut_val *new_default(yyjson_mut_doc *doc, const struct kube_node *node)
{
    yyjson_mut_val *value = yyjson_val_mut_copy(doc, node->default_value);

    return value == NULL || yyjson_mut_is_str(value) ||
                   kube_custom_prune_default(node, doc, value) == 0
               ? value
               : NULL;
}

static bool is_refused_null(const struct kube_node *node, yyjson_mut_val *value)
{
    return yyjson_mut_is_null(value) && (node->flags & KUBE_NODE_NULLABLE) == 0;
}

/* Puts the default in place of a null that is not allowed, then fills what is below. */
static int fill_found(yyjson_mut_doc *doc, const struct kube_node *node, yyjson_mut_val *value)
{
    if (node->default_value != NULL && is_refused_null(node, value)) {
        yyjson_mut_val *copy = new_default(doc, node);

        if (copy == NULL) {
            return KVS_E_NOMEM;
        }
        kube_tree_assign(value, copy);
    }
    return (node->flags & KUBE_NODE_DEFAULTS) != 0 ? fill_value(doc, node, value) : 0;
}

static int fill_items(yyjson_mut_doc *doc, const struct kube_node *items, yyjson_mut_val *list)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *value;
    int err = 0;

    while (err == 0 && (value = yyjson_mut_arr_iter_next(&it)) != NULL) {
        err = fill_found(doc, items, value);
    }
    return err;
}

/* Adds what is absent. Members and properties are both sorted, so one walk finds all. */
static int fill_absent(yyjson_mut_doc *doc, const struct kube_node *node, yyjson_mut_val *object)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(object);
    yyjson_mut_val *key = yyjson_mut_obj_iter_next(&it);

    for (size_t i = 0; i < node->n_members; i++) {
        const struct kube_node_member *member = &node->members[i];
        yyjson_mut_val *name;
        yyjson_mut_val *value;

        if (member->node.default_value == NULL) {
            continue;
        }
        while (key != NULL && short_compare(ring_text(key), member->name) < 0) {
            key = yyjson_mut_obj_iter_next(&it);
        }
        if (key != NULL && short_equal(ring_text(key), member->name)) {
            continue;
        }
        name = yyjson_mut_strncpy(doc, member->name.data, member->name.len);
        value = new_default(doc, &member->node);
        if (!yyjson_mut_obj_add(object, name, value)) {
            return KVS_E_NOMEM;
        }
    }
    return kube_json_sort_members(object, false, NULL, NULL, NULL);
}

static int fill_members(yyjson_mut_doc *doc, const struct kube_node *node, yyjson_mut_val *object)
{
    int err = kube_json_sort_members(object, false, NULL, NULL, NULL);
    yyjson_mut_obj_iter it;
    yyjson_mut_val *key;

    err = err != 0 ? err : fill_absent(doc, node, object);
    it = yyjson_mut_obj_iter_with(object);
    while (err == 0 && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        const struct kube_node *member;

        if (!yyjson_mut_is_ctn(key->next) && !yyjson_mut_is_null(key->next)) {
            continue;
        }
        member = kube_node_member(node, kube_json_str(key));
        member = member == NULL ? node->values : member;
        if (member != NULL) {
            err = fill_found(doc, member, yyjson_mut_obj_iter_get_val(key));
        }
    }
    return err;
}

static int fill_value(yyjson_mut_doc *doc, const struct kube_node *node, yyjson_mut_val *value)
{
    if (yyjson_mut_is_obj(value)) {
        return fill_members(doc, node, value);
    }
    return yyjson_mut_is_arr(value) && node->items != NULL ? fill_items(doc, node->items, value)
                                                           : 0;
}

int kube_structural_default(const struct kube_structural *s,
                            yyjson_mut_doc *doc,
                            yyjson_mut_val *object)
{
    return (s->root.flags & KUBE_NODE_DEFAULTS) != 0 ? fill_value(doc, &s->root, object) : 0;
}
