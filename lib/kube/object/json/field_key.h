/* The keys of a typed tree can point to the names in the schema. Each later walk of the tree then
 * knows a key's field by its address, and need not read, compare, copy or escape its text. */
#ifndef KUBE_JSON_FIELD_KEY_H
#define KUBE_JSON_FIELD_KEY_H

#include "kube/object/json/ring.h"
#include "kube/object/schema/schema.h"

/* As kube_field_find. It changes `key`, though not its text, so the tree must be the caller's. */
static inline int field_key_find(const struct kube_message *m, yyjson_mut_val *key, size_t hint)
{
    int pos = kube_field_find(m, ring_text(key), hint);

    if (pos >= 0 && !kube_is_schema_string(key->uni.str)) {
        key->uni.str = kube_field_name(kube_field_flat(m, (size_t)pos));
        key->tag |= YYJSON_SUBTYPE_NOESC;
    }
    return pos;
}

/* The same as a field; NULL if there is none. */
static inline const struct kube_field *field_key_named(const struct kube_message *m,
                                                       yyjson_mut_val *key)
{
    int pos = field_key_find(m, key, 0);

    return pos < 0 ? NULL : kube_field_flat(m, (size_t)pos);
}

#endif
