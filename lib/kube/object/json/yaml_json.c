/* Most clients send JSON where YAML is expected, and the JSON reader is ten times faster. It is
 * used for texts that mean the same in both languages. */
#include "kube/object/json/json.h"
#include "kube/object/json/ring.h"
#include "kube/object/json/tree.h"
#include "kube/object/json/yaml.h"
#include "kube/object/json/yaml_int.h"
#include "base/unzeroed.h"

enum { DEPTH_MAX = 32 }; /* so that a text has fewer values than bytes, as YAML counts them */

/* YAML treats tabs, some characters outside ASCII and escaped surrogates differently. */
static bool has_only_common_characters(struct kvs_view text)
{
    const uint64_t ones = UINT64_MAX / 255;
    const uint8_t *at = text.data;
    uint64_t high = 0;

    for (size_t i = 0; i < text.len; i += 8) {
        uint64_t word = short_load(at, i + 8 <= text.len ? i : text.len - 8, 8);

        high |= word | (word + ones); /* 0x7f is not printable */
    }
    return (high & ones * 0x80) == 0 && memchr(at, '\t', text.len) == NULL &&
           (memchr(at, '\\', text.len) == NULL ||
            (memmem(at, text.len, "\\ud", 3) == NULL && memmem(at, text.len, "\\uD", 3) == NULL));
}

static bool has_unique_keys(yyjson_mut_val *object)
{
    KVS_UNZEROED struct kube_tree_index index;
    bool unique = kube_tree_index_init(&index, object) == 0;

    for (size_t i = 0; unique && i + 1 < index.count; i++) {
        unique = kube_tree_index_find(&index, index.slots[i].name) == &index.slots[i];
    }
    kube_tree_index_fini(&index);
    return unique;
}

/* Duplicate keys are reported with their lines, and YAML has its own notation of fractions. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static bool has_only_common_values(yyjson_mut_val *container)
{
    yyjson_mut_val *child = ring_first(container);

    for (size_t n = ring_size(container); n > 0; n--, child = child->next) {
        if (unsafe_yyjson_is_real(child) ||
            (unsafe_yyjson_is_ctn(child) && !has_only_common_values(child))) {
            return false;
        }
    }
    return yyjson_mut_obj_size(container) < 2 || has_unique_keys(container);
}

int yaml_read_as_json(yyjson_mut_doc *doc,
                      struct kvs_view text,
                      const struct kube_json_limits *limits,
                      yyjson_mut_val **ret_value)
{
    const struct kube_json_limits own = {limits->bytes_max, DEPTH_MAX};
    yyjson_mut_val *value;
    int err;

    if (text.len < 8 || text.len > KUBE_YAML_VALUES_MAX || limits->depth_max < DEPTH_MAX ||
        !view_starts_with(text, "{") || !has_only_common_characters(text)) {
        return KVS_E_NOT_FOUND;
    }
    err = kube_json_read_into(doc, text, &own, &value, NULL);
    if (err != 0 || !has_only_common_values(value)) {
        return err == KVS_E_NOMEM ? err : KVS_E_NOT_FOUND;
    }
    *ret_value = value;
    return 0;
}
