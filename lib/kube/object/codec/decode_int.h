/* What decode.c and its helpers share. */
#ifndef KUBE_DECODE_INT_H
#define KUBE_DECODE_INT_H

#include "kube/object/codec/decode.h"
#include "kube/object/json/json_member.h"
#include "kube/schema_sizes.h"

/* Types nest some 15 deep; what is free-form is not walked. */
#define KUBE_DECODE_DEPTH_MAX 64

struct kube_decoder {
    yyjson_mut_doc *doc;
    struct kube_report *report;
    const struct kube_message *in; /* the struct whose field is decoded; NULL: the root */
    unsigned depth;
};

/* Decodes a value that is neither null nor a message, in place. */
KVS_MUST_USE int kube_decode_leaf(struct kube_decoder *d,
                                  const struct kube_field *f,
                                  yyjson_mut_val *value,
                                  const struct kube_json_path *path);

/* Writes Go's complaint that the value is not of `go_type`; KVS_E_INVALID, or KVS_E_NOMEM. */
KVS_MUST_USE int kube_decode_mismatch(struct kube_decoder *d,
                                      yyjson_mut_val *value,
                                      struct kvs_view go_type,
                                      const struct kube_json_path *path);

/* What one element of a list or map has as its Go type: of "[]v1.Container" the last part. */
struct kvs_view kube_decode_element_type(const struct kube_field *f);

/* Makes `value` the zero value of the field's element type, in place. KVS_E_NOMEM. */
KVS_MUST_USE int
kube_decode_set_zero(yyjson_mut_doc *doc, const struct kube_field *f, yyjson_mut_val *value);

/* True if Go holds null in a field of this type; with `element` in a list's or map's element. */
bool kube_decode_may_be_null(const struct kube_field *f, bool element);

/* Rebuilds `object` in the order of the schema from what was found, by flat position; a key of NULL
 * is made from the schema. Leaves out what is empty, adds what may not be missing. KVS_E_NOMEM. */
KVS_MUST_USE int kube_decode_arrange(yyjson_mut_doc *doc,
                                     const struct kube_message *m,
                                     yyjson_mut_val *object,
                                     yyjson_mut_val *const *keys,
                                     yyjson_mut_val *const *values);

/* The members of an object by flat position. Only the positions in `present` are initialised. */
struct kube_slots {
    uint64_t present;
    yyjson_mut_val *keys[KUBE_N_FLAT_MAX];
    yyjson_mut_val *values[KUBE_N_FLAT_MAX];
};

static inline void
kube_slots_put(struct kube_slots *s, size_t pos, yyjson_mut_val *key, yyjson_mut_val *value)
{
    s->present |= UINT64_C(1) << pos;
    s->keys[pos] = key;
    s->values[pos] = value;
}

/* As kube_decode_arrange. */
KVS_MUST_USE int kube_slots_arrange(yyjson_mut_doc *doc,
                                    const struct kube_message *m,
                                    yyjson_mut_val *object,
                                    const struct kube_slots *s);

/* A bit for the flat position of each field that may not be missing. */
uint64_t kube_decode_due(const struct kube_message *m);

#endif
