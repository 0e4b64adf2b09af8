#include "kube/object/cel/resource_type.h"

#include "base/view.h"
#include "kube/object/cel/schema.h"
#include "kube/object/custom/custom.h"

/* The checker passes `type` back when it asks for a member. */
struct message_type {
    struct cel_type type;
    const struct kube_message *message;
};

struct custom_type {
    struct cel_type type;
    const struct cel_type *schema;
};

static const struct cel_type *field_type(const struct kube_field *f, struct arena *arena);

/* Values with several forms in JSON, such as quantities, are dyn. */
static const struct cel_type *value_type(const struct kube_field *f, struct arena *arena)
{
    static const enum cel_type_kind kinds[KUBE_TYPE_COUNT] = {
        [KUBE_TYPE_BOOL] = CEL_TYPE_BOOL,
        [KUBE_TYPE_INT32] = CEL_TYPE_INT,
        [KUBE_TYPE_INT64] = CEL_TYPE_INT,
        [KUBE_TYPE_STRING] = CEL_TYPE_STRING,
        [KUBE_TYPE_BYTES] = CEL_TYPE_BYTES,
        [KUBE_TYPE_TIME] = CEL_TYPE_TIMESTAMP,
        [KUBE_TYPE_MICRO_TIME] = CEL_TYPE_TIMESTAMP,
        [KUBE_TYPE_DURATION] = CEL_TYPE_STRING,
        [KUBE_TYPE_DOUBLE] = CEL_TYPE_DOUBLE};
    const struct kube_message *m = kube_field_message(f);

    if (m == NULL || (f->flags & KUBE_FIELD_OR_BOOL) != 0) {
        return &cel_type_of[kinds[f->type]];
    }
    if ((m->flags & KUBE_MESSAGE_IS_LIST) != 0) {
        return field_type(kube_field_own(m, 0), arena);
    }
    return kube_cel_message_type(m, arena);
}

static const struct cel_type *field_type(const struct kube_field *f, struct arena *arena)
{
    const struct cel_type *value = value_type(f, arena);

    if (value == NULL || f->shape == KUBE_SHAPE_ONE) {
        return value;
    }
    if (f->shape == KUBE_SHAPE_LIST) {
        return cel_type_list(arena, value);
    }
    return cel_type_map(arena, &cel_type_of[CEL_TYPE_STRING], value);
}

static const struct kube_field *field_find(const struct kube_message *m, struct kvs_view name)
{
    const struct kube_field *found = kube_field_named(m, name);
    BUF(escaped);

    for (size_t i = 0; found == NULL && i < m->n_flat; i++) {
        buf_clear(&escaped);
        if (kube_cel_escape(view_str(kube_field_name(kube_field_flat(m, i))), &escaped) &&
            view_equal(buf_view(&escaped), name)) {
            found = kube_field_flat(m, i);
        }
    }
    return found;
}

/* Returns dyn if out of memory: the checker runs out of memory next. */
static const struct cel_type *or_dyn(const struct cel_type *type)
{
    return type != NULL ? type : &cel_type_of[CEL_TYPE_DYN];
}

static const struct cel_type *
message_member(const struct cel_type *object, struct kvs_view name, struct arena *arena)
{
    const struct kube_field *f = field_find(((const struct message_type *)object)->message, name);

    return f == NULL ? NULL : or_dyn(field_type(f, arena));
}

const struct cel_type *kube_cel_message_type(const struct kube_message *m, struct arena *arena)
{
    struct message_type *t = arena_alloc(arena, sizeof *t);

    if (t == NULL) {
        return NULL;
    }
    *t = (struct message_type){
        {.kind = CEL_TYPE_OBJECT, .name = kube_message_name(m), .member = message_member}, m};
    return &t->type;
}

/* Unlike the rules in its schema, policies see all of a custom object's metadata. */
static const struct cel_type *
custom_member(const struct cel_type *object, struct kvs_view name, struct arena *arena)
{
    const struct cel_type *schema = ((const struct custom_type *)object)->schema;

    if (view_equal_str(name, "metadata")) {
        return or_dyn(kube_cel_message_type(
            kube_message_find(VIEW_LITERAL("io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta")),
            arena));
    }
    return schema->member(schema, name, arena);
}

static int
custom_type(const struct kube_resource *r, struct arena *arena, const struct cel_type **ret_type)
{
    struct custom_type *t = arena_alloc(arena, sizeof *t);
    const struct kube_structural *structural;
    int err = t == NULL ? KVS_E_NOMEM : kube_custom_schema(kube_defined_of(r), &structural);
    bool no_memory;

    if (err != 0) {
        return err == KVS_E_NOMEM ? err : 0;
    }
    t->schema =
        kube_cel_type(kube_structural_root(structural), true, KUBE_MINOR_LATEST, arena, &no_memory);
    t->type = (struct cel_type){.kind = CEL_TYPE_OBJECT, .name = r->kind, .member = custom_member};
    if (t->schema != NULL && t->schema->member != NULL) {
        *ret_type = &t->type;
    }
    return no_memory ? KVS_E_NOMEM : 0;
}

int kube_cel_resource_type(const struct kube_resource *r,
                           struct arena *arena,
                           const struct cel_type **ret_type)
{
    const struct kube_kind *kind;

    *ret_type = NULL;
    if (r->custom != NULL) {
        return custom_type(r, arena, ret_type);
    }
    kind = kube_kind_find(view_str(r->group), view_str(r->version), view_str(r->kind));
    if (kind != NULL) {
        *ret_type = kube_cel_message_type(kube_kind_message(kind), arena);
    }
    return kind != NULL && *ret_type == NULL ? KVS_E_NOMEM : 0;
}
