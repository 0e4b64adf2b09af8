/* Compiles schemas into nodes, so that what pruning, defaults and apply need is looked up once. */
#include "kube/object/custom/structural.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/short_view.h"
#include "base/view.h"
#include "kube/object/custom/rules.h"
#include "kube/object/custom/structural_int.h"
#include "kube/object/json/source.h"

int kube_compile_refuse(struct kube_compiler *c,
                        const struct kube_json_path *path,
                        const char *format,
                        ...)
{
    BUF(where);
    char what[160];
    va_list args;

    if (c->error == NULL) {
        return KVS_E_INVALID;
    }
    va_start(args, format);
    (void)vsnprintf(what, sizeof what, format, args);
    va_end(args);
    kube_json_path_write(&where, path, false);
    c->error->code = KVS_E_INVALID;
    (void)snprintf(c->error->msg, sizeof c->error->msg, "%.*s%s%s", (int)where.len,
                   (const char *)where.data, where.len > 0 ? ": " : "", what);
    return KVS_E_INVALID;
}

/* ---- a node's type ---- */

static int
compile_type(struct kube_compiler *c, const struct kube_json_path *path, struct kube_node *node)
{
    static const char *const names[] = {
        [KUBE_NODE_OBJECT] = "object", [KUBE_NODE_ARRAY] = "array",
        [KUBE_NODE_STRING] = "string", [KUBE_NODE_INTEGER] = "integer",
        [KUBE_NODE_NUMBER] = "number", [KUBE_NODE_BOOLEAN] = "boolean",
    };
    yyjson_val *type = yyjson_obj_get(node->source, "type");

    node->type = KUBE_NODE_ANY;
    if (type == NULL || yyjson_equals_str(type, "")) {
        return 0;
    }
    for (size_t i = KUBE_NODE_OBJECT; i < ARRAY_LEN(names); i++) {
        if (yyjson_equals_str(type, names[i])) {
            node->type = (enum kube_node_type)i;
            return 0;
        }
    }
    return kube_compile_refuse(c, path,
                               "type must be object, array, string, integer, number or boolean");
}

static unsigned flags_of(yyjson_val *schema)
{
    static const struct {
        const char *name;
        enum kube_node_flag flag;
    } keywords[] = {
        {"nullable", KUBE_NODE_NULLABLE},
        {"x-kubernetes-preserve-unknown-fields", KUBE_NODE_PRESERVES},
        {"x-kubernetes-embedded-resource", KUBE_NODE_EMBEDDED},
        {"x-kubernetes-int-or-string", KUBE_NODE_INT_OR_STRING},
    };
    unsigned flags = 0;

    for (size_t i = 0; i < ARRAY_LEN(keywords); i++) {
        if (yyjson_is_true(yyjson_obj_get(schema, keywords[i].name))) {
            flags |= keywords[i].flag;
        }
    }
    return flags;
}

static int compile_list_keys(struct kube_compiler *c, struct kube_node *node)
{
    yyjson_val *keys = yyjson_obj_get(node->source, "x-kubernetes-list-map-keys");
    BUF(joined);

    node->list_keys = "";
    if (yyjson_arr_size(keys) == 0) {
        return 0;
    }
    SOURCE_EACH(key, keys) {
        buf_append_str(&joined, joined.len > 0 ? "," : "");
        buf_append_view(&joined, kube_source_text(key));
    }
    buf_append_u8(&joined, 0);
    node->list_keys =
        joined.failed ? NULL : arena_strndup(c->arena, (const char *)joined.data, joined.len - 1);
    return node->list_keys == NULL ? KVS_E_NOMEM : 0;
}

static int compile_list_type(struct kube_compiler *c, struct kube_node *node)
{
    yyjson_val *list = yyjson_obj_get(node->source, "x-kubernetes-list-type");
    yyjson_val *map = yyjson_obj_get(node->source, "x-kubernetes-map-type");

    node->list_type = KUBE_LIST_UNSAID;
    if (yyjson_equals_str(list, "atomic") || yyjson_equals_str(map, "atomic")) {
        node->list_type = KUBE_LIST_ATOMIC;
    } else if (yyjson_equals_str(list, "set")) {
        node->list_type = KUBE_LIST_SET;
    } else if (yyjson_equals_str(list, "map")) {
        node->list_type = KUBE_LIST_MAP;
    }
    return compile_list_keys(c, node);
}

/* ---- a node's children ---- */

static int compile_below(struct kube_compiler *c,
                         yyjson_val *schema,
                         const char *keyword,
                         const struct kube_json_path *path,
                         const struct kube_node **ret_node)
{
    struct kube_json_path at = {path, KUBE_JSON_FIELD, view_str(keyword), 0};
    struct kube_node *node = arena_calloc(c->arena, 1, sizeof *node);
    int err;

    if (node == NULL) {
        return KVS_E_NOMEM;
    }
    err = kube_compile_node(c, schema, &at, node);
    if (err == 0) {
        *ret_node = node;
    }
    return err;
}

static int
compile_values(struct kube_compiler *c, const struct kube_json_path *path, struct kube_node *node)
{
    static const struct kube_node anything = {.flags = KUBE_NODE_NULLABLE, .list_keys = ""};
    yyjson_val *values = yyjson_obj_get(node->source, "additionalProperties");

    if (yyjson_is_true(values)) {
        node->values = &anything;
        return 0;
    }
    return yyjson_is_obj(values)
               ? compile_below(c, values, "additionalProperties", path, &node->values)
               : 0;
}

static int compare_members(const void *a, const void *b)
{
    const struct kube_node_member *x = a;
    const struct kube_node_member *y = b;

    return view_compare(x->name, y->name);
}

static int
compile_members(struct kube_compiler *c, const struct kube_json_path *path, struct kube_node *node)
{
    yyjson_val *properties = yyjson_obj_get(node->source, "properties");
    struct kube_json_path in = {path, KUBE_JSON_FIELD, VIEW_LITERAL("properties"), 0};
    struct kube_json_path at = {&in, KUBE_JSON_KEY, {NULL, 0}, 0};
    yyjson_obj_iter it = yyjson_obj_iter_with(properties);
    size_t n = yyjson_obj_size(properties);
    struct kube_node_member *members;
    yyjson_val *key;
    int err = 0;

    if (n == 0) {
        return 0;
    }
    members = arena_calloc(c->arena, n, sizeof *members);
    if (members == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; err == 0 && (key = yyjson_obj_iter_next(&it)) != NULL; i++) {
        at.name = members[i].name = kube_source_text(key);
        err = kube_compile_node(c, yyjson_obj_iter_get_val(key), &at, &members[i].node);
    }
    qsort(members, n, sizeof *members, compare_members);
    node->members = members;
    node->n_members = n;
    return err;
}

/* True if a value below the node has a default. */
static bool has_defaults(const struct kube_node *node)
{
    const struct kube_node *below[] = {node->items, node->values};

    for (size_t i = 0; i < ARRAY_LEN(below); i++) {
        if (below[i] != NULL &&
            (below[i]->default_value != NULL || (below[i]->flags & KUBE_NODE_DEFAULTS) != 0)) {
            return true;
        }
    }
    for (size_t i = 0; i < node->n_members; i++) {
        const struct kube_node *member = &node->members[i].node;

        if (member->default_value != NULL || (member->flags & KUBE_NODE_DEFAULTS) != 0) {
            return true;
        }
    }
    return false;
}

int kube_compile_node(struct kube_compiler *c,
                      yyjson_val *schema,
                      const struct kube_json_path *path,
                      struct kube_node *ret_node)
{
    struct kube_node *node = ret_node;
    yyjson_val *items = yyjson_obj_get(schema, "items");
    yyjson_val *fallback = yyjson_obj_get(schema, "default");
    int err;

    if (!yyjson_is_obj(schema)) {
        return kube_compile_refuse(c, path, "a schema must be an object");
    }
    if (yyjson_get_len(yyjson_obj_get(schema, "$ref")) > 0) {
        return kube_compile_refuse(c, path, "$ref is not supported");
    }
    *node = (struct kube_node){.source = schema, .flags = flags_of(schema)};
    node->default_value = yyjson_is_null(fallback) ? NULL : fallback;
    err = compile_type(c, path, node);
    err = err != 0 ? err : compile_list_type(c, node);
    err = err != 0 ? err : compile_values(c, path, node);
    err = err != 0 ? err : compile_members(c, path, node);
    if (err == 0 && items != NULL) {
        err = compile_below(c, items, "items", path, &node->items);
    }
    err = err != 0 ? err : kube_compile_rules(c, path, node);
    if (err == 0 && has_defaults(node)) {
        node->flags |= KUBE_NODE_DEFAULTS;
    }
    return err;
}

/* ---- the source ---- */

static void strip_list(yyjson_mut_val *list);

/* Removes the documentation from a schema: it makes up most of the size. */
static void strip_schema(yyjson_mut_val *schema)
{
    static const char *const texts[] = {"description", "title", "example", "externalDocs"};
    static const char *const schemas[] = {"items", "additionalProperties", "not"};
    static const char *const lists[] = {"allOf", "anyOf", "oneOf"};

    if (!yyjson_mut_is_obj(schema)) {
        return;
    }
    JSON_EACH_KEY(key, kube_json_get(schema, "properties")) {
        strip_schema(yyjson_mut_obj_iter_get_val(key));
    }
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        kube_json_remove(schema, texts[i]);
    }
    for (size_t i = 0; i < ARRAY_LEN(schemas); i++) {
        strip_schema(kube_json_get(schema, schemas[i]));
    }
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        strip_list(kube_json_get(schema, lists[i]));
    }
}

static void strip_list(yyjson_mut_val *list)
{
    JSON_EACH(schema, list) {
        strip_schema(schema);
    }
}

/* A copy of a schema without documentation; NULL if out of memory. */
static yyjson_doc *copy_source(yyjson_val *schema)
{
    yyjson_mut_doc *changed = kube_json_new(kube_json_heap());
    yyjson_mut_val *root = changed == NULL ? NULL : yyjson_val_mut_copy(changed, schema);
    yyjson_doc *copy = NULL;

    if (root != NULL) {
        strip_schema(root);
        copy = yyjson_mut_val_imut_copy(root, kube_json_heap());
    }
    yyjson_mut_doc_free(changed);
    return copy;
}

/* ---- the whole ---- */

int kube_structural_new(yyjson_val *schema,
                        struct kube_structural **ret_structural,
                        struct kvs_error *error)
{
    struct kube_structural *s = kvs_calloc(1, sizeof *s);
    struct kube_compiler c = {.error = error};
    int err;

    if (s == NULL) {
        return KVS_E_NOMEM;
    }
    c.arena = &s->arena;
    c.rules = &s->rules;
    if (schema == NULL) {
        s->root = (struct kube_node){
            .type = KUBE_NODE_OBJECT, .flags = KUBE_NODE_PRESERVES, .list_keys = ""};
        err = 0;
    } else {
        s->doc = copy_source(schema);
        err = s->doc == NULL ? KVS_E_NOMEM
                             : kube_compile_node(&c, yyjson_doc_get_root(s->doc), NULL, &s->root);
    }
    if (err != 0) {
        kube_structural_free(s);
        return err;
    }
    *ret_structural = s;
    return 0;
}

void kube_structural_free(struct kube_structural *s)
{
    if (s == NULL) {
        return;
    }
    kube_rules_free(s->rules);
    arena_fini(&s->arena);
    yyjson_doc_free(s->doc);
    kvs_free(s);
}

const struct kube_node *kube_structural_root(const struct kube_structural *s)
{
    return &s->root;
}

const struct kube_node *kube_node_member(const struct kube_node *node, struct kvs_view name)
{
    size_t low = 0;
    size_t high = node->n_members;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = short_compare(name, node->members[middle].name);

        if (order == 0) {
            return &node->members[middle].node;
        }
        if (order < 0) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return NULL;
}

const struct kube_node *
kube_node_member_next(const struct kube_node *node, struct kvs_view name, size_t *next)
{
    const struct kube_node *found =
        *next < node->n_members && short_equal(name, node->members[*next].name)
            ? &node->members[*next].node
            : kube_node_member(node, name);

    if (found != NULL) {
        *next =
            (size_t)(container_of(found, const struct kube_node_member, node) - node->members) + 1;
    }
    return found;
}
