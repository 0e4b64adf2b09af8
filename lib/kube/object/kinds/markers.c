#include "kube/object/kinds/markers.h"

#include <string.h>

#include "kube/object/codec/decode.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/schema/schema.h"

static const struct {
    const char *name;
    kube_name_fn grammar;
} formats[] = {
    {"k8s-label-key", kube_name_qualified},
    {"k8s-label-value", kube_name_label_value},
    {"k8s-long-name", kube_name_dns1123_subdomain},
    {"k8s-short-name", kube_name_dns1123_label},
};

static void
check_constraint(const struct check *owner, const struct kube_field *f, const struct check *value)
{
    const struct kube_constraint *c = &kube_table_constraints[f->constraint];
    const char *name = kube_field_name(f);
    size_t len = yyjson_mut_get_len(value->object);
    int64_t number = yyjson_mut_get_sint(value->object);

    if (c->is_immutable && owner->old != NULL) {
        check_immutable(owner, owner->old, name);
    }
    if (kube_decode_is_empty(f, value->object)) {
        if (c->is_required) {
            check_need(owner, name, "");
        }
        return;
    }
    if (c->has_minimum && number < c->minimum) {
        pod_say(owner, name, kube_bad_int(number), "must be greater than or equal to %d",
                c->minimum);
    }
    if (c->max_items != 0 && len > c->max_items) {
        kube_errors_too_many(value->errors, value->path, (int)len, c->max_items);
    }
    if (c->max_bytes != 0 && len > c->max_bytes) {
        kube_errors_too_long(value->errors, value->path, c->max_bytes);
    }
    for (size_t i = 0; c->format != 0 && i < ARRAY_LEN(formats); i++) {
        if (strcmp(&kube_table_strings[c->format], formats[i].name) == 0) {
            check_name(owner, name, formats[i].grammar);
        }
    }
}

static bool has_constraints(const struct kube_message *m)
{
    return m != NULL && (m->flags & KUBE_MESSAGE_HAS_CONSTRAINTS) != 0;
}

/* `ctx` points to the message. Decoding has limited the depth. */
static void check_message(const struct check *object, void *ctx) /* NOLINT(misc-no-recursion) */
{
    const struct kube_message *m = *(const struct kube_message **)ctx;

    for (size_t i = 0; i < m->n_flat && yyjson_mut_is_obj(object->object); i++) {
        const struct kube_field *f = kube_field_flat(m, i);
        const struct kube_message *inner = kube_field_message(f);
        struct kube_path path;
        struct check value;

        if (f->constraint == 0 && !has_constraints(inner)) {
            continue;
        }
        check_enter(object, kube_field_name(f), &path, &value);
        if (object->old != NULL && check_equal(&value, value.object, value.old)) {
            continue;
        }
        check_constraint(object, f, &value);
        if (has_constraints(inner) && f->shape == KUBE_SHAPE_LIST) {
            check_each(object, kube_field_name(f), check_message, &inner);
        } else if (has_constraints(inner) && f->shape == KUBE_SHAPE_ONE) {
            check_message(&value, &inner);
        }
    }
}

void markers_validate(const struct kube_change *change,
                      yyjson_mut_val *object,
                      struct kube_errors *errors)
{
    const struct kube_resource *r = change->resource;
    const struct check root = {
        .change = change, .errors = errors, .object = object, .old = change->old};
    const struct kube_kind *kind;
    const struct kube_message *m;

    /* The markers are those of the default release. */
    if (errors->count > 0 || r->custom != NULL || !change_since(change, KUBE_MINOR_DEFAULT)) {
        return;
    }
    kind = kube_kind_find(view_str(r->group), view_str(r->version), view_str(r->kind));
    m = kind == NULL ? NULL : kube_kind_message(kind);
    if (has_constraints(m)) {
        check_message(&root, &m);
    }
}
