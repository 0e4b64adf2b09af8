/* Typed trees: the fields of an object, and what two objects differ in. */
#include "base/assert.h"
#include "base/view.h"
#include "kube/object/json/tree.h"
#include "kube/object/managed/typed_int.h"
#include "kube/schema_sizes.h"

/* ---- the fields of an object ---- */

static int fields_of(const struct kube_typed *t,
                     const struct typed_at *at,
                     yyjson_mut_val *value,
                     struct kube_field_node *node);

/* Every entry of maps and lists is a member; of structs those that have nothing below them. */
static int fields_below(const struct kube_typed *t,
                        const struct typed_at *at,
                        yyjson_mut_val *value,
                        const struct kube_field_set **ret_set)
{
    struct typed_entries entries;
    struct kube_field_node *nodes;
    int err = typed_entries_of(t, at, value, &entries);

    if (err != 0) {
        return err;
    }
    nodes = arena_calloc(t->arena, entries.n + 1, sizeof *nodes);
    err = nodes == NULL ? KVS_E_NOMEM : 0;
    for (size_t i = 0; err == 0 && i < entries.n; i++) {
        const struct typed_at below = typed_below(at, &entries.at[i].element);
        yyjson_mut_val *child = entries.at[i].value;

        nodes[i].element = entries.at[i].element;
        nodes[i].is_member = at->shape != TYPED_STRUCT || yyjson_mut_is_null(child) ||
                             (yyjson_mut_is_obj(child) && yyjson_mut_obj_size(child) == 0);
        if (entries.at[i].duplicates == NULL) {
            err = fields_of(t, &below, child, &nodes[i]);
        }
    }
    return err != 0 ? err : kube_field_set_make(t->arena, nodes, entries.n, ret_set);
}

static int fields_of(const struct kube_typed *t,
                     const struct typed_at *at,
                     yyjson_mut_val *value,
                     struct kube_field_node *node)
{
    const struct typed_at settled = typed_settle(at, value, NULL);

    if (settled.shape == TYPED_LEAF) {
        node->is_member = true;
        return 0;
    }
    return fields_below(t, &settled, value, &node->below);
}

int kube_typed_fields(const struct kube_typed *t,
                      const struct kube_message *type,
                      yyjson_mut_val *object,
                      const struct kube_field_set **ret_set)
{
    const struct typed_at root = typed_root(t, type);

    if (!kube_tree_depth_within(object, KUBE_TREE_DEPTH_MAX, NULL)) {
        return KVS_E_TOO_LONG;
    }
    return fields_below(t, &root, object, ret_set);
}

/* ---- two objects ---- */

/* Of one element in each of the three sets. */
struct difference {
    struct kube_field_node removed;
    struct kube_field_node modified;
    struct kube_field_node added;
};

static int compare_values(const struct kube_typed *t,
                          const struct typed_at *at,
                          yyjson_mut_val *from,
                          yyjson_mut_val *to,
                          struct difference *d);

static void compare_leaves(yyjson_mut_val *from, yyjson_mut_val *to, struct difference *d)
{
    d->added.is_member = from == NULL;
    d->removed.is_member = from != NULL && to == NULL;
    d->modified.is_member = from != NULL && to != NULL && !kube_json_equal(from, to);
}

/* The entries of both, one after the other. */
struct pairs {
    struct typed_entries from;
    struct typed_entries to;
    struct kube_field_node *nodes[3];
    size_t n;
};

static bool duplicates_equal(const struct typed_entry *a, const struct typed_entry *b)
{
    bool equal = a->n_duplicates == b->n_duplicates;

    for (size_t i = 0; equal && i < a->n_duplicates; i++) {
        equal = kube_json_equal(a->duplicates[i].value, b->duplicates[i].value);
    }
    return equal;
}

/* Either entry may be NULL. Items with the same key count as one value without fields. */
static int compare_entry(const struct kube_typed *t,
                         const struct typed_at *at,
                         const struct kube_element *element,
                         const struct typed_entry *from,
                         const struct typed_entry *to,
                         struct pairs *pairs)
{
    const struct typed_at below = typed_below(at, element);
    struct difference d = {{.element = *element}, {.element = *element}, {.element = *element}};
    bool from_many = from != NULL && from->duplicates != NULL;
    bool to_many = to != NULL && to->duplicates != NULL;
    yyjson_mut_val *before = from == NULL || from_many ? NULL : from->value;
    yyjson_mut_val *after = to == NULL || to_many ? NULL : to->value;
    int err = before == NULL && after == NULL ? 0 : compare_values(t, &below, before, after, &d);

    if (from_many && to_many) {
        d.modified.is_member = !duplicates_equal(from, to);
    } else {
        d.removed.is_member = d.removed.is_member || from_many;
        d.added.is_member = d.added.is_member || to_many;
    }
    pairs->nodes[0][pairs->n] = d.removed;
    pairs->nodes[1][pairs->n] = d.modified;
    pairs->nodes[2][pairs->n] = d.added;
    pairs->n++;
    return err;
}

static int pairs_init(const struct kube_typed *t,
                      const struct typed_at *at,
                      yyjson_mut_val *from,
                      yyjson_mut_val *to,
                      struct pairs *pairs)
{
    int err = typed_entries_of(t, at, from, &pairs->from);

    pairs->n = 0;
    if (err == 0) {
        err = typed_entries_of(t, at, to, &pairs->to);
    }
    for (int i = 0; err == 0 && i < 3; i++) {
        pairs->nodes[i] =
            arena_calloc(t->arena, pairs->from.n + pairs->to.n + 1, sizeof *pairs->nodes[i]);
        err = pairs->nodes[i] == NULL ? KVS_E_NOMEM : 0;
    }
    return err;
}

static int compare_below(const struct kube_typed *t,
                         const struct typed_at *at,
                         yyjson_mut_val *from,
                         yyjson_mut_val *to,
                         struct difference *d)
{
    const struct kube_field_set **sets[3] = {&d->removed.below, &d->modified.below,
                                             &d->added.below};
    struct pairs pairs;
    int err = pairs_init(t, at, from, to, &pairs);

    for (size_t i = 0; err == 0 && i < pairs.from.n; i++) {
        const struct kube_element *element = &pairs.from.at[i].element;

        err = compare_entry(t, at, element, &pairs.from.at[i],
                            typed_entries_find(&pairs.to, element), &pairs);
    }
    for (size_t i = 0; err == 0 && i < pairs.to.n; i++) {
        const struct kube_element *element = &pairs.to.at[i].element;

        if (typed_entries_find(&pairs.from, element) == NULL) {
            err = compare_entry(t, at, element, NULL, &pairs.to.at[i], &pairs);
        }
    }
    for (int i = 0; err == 0 && i < 3; i++) {
        err = kube_field_set_make(t->arena, pairs.nodes[i], pairs.n, sets[i]);
    }
    return err;
}

static int add_timestamp(const struct kube_typed *t, struct kube_field_node *metadata)
{
    struct kube_field_node node = {
        .element = {.kind = KUBE_ELEMENT_FIELD, .name = VIEW_LITERAL("creationTimestamp")},
        .is_member = true};
    const struct kube_field_set *set;
    int err = kube_field_set_make(t->arena, &node, 1, &set);

    return err != 0 ? err : kube_field_set_union(t->arena, metadata->below, set, &metadata->below);
}

static int compare_values(const struct kube_typed *t,
                          const struct typed_at *at,
                          yyjson_mut_val *from,
                          yyjson_mut_val *to,
                          struct difference *d)
{
    const struct typed_at settled = typed_settle(at, from, to);
    int err = 0;

    if (settled.shape == TYPED_LEAF || (typed_is_empty(from) && typed_is_empty(to))) {
        compare_leaves(from, to, d);
    } else {
        d->added.is_member = from == NULL;
        d->removed.is_member = to == NULL;
        err = compare_below(t, &settled, from, to, d);
    }
    if (err == 0 && t->has_null_timestamps && (from == NULL || to == NULL) &&
        settled.message == kube_message_at(KUBE_MESSAGE_META_V1_OBJECTMETA)) {
        err = add_timestamp(t, from == NULL ? &d->added : &d->removed);
    }
    return err;
}

int kube_typed_compare(const struct kube_typed *t,
                       const struct kube_message *type,
                       yyjson_mut_val *from,
                       yyjson_mut_val *to,
                       struct kube_comparison *ret_comparison)
{
    const struct typed_at root = typed_root(t, type);
    struct difference d = {0};
    int err;

    kvs_assert(from != NULL && to != NULL);
    if (!kube_tree_depth_within(from, KUBE_TREE_DEPTH_MAX, NULL) ||
        !kube_tree_depth_within(to, KUBE_TREE_DEPTH_MAX, NULL)) {
        return KVS_E_TOO_LONG;
    }
    err = compare_below(t, &root, from, to, &d);
    if (err == 0) {
        *ret_comparison =
            (struct kube_comparison){d.removed.below, d.modified.below, d.added.below};
    }
    return err;
}

/* ---- named fields ---- */

static int ensure_named(const struct kube_typed *t,
                        const struct typed_at *at,
                        const struct kube_field_set *set,
                        const struct kube_field_set **ret_set)
{
    struct kube_field_node *nodes;
    int err = 0;

    if (set == NULL) {
        *ret_set = NULL;
        return 0;
    }
    nodes = arena_calloc(t->arena, set->n, sizeof *nodes);
    if (nodes == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; err == 0 && i < set->n; i++) {
        const struct kube_element *element = &set->nodes[i].element;
        struct typed_at below = {.shape = TYPED_LEAF};
        bool known = false;

        nodes[i] = set->nodes[i];
        if (element->kind == KUBE_ELEMENT_FIELD && !typed_is_list(at)) {
            below = typed_member(at, element->name, &known);
            known = known && at->shape == TYPED_STRUCT;
        } else if (element->kind == KUBE_ELEMENT_KEY && at->shape == TYPED_KEYED) {
            below = typed_item(at);
        }
        nodes[i].is_member = nodes[i].is_member || known;
        err = ensure_named(t, &below, set->nodes[i].below, &nodes[i].below);
    }
    return err != 0 ? err : kube_field_set_make(t->arena, nodes, set->n, ret_set);
}

int kube_typed_ensure_named(const struct kube_typed *t,
                            const struct kube_message *type,
                            const struct kube_field_set *set,
                            const struct kube_field_set **ret_set)
{
    const struct typed_at root = typed_root(t, type);

    return ensure_named(t, &root, set, ret_set);
}
