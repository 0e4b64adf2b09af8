/* Stored objects are in normal form, except that earlier releases kept quantities as they were
 * typed. Every object that is read is checked, so the check visits only fields that can have
 * quantities. */
#include "base/view.h"
#include "kube/object/codec/decode_int.h"
#include "kube/object/text/quantity.h"

static bool message_is_normal(const struct kube_message *m, yyjson_val *object, unsigned depth);

static bool value_is_normal(const struct kube_field *f, yyjson_val *value, unsigned depth)
{
    char canonical[KUBE_QUANTITY_TEXT_MAX];
    bool same = true;

    if (f->type == KUBE_TYPE_MESSAGE) {
        return message_is_normal(kube_field_message(f), value, depth + 1);
    }
    return !yyjson_is_str(value) ||
           (kube_quantity_normalize(view_make(yyjson_get_str(value), yyjson_get_len(value)),
                                    canonical, &same, NULL) == 0 &&
            same);
}

static bool field_is_normal(const struct kube_field *f, yyjson_val *value, unsigned depth)
{
    yyjson_arr_iter elements;
    yyjson_obj_iter members;
    yyjson_val *next;

    if (f->shape == KUBE_SHAPE_ONE) {
        return value_is_normal(f, value, depth);
    }
    yyjson_arr_iter_init(value, &elements);
    while ((next = yyjson_arr_iter_next(&elements)) != NULL) {
        if (!value_is_normal(f, next, depth)) {
            return false;
        }
    }
    yyjson_obj_iter_init(value, &members);
    while ((next = yyjson_obj_iter_next(&members)) != NULL) {
        if (!value_is_normal(f, yyjson_obj_iter_get_val(next), depth)) {
            return false;
        }
    }
    return true;
}

static bool has_amounts(const struct kube_field *f)
{
    const struct kube_message *inner = kube_field_message(f);

    return f->type == KUBE_TYPE_QUANTITY ||
           (inner != NULL && (inner->flags & KUBE_MESSAGE_HAS_AMOUNTS) != 0);
}

static bool message_is_normal(const struct kube_message *m, yyjson_val *object, unsigned depth)
{
    yyjson_obj_iter members;
    yyjson_val *key;
    size_t hint = 0;

    if ((m->flags & KUBE_MESSAGE_HAS_AMOUNTS) == 0 || depth == KUBE_DECODE_DEPTH_MAX) {
        return true;
    }
    yyjson_obj_iter_init(object, &members);
    while ((key = yyjson_obj_iter_next(&members)) != NULL) {
        int pos = kube_field_find(m, view_make(yyjson_get_str(key), yyjson_get_len(key)), hint);
        const struct kube_field *f = pos < 0 ? NULL : kube_field_flat(m, (size_t)pos);

        hint = pos < 0 ? hint : (size_t)pos + 1;
        if (f != NULL && has_amounts(f) &&
            !field_is_normal(f, yyjson_obj_iter_get_val(key), depth)) {
            return false;
        }
    }
    return true;
}

bool kube_amounts_are_normal(const struct kube_message *message, yyjson_val *object)
{
    return message_is_normal(message, object, 0);
}
