/* Values with the types of their schema. */
#include <string.h>

#include "base/base64.h"
#include "base/duration.h"
#include "base/timestamp.h"
#include "base/view.h"
#include "kube/object/cel/schema.h"
#include "kube/object/cel/schema_int.h"
#include "kube/object/cel/unordered.h"
#include "kube/object/cel/value.h"

static yyjson_mut_val *tree(const struct cel_value *v)
{
    return (yyjson_mut_val *)v->u.ref.data;
}

static const struct kube_node *node_of(const struct cel_value *v)
{
    return v->u.ref.more.context;
}

static size_t tree_len(const struct cel_value *v)
{
    return unsafe_yyjson_get_len(tree(v));
}

/* ---- lists ---- */

enum { STEPS_SHARE = 16 }; /* as in value.c */

static struct cel_value list_at(struct cel_run *run, const struct cel_value *v, size_t index)
{
    (void)cel_step(run, index / STEPS_SHARE); /* stops the run itself */
    return kube_cel_typed(run, node_of(v)->items, yyjson_mut_arr_get(tree(v), index));
}

static bool list_next(struct cel_run *run,
                      const struct cel_value *v,
                      struct cel_cursor *cursor,
                      struct cel_value *ret_key,
                      struct cel_value *ret_value)
{
    yyjson_mut_val *item = cursor->at == NULL ? yyjson_mut_arr_get_first(tree(v))
                                              : ((yyjson_mut_val *)cursor->at)->next;

    if (cursor->index >= tree_len(v)) {
        return false;
    }
    cursor->at = item;
    *ret_key = cel_int((int64_t)cursor->index++);
    *ret_value = kube_cel_typed(run, node_of(v)->items, item);
    return true;
}

static const struct cel_class list_class = {
    .name = "list", .len = tree_len, .at = list_at, .next = list_next};
static const struct cel_class unordered_class = {.name = "list",
                                                 .len = tree_len,
                                                 .at = list_at,
                                                 .next = list_next,
                                                 .equal = kube_cel_unordered_equal,
                                                 .add = kube_cel_unordered_add};

/* ---- objects and maps ---- */

/* A member's schema; NULL if it has none. */
static const struct kube_node *described(const struct kube_node *node, struct kvs_view name)
{
    const struct kube_node *found = kube_node_member(node, name);

    return found != NULL ? found : node->values;
}

static struct cel_value
member_value(struct cel_run *run, const struct kube_node *node, yyjson_mut_val *value)
{
    return node == NULL ? kube_cel_value(value) : kube_cel_typed(run, node, value);
}

static bool map_find(struct cel_run *run,
                     const struct cel_value *v,
                     const struct cel_value *key,
                     struct cel_value *ret_value)
{
    yyjson_mut_val *member =
        key->kind == CEL_STRING ? kube_json_get_view(tree(v), key->u.text) : NULL;

    (void)cel_step(run, tree_len(v) / STEPS_SHARE); /* stops the run itself */
    if (member == NULL) {
        return false;
    }
    *ret_value = member_value(run, node_of(v)->values, member);
    return true;
}

/* By the field's escaped name. */
static bool object_find(struct cel_run *run,
                        const struct cel_value *v,
                        const struct cel_value *key,
                        struct cel_value *ret_value)
{
    const struct kube_node *node = schema_field(node_of(v), false, key->u.text);
    struct kvs_view name =
        node == NULL ? key->u.text : container_of(node, struct kube_node_member, node)->name;
    yyjson_mut_val *member = kube_json_get_view(tree(v), name);

    if (member == NULL) {
        return false;
    }
    *ret_value = member_value(run, node, member);
    return true;
}

static bool map_next(struct cel_run *run,
                     const struct cel_value *v,
                     struct cel_cursor *cursor,
                     struct cel_value *ret_key,
                     struct cel_value *ret_value)
{
    yyjson_mut_obj_iter iter = yyjson_mut_obj_iter_with(tree(v));
    yyjson_mut_val *key;

    if (cursor->at != NULL) {
        iter.cur = (yyjson_mut_val *)cursor->at;
        iter.idx = cursor->index;
    }
    key = yyjson_mut_obj_iter_next(&iter);
    if (key == NULL) {
        return false;
    }
    cursor->at = key;
    cursor->index = iter.idx;
    *ret_key = cel_string(kube_json_str(key));
    *ret_value =
        member_value(run, described(node_of(v), ret_key->u.text), yyjson_mut_obj_iter_get_val(key));
    return true;
}

/* Compares objects or maps by the members of their JSON trees, whether the schema has them or
 * not. */
static bool objects_equal(struct cel_run *run, const struct cel_value *a, const struct cel_value *b)
{
    yyjson_mut_obj_iter others = yyjson_mut_obj_iter_with(tree(b));
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value value_a;
    yyjson_mut_val *other;

    if (tree_len(a) != tree_len(b)) {
        return false;
    }
    while (cel_step(run, 1) && map_next(run, a, &cursor, &key, &value_a)) {
        struct cel_value value_b;

        /* Both are sorted, and the search continues after the last match. */
        other = yyjson_mut_obj_iter_getn(&others, key.u.text.data, key.u.text.len);
        if (other == NULL) {
            return false;
        }
        value_b = member_value(run, described(node_of(b), key.u.text), other);
        if (!cel_equal(run, &value_a, &value_b)) {
            return false;
        }
    }
    return !run->is_over;
}

static const struct cel_class map_class = {
    .name = "map", .len = tree_len, .find = map_find, .next = map_next, .equal = objects_equal};
static const struct cel_class object_class = {.name = "object",
                                              .len = tree_len,
                                              .find = object_find,
                                              .next = map_next,
                                              .equal = objects_equal};

static struct cel_value container(enum cel_kind kind,
                                  const struct cel_class *class,
                                  const struct kube_node *node,
                                  yyjson_mut_val *value)
{
    return (struct cel_value){.kind = kind,
                              .u.ref = {.class = class, .data = value, .more.context = node}};
}

/* ---- strings ---- */

static struct cel_value bytes(struct cel_run *run, struct kvs_view text)
{
    uint8_t *to = arena_alloc(run->arena, text.len / 4 * 3 + 3);
    size_t bad_at;
    size_t len;

    if (to == NULL) {
        return cel_no_memory(run);
    }
    return base64_decode(to, text, &len, &bad_at)
               ? cel_bytes(view_make(to, len))
               : cel_fail(
                     run,
                     "Invalid byte formatted string %.*s: illegal base64 data at input byte %zu",
                     (int)text.len, (const char *)text.data, bad_at);
}

static struct cel_value duration(struct cel_run *run, struct kvs_view text)
{
    struct kvs_view unit;
    int64_t ns;

    return duration_parse(text, &ns, &unit) == DURATION_OK
               ? cel_duration(ns)
               : cel_fail(run, "Invalid duration %.*s", (int)text.len, (const char *)text.data);
}

static struct cel_value timestamp(struct cel_run *run, struct kvs_view text, bool is_date)
{
    char whole[] = "0000-00-00T00:00:00Z";
    struct kvs_view full = text;
    struct timestamp_scan scan;
    struct timestamp t;
    struct cel_value value;

    if (is_date && text.len == 10) {
        memcpy(whole, text.data, text.len);
        full = view_str(whole);
    }
    if (!timestamp_parse(full, false, &t, &scan)) {
        return cel_fail(run, "Invalid %s formatted string %.*s", is_date ? "date" : "date-time",
                        (int)text.len, (const char *)text.data);
    }
    value = cel_timestamp(t.seconds, t.nanos);
    value.u.time.offset = t.offset;
    return value;
}

static struct cel_value
text_value(struct cel_run *run, const struct kube_node *node, struct kvs_view text)
{
    switch (schema_format(node)) {
    case SCHEMA_BYTES:
        return bytes(run, text);
    case SCHEMA_DURATION:
        return duration(run, text);
    case SCHEMA_DATE:
        return timestamp(run, text, true);
    case SCHEMA_DATE_TIME:
        return timestamp(run, text, false);
    case SCHEMA_TEXT:
        break;
    }
    return cel_string(text);
}

/* ---- any value ---- */

static bool fits(const struct kube_node *node, yyjson_mut_val *value)
{
    switch (node->type) {
    case KUBE_NODE_OBJECT:
        return yyjson_mut_is_obj(value);
    case KUBE_NODE_ARRAY:
        return yyjson_mut_is_arr(value);
    case KUBE_NODE_STRING:
        return yyjson_mut_is_str(value);
    case KUBE_NODE_INTEGER:
        return yyjson_mut_is_int(value);
    case KUBE_NODE_NUMBER:
        return yyjson_mut_is_num(value);
    case KUBE_NODE_BOOLEAN:
        return yyjson_mut_is_bool(value);
    case KUBE_NODE_ANY:
        break;
    }
    return true;
}

struct cel_value
kube_cel_typed(struct cel_run *run, const struct kube_node *node, yyjson_mut_val *value)
{
    bool is_unordered = node->list_type == KUBE_LIST_SET || node->list_type == KUBE_LIST_MAP;

    if (!kube_json_is_set(value)) {
        return (node->flags & KUBE_NODE_NULLABLE) != 0 || node->type == KUBE_NODE_ANY
                   ? cel_null()
                   : cel_fail(run, "invalid data, got null for schema with nullable=false");
    }
    if (!fits(node, value)) {
        return cel_fail(run, "invalid data, the type does not match the schema");
    }
    if (node->type == KUBE_NODE_OBJECT) {
        return node->values != NULL ? container(CEL_MAP, &map_class, node, value)
                                    : container(CEL_OBJECT, &object_class, node, value);
    }
    if (node->type == KUBE_NODE_ARRAY && node->items != NULL) {
        return container(CEL_LIST, is_unordered ? &unordered_class : &list_class, node, value);
    }
    if (node->type == KUBE_NODE_STRING) {
        return text_value(run, node, kube_json_str(value));
    }
    return node->type == KUBE_NODE_NUMBER ? cel_double(yyjson_mut_get_num(value))
                                          : kube_cel_value(value);
}
