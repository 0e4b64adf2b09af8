#include "kube/object/codec/decode.h"

#include "base/assert.h"
#include "base/unzeroed.h"
#include "base/view.h"
#include "kube/object/codec/decode_int.h"
#include "kube/object/codec/proto_int.h"
#include "kube/object/json/field_key.h"
#include "kube/schema_sizes.h"

static int decode_message(struct kube_decoder *d,
                          const struct kube_message *m,
                          yyjson_mut_val *value,
                          const struct kube_json_path *path);
static int decode_field(struct kube_decoder *d,
                        const struct kube_field *f,
                        yyjson_mut_val *value,
                        const struct kube_json_path *path);

/* A value of a schema's `dependencies`: another schema, or a list of names. Go ignores the rest. */
static int decode_dependency(struct kube_decoder *d,
                             const struct kube_field *f,
                             yyjson_mut_val *value,
                             const struct kube_json_path *path)
{
    const struct kube_message *schema = kube_proto_choice_message(f);

    if (yyjson_mut_is_obj(value)) {
        return decode_message(d, schema, value, path);
    }
    if (yyjson_mut_is_arr(value)) { /* `required` is such a list too */
        return decode_field(d, kube_field_named(schema, VIEW_LITERAL("required")), value, path);
    }
    (void)yyjson_mut_set_null(value);
    return 0;
}

/* An error that Go remembers while it goes on; what else may be wrong is not looked for here. */
static int decode_one(struct kube_decoder *d,
                      const struct kube_field *f,
                      yyjson_mut_val *value,
                      bool element,
                      const struct kube_json_path *path)
{
    const struct kube_message *inner = kube_field_message(f);

    if (yyjson_mut_is_null(value)) {
        return kube_decode_may_be_null(f, element) ? 0 : kube_decode_set_zero(d->doc, f, value);
    }
    if (inner == NULL) {
        return f->type == KUBE_TYPE_RAW && kube_proto_choice_of(f).names != 0
                   ? decode_dependency(d, f, value, path)
                   : kube_decode_leaf(d, f, value, path);
    }
    if ((f->flags & KUBE_FIELD_OR_BOOL) != 0 && yyjson_mut_is_bool(value)) {
        return 0;
    }
    if ((inner->flags & KUBE_MESSAGE_IS_LIST) != 0) {
        return decode_field(d, kube_field_own(inner, 0), value, path);
    }
    return decode_message(d, inner, value, path);
}

static int decode_list(struct kube_decoder *d,
                       const struct kube_field *f,
                       yyjson_mut_val *value,
                       const struct kube_json_path *path)
{
    struct kube_json_path at = {path, KUBE_JSON_INDEX, {NULL, 0}, 0};
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(value);
    yyjson_mut_val *element;
    int err = 0;

    while (err == 0 && (element = yyjson_mut_arr_iter_next(&it)) != NULL) {
        err = decode_one(d, f, element, true, &at);
        at.index++;
    }
    return err;
}

static void found_duplicate(void *ctx, const struct kube_json_path *path)
{
    kube_report_add(ctx, "duplicate field", path);
}

static int decode_map(struct kube_decoder *d,
                      const struct kube_field *f,
                      yyjson_mut_val *value,
                      const struct kube_json_path *path)
{
    struct kube_json_path at = {path, KUBE_JSON_KEY, {NULL, 0}, 0};
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(value);
    yyjson_mut_val *key;
    int err = 0;

    while (err == 0 && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        at.name = kube_json_str(key);
        err = decode_one(d, f, yyjson_mut_obj_iter_get_val(key), true,
                         d->report->omits_keys ? path : &at);
    }
    return err != 0 ? err : kube_json_sort_members(value, false, path, found_duplicate, d->report);
}

static int decode_field(struct kube_decoder *d,
                        const struct kube_field *f,
                        yyjson_mut_val *value,
                        const struct kube_json_path *path)
{
    if (f->shape == KUBE_SHAPE_ONE || yyjson_mut_is_null(value)) {
        return decode_one(d, f, value, false, path);
    }
    if (f->shape == KUBE_SHAPE_LIST ? !yyjson_mut_is_arr(value) : !yyjson_mut_is_obj(value)) {
        return kube_decode_mismatch(d, value, view_str(kube_string(f->go_type)), path);
    }
    return f->shape == KUBE_SHAPE_LIST ? decode_list(d, f, value, path)
                                       : decode_map(d, f, value, path);
}

/* Decodes each member, and rearranges the object unless it is in normal form already. */
static int decode_members(struct kube_decoder *d,
                          const struct kube_message *m,
                          yyjson_mut_val *object,
                          const struct kube_json_path *path)
{
    struct kube_json_path at = {path, KUBE_JSON_FIELD, {NULL, 0}, 0};
    yyjson_mut_val *key = ring_first(object);
    KVS_UNZEROED struct kube_slots slots;
    bool is_normal = true;
    int hint = 0;

    slots.present = 0;
    for (size_t n = unsafe_yyjson_get_len(object); n > 0; n--, key = key->next->next) {
        yyjson_mut_val *value = key->next;
        int pos = field_key_find(m, key, (size_t)hint);
        const struct kube_field *f;
        int err;

        at.name = ring_text(key);
        is_normal = is_normal && pos >= hint;
        if (pos < 0) {
            kube_report_add(d->report, "unknown field", &at);
            continue;
        }
        if ((slots.present >> pos & 1) != 0) {
            kube_report_add(d->report, "duplicate field", &at);
        }
        kube_slots_put(&slots, (size_t)pos, key, value);
        hint = pos + 1;
        f = kube_field_flat(m, (size_t)pos);
        if (f->type == KUBE_TYPE_STRING && f->shape == KUBE_SHAPE_ONE &&
            unsafe_yyjson_is_str(value) && ring_text(value).len > 0) {
            continue;
        }
        err = decode_field(d, f, value, &at);
        if (err != 0) {
            return err;
        }
        is_normal = is_normal && !kube_decode_is_empty(f, value);
    }
    return is_normal && (kube_decode_due(m) & ~slots.present) == 0
               ? 0
               : kube_slots_arrange(d->doc, m, object, &slots);
}

static int decode_message(struct kube_decoder *d,
                          const struct kube_message *m,
                          yyjson_mut_val *value,
                          const struct kube_json_path *path)
{
    const struct kube_message *outer = d->in;
    int err;

    if (!yyjson_mut_is_obj(value)) {
        return kube_decode_mismatch(d, value, view_str(kube_message_go_type(m)), path);
    }
    if (++d->depth > KUBE_DECODE_DEPTH_MAX) {
        return KVS_E_TOO_LONG;
    }
    d->in = m;
    err = decode_members(d, m, value, path);
    d->in = outer;
    d->depth--;
    return err;
}

int kube_decode(yyjson_mut_doc *doc,
                const struct kube_message *message,
                yyjson_mut_val *value,
                struct kube_report *report)
{
    struct kube_decoder d = {.doc = doc, .report = report};
    int err;

    if ((message->flags & KUBE_MESSAGE_IS_LIST) != 0) {
        return KVS_E_INVALID; /* no kind is one */
    }
    if (yyjson_mut_is_null(value)) {
        (void)yyjson_mut_set_obj(value); /* null leaves a Go struct as it was: zero */
    }
    err = decode_message(&d, message, value, NULL);
    return err == 0 && report->findings.failed ? KVS_E_NOMEM : err;
}
