/* Defaults that the API's types state in their markers, and what holds for all lists of resources.
 * The rest of Kubernetes' defaulting depends on more than the field, and is code elsewhere. */
#include <string.h>

#include "base/view.h"
#include "base/unzeroed.h"
#include "kube/object/codec/decode_int.h"
#include "kube/object/json/field_key.h"
#include "kube/object/schema/field_masks.h"
#include "kube/object/text/quantity.h"

static int default_message(yyjson_mut_doc *doc,
                           const struct kube_message *m,
                           yyjson_mut_val *object,
                           unsigned depth);

/* Containers, nodes and quotas count in thousandths; what is finer is rounded up. */
static int round_amounts(yyjson_mut_doc *doc, yyjson_mut_val *amounts)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(amounts);
    char text[KUBE_QUANTITY_TEXT_MAX];
    struct kube_quantity q;
    yyjson_mut_val *key;
    int err = 0;

    while (err == 0 && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        yyjson_mut_val *value = yyjson_mut_obj_iter_get_val(key);

        if (kube_quantity_parse(kube_json_str(value), &q, NULL) == 0 &&
            kube_quantity_round_up(&q, -3)) {
            (void)kube_quantity_print(&q, text);
            err = kube_json_set_text(doc, value, view_str(text));
        }
    }
    return err;
}

static bool is_resource_list(const struct kube_field *f)
{
    return f->type == KUBE_TYPE_QUANTITY && f->shape == KUBE_SHAPE_MAP &&
           strcmp(kube_string(f->go_type), "v1.ResourceList") == 0;
}

static int default_values(yyjson_mut_doc *doc,
                          const struct kube_field *f,
                          yyjson_mut_val *value,
                          unsigned depth)
{
    const struct kube_message *inner = kube_field_message(f);
    yyjson_mut_arr_iter elements;
    yyjson_mut_obj_iter members;
    yyjson_mut_val *next;
    int err = 0;

    if (is_resource_list(f)) {
        return round_amounts(doc, value);
    }
    if (inner == NULL || (inner->flags & KUBE_MESSAGE_IS_LIST) != 0 ||
        (inner->flags & (KUBE_MESSAGE_HAS_DEFAULTS | KUBE_MESSAGE_HAS_AMOUNTS)) == 0) {
        return 0;
    }
    if (f->shape == KUBE_SHAPE_ONE) {
        return default_message(doc, inner, value, depth);
    }
    elements = yyjson_mut_arr_iter_with(value);
    while (err == 0 && (next = yyjson_mut_arr_iter_next(&elements)) != NULL) {
        err = default_message(doc, inner, next, depth);
    }
    members = yyjson_mut_obj_iter_with(value);
    while (err == 0 && (next = yyjson_mut_obj_iter_next(&members)) != NULL) {
        err = default_message(doc, inner, yyjson_mut_obj_iter_get_val(next), depth);
    }
    return err;
}

/* A pointer is set where it is absent, anything else where it is empty: Go cannot tell these
 * apart. */
static bool lacks_default(const struct kube_field *f, yyjson_mut_val *object)
{
    return kube_decode_is_empty(f, kube_json_get(object, kube_field_name(f)));
}

static bool has_default(const struct kube_field *f)
{
    return f->default_value != 0;
}

static uint64_t fields_with_defaults(const struct kube_message *m)
{
    static kube_field_masks masks;

    return kube_fields_where(m, has_default, masks);
}

static int
set_default(yyjson_mut_doc *doc, const struct kube_message *m, size_t pos, yyjson_mut_val *object)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    const char *text = kube_string(kube_table_defaults[kube_field_flat(m, pos)->default_value]);
    KVS_UNZEROED struct kube_slots slots;
    yyjson_mut_val *value;
    int err = kube_json_read_into(doc, view_str(text), &limits, &value, NULL);

    if (err != 0) {
        return err;
    }
    slots.present = 0;
    JSON_EACH_KEY(key, object) {
        int at = field_key_find(m, key, 0);

        if (at >= 0) {
            kube_slots_put(&slots, (size_t)at, key, key->next);
        }
    }
    kube_slots_put(&slots, pos, NULL, value);
    return kube_slots_arrange(doc, m, object, &slots);
}

static int default_message(yyjson_mut_doc *doc,
                           const struct kube_message *m,
                           yyjson_mut_val *object,
                           unsigned depth)
{
    int err = 0;

    if (depth == KUBE_DECODE_DEPTH_MAX) {
        return KVS_E_TOO_LONG;
    }
    if (!yyjson_mut_is_obj(object)) {
        return 0;
    }
    for (uint64_t left = fields_with_defaults(m); err == 0 && left != 0; left &= left - 1) {
        size_t pos = (size_t)__builtin_ctzll(left);

        err = lacks_default(kube_field_flat(m, pos), object) ? set_default(doc, m, pos, object) : 0;
    }
    JSON_EACH_KEY(key, object) {
        const struct kube_field *f =
            unsafe_yyjson_is_ctn(key->next) ? field_key_named(m, key) : NULL;

        if (err == 0 && f != NULL) {
            err = default_values(doc, f, key->next, depth + 1);
        }
    }
    return err;
}

int kube_default(yyjson_mut_doc *doc, const struct kube_message *message, yyjson_mut_val *value)
{
    return default_message(doc, message, value, 0);
}

/* Follows the schema, and decoding has limited the depth. */
/* NOLINTNEXTLINE(misc-no-recursion) */
void kube_null_empty_lists(const struct kube_message *message, yyjson_mut_val *value)
{
    size_t n = yyjson_mut_is_ctn(value) ? unsafe_yyjson_get_len(value) : 0;
    yyjson_mut_val *next = n == 0 ? NULL : ring_first(value);

    for (; n > 0 && unsafe_yyjson_is_arr(value); n--, next = next->next) {
        kube_null_empty_lists(message, next);
    }
    for (; n > 0; n--, next = next->next->next) {
        yyjson_mut_val *inner = next->next;
        const struct kube_field *f =
            unsafe_yyjson_is_ctn(inner) ? field_key_named(message, next) : NULL;

        if (f == NULL || f->shape == KUBE_SHAPE_MAP) {
            continue;
        }
        if (f->shape == KUBE_SHAPE_LIST && yyjson_mut_is_arr(inner) &&
            yyjson_mut_arr_size(inner) == 0) {
            (void)yyjson_mut_set_null(inner);
        } else if (f->type == KUBE_TYPE_MESSAGE) {
            kube_null_empty_lists(kube_field_message(f), inner);
        }
    }
}
