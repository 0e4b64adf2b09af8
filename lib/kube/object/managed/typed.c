/* Typed trees: what is where, and how items of lists are found. */
#include "kube/object/managed/typed.h"

#include <stdlib.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/json/json_member.h"
#include "kube/object/json/ring.h"
#include "kube/object/managed/typed_int.h"
#include "kube/schema_sizes.h"

/* ---- types ---- */

static struct typed_at typed_value(const struct kube_field *f)
{
    const struct kube_message *m = kube_field_message(f);
    /* The one field that overrides what its type says: +structType=granular. */
    bool is_whole = m == NULL || ((m->flags & (KUBE_MESSAGE_ATOMIC | KUBE_MESSAGE_IS_LIST)) != 0 &&
                                  strcmp(kube_field_name(f), "claimRef") != 0);

    return (struct typed_at){
        .shape = is_whole ? TYPED_LEAF : TYPED_STRUCT, .message = m, .field = f};
}

static struct typed_at typed_field(const struct kube_field *f)
{
    const struct kube_rule *rule = kube_field_rule(f);
    struct typed_at at = {.shape = TYPED_LEAF, .message = kube_field_message(f), .field = f};

    if (rule->list_type == KUBE_LIST_ATOMIC) {
        return at;
    }
    if (f->shape == KUBE_SHAPE_ONE) {
        return typed_value(f);
    }
    if (f->shape == KUBE_SHAPE_MAP) {
        at.shape = TYPED_MAP;
    } else if (rule->list_type == KUBE_LIST_SET) {
        at.shape = TYPED_SET;
    } else if (rule->list_type == KUBE_LIST_MAP) {
        at.shape = TYPED_KEYED;
    }
    return at;
}

/* ---- types of custom resources ---- */

static enum typed_shape node_shape(const struct kube_node *node)
{
    if (node == NULL) {
        return TYPED_GUESSED;
    }
    if (node->type == KUBE_NODE_ARRAY) {
        return node->list_type == KUBE_LIST_MAP   ? TYPED_KEYED
               : node->list_type == KUBE_LIST_SET ? TYPED_SET
                                                  : TYPED_LEAF;
    }
    if (node->type != KUBE_NODE_OBJECT && (node->flags & KUBE_NODE_PRESERVES) == 0) {
        return TYPED_LEAF;
    }
    if (node->list_type == KUBE_LIST_ATOMIC) {
        return TYPED_LEAF;
    }
    return node->n_members > 0 ? TYPED_STRUCT : node->values != NULL ? TYPED_MAP : TYPED_GUESSED;
}

static struct typed_at typed_node(const struct kube_node *node)
{
    return (struct typed_at){.shape = node_shape(node), .node = node};
}

/* Every object has these, whatever its schema says. */
static bool node_own_member(struct kvs_view name, struct typed_at *ret_at)
{
    if (view_equal_str(name, "metadata")) {
        *ret_at = (struct typed_at){.shape = TYPED_STRUCT,
                                    .message = kube_message_at(KUBE_MESSAGE_META_V1_OBJECTMETA)};
        return true;
    }
    *ret_at = (struct typed_at){.shape = TYPED_LEAF};
    return view_equal_str(name, "apiVersion") || view_equal_str(name, "kind");
}

static struct typed_at node_member(const struct typed_at *at, struct kvs_view name, bool *ret_known)
{
    const struct kube_node *node = at->node;
    const struct kube_node *member = node == NULL ? NULL : kube_node_member(node, name);
    struct typed_at own;

    *ret_known = true;
    if (at->is_custom_root && node_own_member(name, &own)) {
        return own;
    }
    if (member != NULL) {
        return typed_node(member);
    }
    *ret_known = node == NULL || (node->flags & KUBE_NODE_PRESERVES) != 0;
    return typed_node(NULL);
}

struct typed_at typed_settle(const struct typed_at *at, yyjson_mut_val *a, yyjson_mut_val *b)
{
    struct typed_at settled = *at;

    if (at->shape == TYPED_GUESSED) {
        settled.shape = (a == NULL || yyjson_mut_is_obj(a)) && (b == NULL || yyjson_mut_is_obj(b))
                            ? TYPED_MAP
                            : TYPED_LEAF;
    }
    return settled;
}

/* ---- both ---- */

struct typed_at typed_root(const struct kube_typed *t, const struct kube_message *type)
{
    if (type != NULL) {
        return (struct typed_at){.shape = TYPED_STRUCT, .message = type};
    }
    return (struct typed_at){.shape = TYPED_STRUCT,
                             .node = t->custom == NULL ? NULL : kube_structural_root(t->custom),
                             .is_custom_root = true};
}

struct typed_at typed_member(const struct typed_at *at, struct kvs_view name, bool *ret_known)
{
    const struct kube_field *f = NULL;

    if (at->shape == TYPED_MAP) {
        *ret_known = true;
        return typed_item(at);
    }
    if (at->is_custom_root || at->node != NULL) {
        return node_member(at, name, ret_known);
    }
    if (at->shape == TYPED_STRUCT) {
        f = kube_field_named(at->message, name);
    }
    *ret_known = f != NULL;
    return f == NULL ? (struct typed_at){.shape = TYPED_LEAF} : typed_field(f);
}

struct typed_at typed_item(const struct typed_at *at)
{
    if (at->field != NULL) {
        return typed_value(at->field);
    }
    return typed_node(at->node == NULL         ? NULL
                      : at->shape == TYPED_MAP ? at->node->values
                                               : at->node->items);
}

bool typed_list_key(const struct typed_at *list, size_t n, struct kvs_view *ret_key)
{
    const char *keys;

    if (list->field != NULL) {
        return kube_rule_key(kube_field_rule(list->field), n, ret_key);
    }
    keys = list->node->list_keys;
    for (size_t i = 0; view_next_item(&keys, ret_key); i++) {
        if (i == n) {
            return true;
        }
    }
    return false;
}

struct typed_at typed_below(const struct typed_at *at, const struct kube_element *element)
{
    bool known;

    return typed_is_list(at) ? typed_item(at) : typed_member(at, element->name, &known);
}

/* ---- elements ---- */

static int typed_key_default(const struct kube_typed *t,
                             const struct kube_node *member,
                             yyjson_mut_val **ret_value)
{
    yyjson_val *value = member == NULL ? NULL : member->default_value;

    if (value == NULL) {
        return KVS_E_INVALID;
    }
    *ret_value = yyjson_val_mut_copy(t->doc, value);
    return *ret_value == NULL ? KVS_E_NOMEM : 0;
}

/* A key's value, or what the type says it is when it is left out. */
static int typed_key(const struct kube_typed *t,
                     const struct typed_at *list,
                     yyjson_mut_val *item,
                     struct kvs_view key,
                     yyjson_mut_val **ret_value)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    const struct kube_field *f;
    const char *text;
    yyjson_mut_val *value = kube_json_get_view(item, key);
    const struct kube_node *member;

    if (value != NULL) {
        *ret_value = kube_json_copy(t->doc, value);
        return *ret_value == NULL ? KVS_E_NOMEM : 0;
    }
    if (list->node != NULL && list->node->items != NULL) {
        member = kube_node_member(list->node->items, key);
        return typed_key_default(t, member, ret_value);
    }
    f = list->message == NULL ? NULL : kube_field_named(list->message, key);
    text = f == NULL ? NULL : kube_field_default(f);
    /* OpenAPI gives the zero value as the default of a field that Go always writes. */
    if (text == NULL && f != NULL &&
        (f->flags & (KUBE_FIELD_POINTER | KUBE_FIELD_OMITEMPTY)) == 0) {
        text = f->type == KUBE_TYPE_STRING ? "\"\"" : f->type == KUBE_TYPE_INT32 ? "0" : NULL;
    }
    if (text == NULL) {
        return KVS_E_INVALID;
    }
    return kube_json_read_into(t->doc, view_str(text), &limits, ret_value, NULL);
}

static int typed_keyed_element(const struct kube_typed *t,
                               const struct typed_at *list,
                               yyjson_mut_val *item,
                               struct kube_element *ret_element,
                               struct buf *why)
{
    yyjson_mut_val *keys = yyjson_mut_obj(t->doc);
    struct kvs_view key;
    int err = keys == NULL ? KVS_E_NOMEM : 0;

    for (size_t n = 0; err == 0 && typed_list_key(list, n, &key); n++) {
        yyjson_mut_val *value;

        err = typed_key(t, list, item, key, &value);
        if (err == KVS_E_INVALID && n > 0 && list->node == NULL) {
            err = 0; /* an optional key, such as the shareID in a device's status */
            continue;
        }
        if (err == KVS_E_INVALID && why != NULL) {
            buf_printf(why,
                       "associative list with keys has an element that omits key field \"%.*s\" "
                       "(and doesn't have default value)",
                       (int)key.len, (const char *)key.data);
        }
        if (err == 0 &&
            !yyjson_mut_obj_add(keys, yyjson_mut_strn(t->doc, key.data, key.len), value)) {
            err = KVS_E_NOMEM;
        }
    }
    if (err == 0 && yyjson_mut_obj_size(keys) > 1) {
        err = kube_json_sort_members(keys, false, NULL, NULL, NULL);
    }
    *ret_element = (struct kube_element){.kind = KUBE_ELEMENT_KEY, .value = keys};
    return err;
}

int typed_element(const struct kube_typed *t,
                  const struct typed_at *list,
                  yyjson_mut_val *item,
                  struct kube_element *ret_element,
                  struct buf *why)
{
    if (list->shape == TYPED_KEYED) {
        if (!yyjson_mut_is_obj(item)) {
            if (why != NULL) {
                buf_append_str(why, "associative list with keys may not have non-map elements");
            }
            return KVS_E_INVALID;
        }
        return typed_keyed_element(t, list, item, ret_element, why);
    }
    if (yyjson_mut_is_ctn(item) || yyjson_mut_is_null(item)) {
        if (why != NULL) {
            buf_printf(why, "associative list without keys has an element that's %s type",
                       yyjson_mut_is_obj(item)   ? "a map"
                       : yyjson_mut_is_arr(item) ? "a list"
                                                 : "an explicit null");
        }
        return KVS_E_INVALID;
    }
    /* A copy: the item may be changed or moved while the set lives on. */
    *ret_element =
        (struct kube_element){.kind = KUBE_ELEMENT_VALUE, .value = kube_json_copy(t->doc, item)};
    return ret_element->value == NULL ? KVS_E_NOMEM : 0;
}

/* ---- entries ---- */

static int entry_compare(const void *a, const void *b)
{
    const struct typed_entry *x = a;
    const struct typed_entry *y = b;
    int order = kube_element_compare(&x->element, &y->element);

    return order != 0 ? order : x->at < y->at ? -1 : x->at > y->at;
}

static int entries_of_list(const struct kube_typed *t,
                           const struct typed_at *at,
                           yyjson_mut_val *list,
                           struct typed_entries *to)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *item;
    size_t place = 0;

    while ((item = yyjson_mut_arr_iter_next(&it)) != NULL) {
        struct typed_entry entry = {.value = item, .at = place++};
        int err = typed_element(t, at, item, &entry.element, NULL);

        if (err != 0 && err != KVS_E_INVALID) {
            return err;
        }
        if (err == 0) {
            to->at[to->n++] = entry;
        }
    }
    return 0;
}

static void entries_of_map(yyjson_mut_val *map, struct typed_entries *to)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(map);
    yyjson_mut_val *key;

    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        to->at[to->n] = (struct typed_entry){
            .element.name = ring_text(key), .value = yyjson_mut_obj_iter_get_val(key), .at = to->n};
        to->n++;
    }
}

/* Stable. Returns false if two entries may have the same element. */
static bool entries_sort(struct typed_entries *entries)
{
    size_t moves_left = 256 + entries->n; /* most are few, or nearly sorted */
    bool is_unique = true;

    for (size_t i = 1; i < entries->n; i++) {
        size_t at = i;
        int order = -1;

        while (at > 0 && (order = kube_element_compare(&entries->at[at - 1].element,
                                                       &entries->at[i].element)) > 0) {
            at--;
        }
        if (i - at > moves_left) {
            qsort(entries->at, entries->n, sizeof *entries->at, entry_compare);
            return false;
        }
        if (at < i) {
            struct typed_entry entry = entries->at[i];

            memmove(&entries->at[at + 1], &entries->at[at], (i - at) * sizeof entry);
            entries->at[at] = entry;
            moves_left -= i - at;
        }
        is_unique = is_unique && order != 0;
    }
    return is_unique;
}

/* Keeps the first of equal entries, which are next to each other. */
static int entries_fold(const struct kube_typed *t, struct typed_entries *entries)
{
    size_t kept = 0;
    size_t n;

    for (size_t i = 0; i < entries->n; i += n) {
        struct typed_entry first = entries->at[i];

        n = 1;
        while (i + n < entries->n &&
               kube_element_compare(&first.element, &entries->at[i + n].element) == 0) {
            n++;
        }
        if (n > 1 && first.element.kind != KUBE_ELEMENT_FIELD) {
            struct typed_entry *all = arena_calloc(t->arena, n, sizeof *all);

            if (all == NULL) {
                return KVS_E_NOMEM;
            }
            memcpy(all, &entries->at[i], n * sizeof *all);
            first.duplicates = all;
            first.n_duplicates = n;
        }
        entries->at[kept++] = first;
    }
    entries->n = kept;
    return 0;
}

int typed_entries_of(const struct kube_typed *t,
                     const struct typed_at *at,
                     yyjson_mut_val *value,
                     struct typed_entries *ret_entries)
{
    bool fits = typed_is_list(at) ? yyjson_mut_is_arr(value) : yyjson_mut_is_obj(value);
    size_t room = fits ? yyjson_mut_get_len(value) : 0;
    int err = 0;

    *ret_entries = (struct typed_entries){arena_alloc(t->arena, room * sizeof *ret_entries->at), 0};
    if (ret_entries->at == NULL) {
        return KVS_E_NOMEM;
    }
    if (fits && typed_is_list(at)) {
        err = entries_of_list(t, at, value, ret_entries);
    } else if (fits) {
        entries_of_map(value, ret_entries);
    }
    return err != 0 || entries_sort(ret_entries) ? err : entries_fold(t, ret_entries);
}

struct typed_entry *typed_entries_find(const struct typed_entries *entries,
                                       const struct kube_element *element)
{
    size_t low = 0;
    size_t high = entries->n;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = kube_element_compare(&entries->at[middle].element, element);

        if (order == 0) {
            return &entries->at[middle];
        }
        if (order < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return NULL;
}
