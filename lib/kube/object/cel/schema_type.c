/* Types from schemas, with each value's maximum size: from its schema, or from the size of a
 * request. The numbers are upstream's, since cost estimates depend on them. */
#include <string.h>

#include "base/view.h"
#include "kube/object/cel/schema.h"
#include "kube/object/cel/schema_int.h"
#include "kube/object/custom/rules.h"

enum {
    DATE_SIZE = 12,
    TIME_SIZE_MIN = 21,
    TIME_SIZE_MAX = 32,
    DURATION_SIZE_MIN = 3,
    NAME_SIZE_MAX = 253 * 4,
};

struct builder {
    struct arena *arena;
    unsigned minor;
    bool is_metadata; /* the node is that of a resource's metadata */
    bool no_memory;
};

/* An object's type looks up its fields on demand. */
struct object_type {
    struct cel_type type; /* first: the checker passes it back */
    const struct kube_node *node;
    bool is_resource;
    bool is_metadata;
    unsigned minor;
};

enum schema_format schema_format(const struct kube_node *node)
{
    static const struct {
        const char *name;
        enum schema_format format;
    } formats[] = {{"byte", SCHEMA_BYTES},
                   {"duration", SCHEMA_DURATION},
                   {"date", SCHEMA_DATE},
                   {"date-time", SCHEMA_DATE_TIME}};

    for (size_t i = 0; node->rules != NULL && i < ARRAY_LEN(formats); i++) {
        if (view_equal_str(node->rules->format_text, formats[i].name)) {
            return formats[i].format;
        }
    }
    return SCHEMA_TEXT;
}

/* ---- the minimum size of a value in a request ---- */

static bool is_required(const struct kube_node *node, struct kvs_view name)
{
    size_t i;
    size_t n;
    yyjson_val *required;

    if (node->rules == NULL) {
        return false;
    }
    yyjson_arr_foreach(node->rules->required, i, n, required)
    {
        if (yyjson_equals_strn(required, name.data, name.len)) {
            return true;
        }
    }
    return false;
}

uint64_t schema_size_min(const struct kube_node *node)
{
    static const uint64_t texts[] = {[SCHEMA_TEXT] = 2,
                                     [SCHEMA_BYTES] = 2,
                                     [SCHEMA_DURATION] = DURATION_SIZE_MIN,
                                     [SCHEMA_DATE] = DATE_SIZE,
                                     [SCHEMA_DATE_TIME] = TIME_SIZE_MIN};
    uint64_t size = 2;

    if (node->type == KUBE_NODE_STRING) {
        return texts[schema_format(node)];
    }
    if (node->type == KUBE_NODE_OBJECT) {
        for (size_t i = 0; i < node->n_members; i++) {
            const struct kube_node_member *m = &node->members[i];

            if (m->node.default_value == NULL && is_required(node, m->name)) {
                size += m->name.len + schema_size_min(&m->node) + 4;
            }
        }
        return size;
    }
    return node->type == KUBE_NODE_ARRAY ? 2 : node->type == KUBE_NODE_BOOLEAN ? 4 : 1;
}

static uint64_t limit(int64_t said, int64_t unlimited, uint64_t otherwise)
{
    return said == unlimited ? otherwise : said < 0 ? 0 : (uint64_t)said;
}

static uint64_t text_max(const struct kube_node *node)
{
    uint64_t longest = 0;
    size_t i;
    size_t n;
    yyjson_val *value;

    if (node->rules != NULL && node->rules->length_max != INT64_MAX) {
        /* Characters may have four bytes. */
        return limit(node->rules->length_max, INT64_MAX, 0) * 4;
    }
    if (node->rules == NULL || yyjson_arr_size(node->rules->values) == 0) {
        return SCHEMA_REQUEST_MAX - 2;
    }
    yyjson_arr_foreach(node->rules->values, i, n, value)
    {
        longest = yyjson_get_len(value) > longest && yyjson_is_str(value) ? yyjson_get_len(value)
                                                                          : longest;
    }
    return longest;
}

/* ---- types ---- */

static const struct cel_type *make(struct builder *b, struct cel_type type)
{
    struct cel_type *t = arena_alloc(b->arena, sizeof *t);

    if (t == NULL) {
        b->no_memory = true;
        return NULL;
    }
    *t = type;
    t->has_size = true;
    return t;
}

static const struct cel_type *
build(struct builder *b, const struct kube_node *node, bool is_resource, const char *name);

static const struct cel_type *
member(const struct cel_type *object, struct kvs_view name, struct arena *arena)
{
    const struct object_type *o = (const struct object_type *)object;
    const struct kube_node *node = schema_field(o->node, o->is_resource, name);
    struct builder b = {.arena = arena,
                        .minor = o->minor,
                        .is_metadata = o->is_resource && view_equal_str(name, "metadata")};
    size_t len = strlen(object->name);
    char *path;

    if (node == NULL) {
        return NULL;
    }
    if (o->is_metadata && o->minor >= 37) {
        return make(&b, (struct cel_type){.kind = CEL_TYPE_STRING, .size_max = NAME_SIZE_MAX});
    }
    path = arena_alloc(arena, len + name.len + 2);
    if (path == NULL) {
        return &cel_type_of[CEL_TYPE_DYN]; /* The checker runs out of memory next. */
    }
    memcpy(path, object->name, len);
    path[len] = '.';
    memcpy(path + len + 1, name.data, name.len);
    path[len + 1 + name.len] = '\0';
    return build(&b, node, (node->flags & KUBE_NODE_EMBEDDED) != 0, path);
}

static const struct cel_type *
build_object(struct builder *b, const struct kube_node *node, bool is_resource, const char *name)
{
    struct object_type *o = arena_alloc(b->arena, sizeof *o);

    if (o == NULL) {
        b->no_memory = true;
        return NULL;
    }
    *o = (struct object_type){
        .type = {.kind = CEL_TYPE_OBJECT, .name = name, .member = member, .has_size = true},
        .node = node,
        .is_resource = is_resource,
        .is_metadata = b->is_metadata,
        .minor = b->minor,
    };
    return &o->type;
}

/* A list, or a map with string keys. */
static const struct cel_type *
build_many(struct builder *b, const struct kube_node *node, const char *name)
{
    static const struct cel_type key = {.kind = CEL_TYPE_STRING, .has_size = true};
    bool is_list = node->type == KUBE_NODE_ARRAY;
    const struct kube_node *of = is_list ? node->items : node->values;
    const struct cel_type *item =
        of == NULL ? NULL : build(b, of, (of->flags & KUBE_NODE_EMBEDDED) != 0, name);
    uint64_t most;

    if (item == NULL) {
        return NULL;
    }
    most = (SCHEMA_REQUEST_MAX - 2) / (schema_size_min(of) + (is_list ? 1 : 6));
    if (node->rules != NULL) {
        most = limit(is_list ? node->rules->items_max : node->rules->members_max, INT64_MAX, most);
    }
    return make(b, (struct cel_type){.kind = is_list ? CEL_TYPE_LIST : CEL_TYPE_MAP,
                                     .params = {is_list ? item : &key, is_list ? NULL : item},
                                     .size_max = most});
}

static const struct cel_type *build_text(struct builder *b, const struct kube_node *node)
{
    static const enum cel_type_kind kinds[] = {[SCHEMA_TEXT] = CEL_TYPE_STRING,
                                               [SCHEMA_BYTES] = CEL_TYPE_BYTES,
                                               [SCHEMA_DURATION] = CEL_TYPE_DURATION,
                                               [SCHEMA_DATE] = CEL_TYPE_TIMESTAMP,
                                               [SCHEMA_DATE_TIME] = CEL_TYPE_TIMESTAMP};
    enum schema_format format = schema_format(node);
    uint64_t most = text_max(node);

    if (format == SCHEMA_BYTES) {
        most = limit(node->rules->length_max, INT64_MAX, SCHEMA_REQUEST_MAX - 2);
    } else if (format != SCHEMA_TEXT) {
        most = format == SCHEMA_DATE ? DATE_SIZE : TIME_SIZE_MAX;
    }
    return make(b, (struct cel_type){.kind = kinds[format], .size_max = most});
}

static const struct cel_type *
build(struct builder *b, const struct kube_node *node, bool is_resource, const char *name)
{
    if ((node->flags & KUBE_NODE_INT_OR_STRING) != 0) {
        return make(b, (struct cel_type){.kind = CEL_TYPE_DYN, .size_max = SCHEMA_REQUEST_MAX - 2});
    }
    switch (node->type) {
    case KUBE_NODE_OBJECT:
        return node->values != NULL && !is_resource ? build_many(b, node, name)
                                                    : build_object(b, node, is_resource, name);
    case KUBE_NODE_ARRAY:
        return build_many(b, node, name);
    case KUBE_NODE_STRING:
        return build_text(b, node);
    case KUBE_NODE_INTEGER:
        return make(b, (struct cel_type){.kind = CEL_TYPE_INT});
    case KUBE_NODE_NUMBER:
        return make(b, (struct cel_type){.kind = CEL_TYPE_DOUBLE});
    case KUBE_NODE_BOOLEAN:
        return make(b, (struct cel_type){.kind = CEL_TYPE_BOOL});
    case KUBE_NODE_ANY:
        break;
    }
    return is_resource ? build_object(b, node, true, name) : NULL;
}

const struct cel_type *kube_cel_type(const struct kube_node *node,
                                     bool is_resource,
                                     unsigned minor,
                                     struct arena *arena,
                                     bool *ret_no_memory)
{
    struct builder b = {.arena = arena, .minor = minor};
    const struct cel_type *type = build(&b, node, is_resource, "object");

    *ret_no_memory = b.no_memory;
    return type;
}
