#include "kube/object/custom/rules.h"

#include "base/number.h"
#include "base/view.h"

static int64_t limit_of(yyjson_val *schema, const char *name, int64_t absent)
{
    yyjson_val *value = yyjson_obj_get(schema, name);

    return yyjson_is_num(value) ? number_to_int(yyjson_get_num(value)) : absent;
}

static yyjson_val *number_of(yyjson_val *schema, const char *name)
{
    yyjson_val *value = yyjson_obj_get(schema, name);

    return yyjson_is_num(value) ? value : NULL;
}

static yyjson_val *list_of(yyjson_val *schema, const char *name)
{
    yyjson_val *value = yyjson_obj_get(schema, name);

    return yyjson_arr_size(value) > 0 ? value : NULL;
}

static void read_limits(yyjson_val *schema, struct kube_node_rules *rules)
{
    rules->values = list_of(schema, "enum");
    rules->required = list_of(schema, "required");
    rules->minimum = number_of(schema, "minimum");
    rules->maximum = number_of(schema, "maximum");
    rules->multiple_of = number_of(schema, "multipleOf");
    rules->excludes_minimum = yyjson_is_true(yyjson_obj_get(schema, "exclusiveMinimum"));
    rules->excludes_maximum = yyjson_is_true(yyjson_obj_get(schema, "exclusiveMaximum"));
    rules->is_unique = yyjson_is_true(yyjson_obj_get(schema, "uniqueItems"));
    rules->length_min = limit_of(schema, "minLength", 0);
    rules->length_max = limit_of(schema, "maxLength", INT64_MAX);
    rules->items_min = limit_of(schema, "minItems", 0);
    rules->items_max = limit_of(schema, "maxItems", INT64_MAX);
    rules->members_min = limit_of(schema, "minProperties", 0);
    rules->members_max = limit_of(schema, "maxProperties", INT64_MAX);
}

static int compile_pattern(struct kube_compiler *c,
                           const struct kube_json_path *path,
                           struct kvs_view text,
                           struct regex **ret_regex)
{
    BUF(why);
    int err;

    err = regex_new(text, ret_regex, &why);
    if (err == KVS_E_INVALID) {
        err = kube_compile_refuse(c, path, "%.*s", (int)why.len, (const char *)why.data);
    }
    return err;
}

static int compile_texts(struct kube_compiler *c,
                         const struct kube_json_path *path,
                         yyjson_val *schema,
                         struct kube_node_rules *rules)
{
    const char *format_pattern;
    int err = 0;

    rules->pattern_text = kube_source_text(yyjson_obj_get(schema, "pattern"));
    rules->format_text = kube_source_text(yyjson_obj_get(schema, "format"));
    rules->format = kube_format_find(rules->format_text);
    if (rules->pattern_text.len > 0) {
        err = compile_pattern(c, path, rules->pattern_text, &rules->pattern);
    }
    format_pattern = rules->format == NULL ? NULL : kube_format_pattern(rules->format);
    if (err == 0 && format_pattern != NULL) {
        err = compile_pattern(c, path, view_str(format_pattern), &rules->format_pattern);
    }
    return err;
}

static int compile_branches(struct kube_compiler *c,
                            const struct kube_json_path *path,
                            yyjson_val *schemas,
                            struct kube_branches *ret_branches)
{
    struct kube_json_path at = {path, KUBE_JSON_INDEX, {NULL, 0}, 0};
    yyjson_arr_iter it = yyjson_arr_iter_with(schemas);
    size_t n = yyjson_arr_size(schemas);
    struct kube_node *nodes = arena_calloc(c->arena, n, sizeof *nodes);
    int err = nodes == NULL ? KVS_E_NOMEM : 0;

    for (at.index = 0; err == 0 && at.index < n; at.index++) {
        err = kube_compile_node(c, yyjson_arr_iter_next(&it), &at, &nodes[at.index]);
    }
    *ret_branches = (struct kube_branches){nodes, n};
    return err;
}

static int compile_junctions(struct kube_compiler *c,
                             const struct kube_json_path *path,
                             yyjson_val *schema,
                             struct kube_node_rules *rules)
{
    static const char *const names[] = {"allOf", "anyOf", "oneOf"};
    yyjson_val *not_this = yyjson_obj_get(schema, "not");
    int err = 0;

    for (size_t i = 0; err == 0 && i < ARRAY_LEN(names); i++) {
        struct kube_json_path at = {path, KUBE_JSON_FIELD, view_str(names[i]), 0};
        yyjson_val *schemas = list_of(schema, names[i]);

        if (schemas != NULL) {
            err = compile_branches(c, &at, schemas, &rules->branches[i]);
        }
    }
    if (err == 0 && yyjson_is_obj(not_this)) {
        struct kube_json_path at = {path, KUBE_JSON_FIELD, VIEW_LITERAL("not"), 0};
        struct kube_node *node = arena_calloc(c->arena, 1, sizeof *node);

        rules->not_this = node;
        err = node == NULL ? KVS_E_NOMEM : kube_compile_node(c, not_this, &at, node);
    }
    return err;
}

static bool has_rules(yyjson_val *schema)
{
    static const char *const names[] = {
        "enum",      "required",  "minimum",  "maximum",  "multipleOf",    "uniqueItems",
        "minLength", "maxLength", "minItems", "maxItems", "minProperties", "maxProperties",
        "pattern",   "format",    "allOf",    "anyOf",    "oneOf",         "not"};

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (yyjson_obj_get(schema, names[i]) != NULL) {
            return true;
        }
    }
    return false;
}

int kube_compile_rules(struct kube_compiler *c,
                       const struct kube_json_path *path,
                       struct kube_node *node)
{
    struct kube_node_rules *rules;
    int err;

    if (!has_rules(node->source)) {
        return 0;
    }
    rules = arena_calloc(c->arena, 1, sizeof *rules);
    if (rules == NULL) {
        return KVS_E_NOMEM;
    }
    rules->next = *c->rules;
    *c->rules = rules;
    node->rules = rules;
    read_limits(node->source, rules);
    err = compile_texts(c, path, node->source, rules);
    return err != 0 ? err : compile_junctions(c, path, node->source, rules);
}

void kube_rules_free(struct kube_node_rules *first)
{
    for (struct kube_node_rules *r = first; r != NULL; r = r->next) {
        regex_free(r->pattern);
        regex_free(r->format_pattern);
    }
}
