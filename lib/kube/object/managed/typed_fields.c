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

/* The entries of a value, and an empty set with room for them. They are in the order of a set. */
static int set_for_entries(const struct kube_typed *t,
                           const struct typed_at *at,
                           yyjson_mut_val *value,
                           struct typed_entries *ret_entries,
                           struct kube_field_set **ret_set)
{
    int err = typed_entries_of(t, at, value, ret_entries);

    *ret_set =
        arena_alloc(t->arena, sizeof **ret_set + ret_entries->n * sizeof(struct kube_field_node));
    if (*ret_set == NULL) {
        return KVS_E_NOMEM;
    }
    (*ret_set)->n = 0;
    return err;
}

/* Every entry of maps and lists is a member; of structs those that have nothing below them. */
static int fields_below(const struct kube_typed *t,
                        const struct typed_at *at,
                        yyjson_mut_val *value,
                        const struct kube_field_set **ret_set)
{
    struct typed_entries entries;
    struct kube_field_set *set;
    int err = set_for_entries(t, at, value, &entries, &set);

    for (size_t i = 0; err == 0 && i < entries.n; i++) {
        struct kube_field_node *node = &set->nodes[set->n];
        yyjson_mut_val *child = entries.at[i].value;

        *node = (struct kube_field_node){
            .element = entries.at[i].element,
            .is_member = at->shape != TYPED_STRUCT || yyjson_mut_is_null(child) ||
                         (yyjson_mut_is_obj(child) && yyjson_mut_obj_size(child) == 0)};
        if (at->message != NULL && yyjson_mut_is_str(child)) {
            node->is_member = true; /* the value fits its built-in type, which is a leaf then */
        } else if (entries.at[i].duplicates == NULL) {
            const struct typed_at below = typed_below(at, &node->element);

            err = fields_of(t, &below, child, node);
        }
        set->n += node->is_member || node->below != NULL;
    }
    *ret_set = err == 0 && set->n > 0 ? set : NULL;
    return err;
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
            arena_alloc(t->arena, (pairs->from.n + pairs->to.n) * sizeof *pairs->nodes[i]);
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

    for (size_t i = 0, j = 0; err == 0 && (i < pairs.from.n || j < pairs.to.n);) {
        int order = i == pairs.from.n ? 1
                    : j == pairs.to.n
                        ? -1
                        : kube_element_compare(&pairs.from.at[i].element, &pairs.to.at[j].element);
        const struct typed_entry *before = order <= 0 ? &pairs.from.at[i++] : NULL;
        const struct typed_entry *after = order >= 0 ? &pairs.to.at[j++] : NULL;

        err = compare_entry(t, at, order <= 0 ? &before->element : &after->element, before, after,
                            &pairs);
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

/* A value that only one side has: it and everything in it are members. */
static int compare_alone(const struct kube_typed *t,
                         const struct typed_at *at,
                         yyjson_mut_val *value,
                         struct kube_field_node *node)
{
    const struct typed_at settled = typed_settle(at, value, NULL);
    struct typed_entries entries = {NULL, 0};
    struct kube_field_set *set = NULL;
    int err = 0;

    if (settled.shape != TYPED_LEAF && !typed_is_empty(value)) {
        err = set_for_entries(t, &settled, value, &entries, &set);
    }
    for (size_t i = 0; err == 0 && i < entries.n; i++) {
        const struct typed_entry *e = &entries.at[i];

        set->nodes[set->n++] = (struct kube_field_node){.element = e->element, .is_member = true};
        if (e->duplicates == NULL && (yyjson_mut_is_ctn(e->value) || t->has_null_timestamps)) {
            const struct typed_at below = typed_below(&settled, &e->element);

            err = compare_alone(t, &below, e->value, &set->nodes[i]);
        }
    }
    node->is_member = true;
    node->below = entries.n > 0 ? set : NULL;
    if (err == 0 && t->has_null_timestamps &&
        settled.message == kube_message_at(KUBE_MESSAGE_META_V1_OBJECTMETA)) {
        err = add_timestamp(t, node);
    }
    return err;
}

static int compare_values(const struct kube_typed *t,
                          const struct typed_at *at,
                          yyjson_mut_val *from,
                          yyjson_mut_val *to,
                          struct difference *d)
{
    const struct typed_at settled = typed_settle(at, from, to);

    if (from == NULL || to == NULL) {
        return from == NULL ? compare_alone(t, at, to, &d->added)
                            : compare_alone(t, at, from, &d->removed);
    }
    if (settled.shape == TYPED_LEAF || (typed_is_empty(from) && typed_is_empty(to))) {
        d->modified.is_member = !kube_json_equal(from, to);
        return 0;
    }
    /* This test repeats at each level above a change, so only where a schema limits the depth. */
    if (at->shape != TYPED_GUESSED && kube_json_equal(from, to)) {
        return 0;
    }
    return compare_below(t, &settled, from, to, d);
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
    /* The walk goes no deeper than a built-in type, and decoding has limited that. */
    if (type == NULL && (!kube_tree_depth_within(from, KUBE_TREE_DEPTH_MAX, NULL) ||
                         !kube_tree_depth_within(to, KUBE_TREE_DEPTH_MAX, NULL))) {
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
