/* What mutations of policies construct: Object{...} and JSONPatch{...}. */
#include <math.h>
#include <string.h>

#include "base/view.h"
#include "cel/collection.h"
#include "kube/object/cel/policy_int.h"
#include "kube/object/cel/value.h"

/* Fields are checked against the kind when the mutation is applied. */
static const struct cel_type *
object_member(const struct cel_type *object, struct kvs_view name, struct arena *arena)
{
    (void)object;
    (void)name;
    (void)arena;
    return &cel_type_of[CEL_TYPE_DYN];
}

static const struct cel_type *
patch_member(const struct cel_type *object, struct kvs_view name, struct arena *arena)
{
    (void)object;
    (void)arena;
    if (view_equal_str(name, "op") || view_equal_str(name, "path") ||
        view_equal_str(name, "from")) {
        return &cel_type_of[CEL_TYPE_STRING];
    }
    return view_equal_str(name, "value") ? &cel_type_of[CEL_TYPE_DYN] : NULL;
}

static const struct cel_type *find_record(struct kvs_view name, struct arena *arena)
{
    static const struct cel_type patch = {
        .kind = CEL_TYPE_OBJECT, .name = "JSONPatch", .member = patch_member};
    struct cel_type *type;
    struct kvs_view rest;

    if (!view_equal_str(name, "Object") && !view_cut_prefix(name, "Object.", &rest)) {
        return view_equal_str(name, patch.name) ? &patch : NULL;
    }
    type = arena_alloc(arena, sizeof *type);
    if (type == NULL) {
        return NULL;
    }
    *type = (struct cel_type){.kind = CEL_TYPE_OBJECT,
                              .name = arena_strndup(arena, name.data, name.len),
                              .member = object_member};
    return type->name == NULL ? NULL : type;
}

static CEL_FUNCTION(escape_key)
{
    const char *key = args->u.text.data;
    char *text = arena_alloc(run->arena, 2 * args->u.text.len + 1);
    size_t len = 0;

    if (text == NULL) {
        return cel_no_memory(run);
    }
    for (size_t i = 0; i < args->u.text.len; i++) {
        if (key[i] == '~' || key[i] == '/') {
            text[len++] = '~';
            text[len++] = key[i] == '~' ? '0' : '1';
        } else {
            text[len++] = key[i];
        }
    }
    return cel_string(view_make(text, len));
}

struct cel_env *mutation_env_new(const struct cel_env *base)
{
    static const struct cel_function escape = {"jsonpatch.escapeKey(string) -> string", escape_key,
                                               &cel_cost_traverse, 0};
    static const struct cel_library library = {&escape, 1};
    struct cel_env *env = cel_env_new(base, 0);

    if (env == NULL || cel_env_add_library(env, &library) != 0) {
        cel_env_free(env);
        return NULL;
    }
    cel_env_set_records(env, find_record);
    return env;
}

/* ---- results ---- */

struct result_check {
    struct cel_run *run;
    size_t bytes; /* values share their parts, so a cheap one can be huge as JSON */
    bool is_apply_configuration;
    struct buf *why;
};

/* A record in the field `b` of an `Object.a` must be an `Object.a.b`. */
static bool
check_name(struct result_check *c, const char *name, const char *parent, struct kvs_view field)
{
    struct kvs_view rest;

    if (parent == NULL || strcmp(parent, "JSONPatch") == 0 ||
        (view_cut_prefix(view_str(name), parent, &rest) && view_cut_prefix(rest, ".", &rest) &&
         view_equal(rest, field))) {
        return true;
    }
    buf_printf(c->why,
               "type mismatch: unexpected type name \"%s\", expected \"%s.%.*s\", which matches "
               "field name path from root Object type",
               name, parent, (int)field.len, (const char *)field.data);
    return false;
}

static bool check_value(struct result_check *c,
                        const struct cel_value *v,
                        const char *parent,
                        struct kvs_view field,
                        unsigned depth)
{
    bool is_record = cel_is_record(v);
    bool ok = !is_record || check_name(c, v->u.ref.class->name, parent, field);
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value item;

    c->bytes += 2 + (v->kind == CEL_STRING || v->kind == CEL_BYTES ? v->u.text.len : 0);
    if (c->bytes > KUBE_JSON_BYTES_MAX || depth > KUBE_JSON_DEPTH_MAX) {
        buf_append_str(c->why, "the mutation is larger than 3 MiB or nested too deeply");
        return false;
    }
    if (v->kind == CEL_DOUBLE && !isfinite(v->u.real)) {
        buf_append_str(c->why, "the mutation contains a number that is not finite");
        return false;
    }
    if (v->kind == CEL_NULL && c->is_apply_configuration) {
        buf_append_str(c->why, "error applying patch: an apply configuration cannot contain null; "
                               "remove fields with a JSONPatch");
        return false;
    }
    while (ok && (is_record || v->kind == CEL_LIST || v->kind == CEL_MAP) &&
           v->u.ref.class->next(c->run, v, &cursor, &key, &item)) {
        c->bytes += key.kind == CEL_STRING ? key.u.text.len : 0;
        ok = check_value(c, &item, is_record ? v->u.ref.class->name : parent,
                         is_record ? key.u.text : field, depth + 1);
    }
    return ok;
}

int mutation_to_json(struct cel_run *run,
                     const struct cel_value *value,
                     yyjson_mut_doc *doc,
                     yyjson_mut_val **ret_patch,
                     struct buf *why)
{
    struct result_check c = {
        .run = run, .is_apply_configuration = cel_is_record(value), .why = why};

    if (!check_value(&c, value, NULL, VIEW_LITERAL(""), 0)) {
        return KVS_E_INVALID;
    }
    *ret_patch = kube_cel_to_json(run, value, doc);
    if (!yyjson_mut_is_ctn(*ret_patch)) {
        buf_append_str(why, "the mutation contains a value that cannot be written as JSON");
        return KVS_E_INVALID;
    }
    return 0;
}
