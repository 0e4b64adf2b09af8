/* FieldsV1 as text. These sets are half of an object, and most requests only pass them on. So a
 * tree may hold one as a raw value: compact, not empty, shallow and of printable ASCII.
 *
 * Such a tree can be copied, compared, decoded, written with kube_json_write and given to this
 * module. Code that looks into the sets, such as CEL or a JSON patch, must not get it. Any thread.
 */
#ifndef KUBE_FIELD_TEXT_H
#define KUBE_FIELD_TEXT_H

#include "kube/object/managed/field_set.h"

/* As kube_stored_read_into, but leaves the object's sets as text if all qualify. */
KVS_MUST_USE int
kube_field_text_read_object(yyjson_mut_doc *doc, struct kvs_view text, yyjson_mut_val **ret_object);

/* As kube_field_set_write, but makes text if the set qualifies. */
KVS_MUST_USE int kube_field_text_write(yyjson_mut_doc *doc,
                                       const struct kube_field_set *set,
                                       yyjson_mut_val **ret_fields);

#endif
