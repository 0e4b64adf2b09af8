/* Numbers of the messages that the schema's table does not have, and what both directions share. */
#ifndef KUBE_PROTO_INT_H
#define KUBE_PROTO_INT_H

#include <string.h>

#include "base/pb_wire.h"
#include "base/view.h"
#include "kube/object/codec/proto.h"

#define KUBE_PROTO_MAGIC     "k8s\0"
#define KUBE_PROTO_MAGIC_LEN 4

/* As for JSON: types nest some 15 deep, envelopes in envelopes add to it. */
#define KUBE_PROTO_DEPTH_MAX 64

enum kube_proto_number {
    /* runtime.Unknown */
    KUBE_PROTO_TYPE_META = 1,
    KUBE_PROTO_UNKNOWN_RAW = 2,
    KUBE_PROTO_CONTENT_ENCODING = 3,
    KUBE_PROTO_CONTENT_TYPE = 4,
    /* runtime.TypeMeta */
    KUBE_PROTO_API_VERSION = 1,
    KUBE_PROTO_KIND = 2,
    /* runtime.RawExtension, metav1.FieldsV1 */
    KUBE_PROTO_RAW = 1,
    /* metav1.Time, metav1.MicroTime */
    KUBE_PROTO_SECONDS = 1,
    KUBE_PROTO_NANOS = 2,
    /* metav1.Duration */
    KUBE_PROTO_NS = 1,
    /* intstr.IntOrString */
    KUBE_PROTO_IS_STRING = 1,
    KUBE_PROTO_INT = 2,
    KUBE_PROTO_STRING = 3,
    /* resource.Quantity */
    KUBE_PROTO_QUANTITY = 1,
    /* an entry of a map */
    KUBE_PROTO_KEY = 1,
    KUBE_PROTO_VALUE = 2,
    /* JSONSchemaProps */
    KUBE_PROTO_ITEMS = 24,
    KUBE_PROTO_DEPENDENCIES = 32,
};

/* Some members of a definition's schema hold a schema or something else. Protobuf wraps the two in
 * a message; these are its field numbers. */
struct kube_proto_choice {
    uint8_t schema; /* 0: the field is no such member */
    uint8_t allows; /* true or false; 0: not allowed, as for the lists */
    uint8_t schemas;
    uint8_t names;
};

static inline struct kube_proto_choice kube_proto_choice_of(const struct kube_field *f)
{
    if ((f->flags & KUBE_FIELD_OR_BOOL) != 0) {
        return (struct kube_proto_choice){.allows = 1, .schema = 2};
    }
    if (f->number == KUBE_PROTO_ITEMS && strcmp(kube_field_name(f), "items") == 0) {
        return (struct kube_proto_choice){.schema = 1, .schemas = 2};
    }
    if (f->number == KUBE_PROTO_DEPENDENCIES && strcmp(kube_field_name(f), "dependencies") == 0) {
        return (struct kube_proto_choice){.schema = 1, .names = 2};
    }
    return (struct kube_proto_choice){0};
}

/* The message of the schemas in such a member. */
static inline const struct kube_message *kube_proto_choice_message(const struct kube_field *f)
{
    if (f->type == KUBE_TYPE_MESSAGE) {
        return kube_field_message(f);
    }
    return kube_message_find(
        VIEW_LITERAL("io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.JSONSchemaProps"));
}

/* Where each own field's run begins among the flat positions; `starts` has room for n_fields. */
static inline void kube_proto_starts(const struct kube_message *m, uint8_t *starts)
{
    unsigned pos = 0;

    for (size_t n = 0; n < m->n_fields; n++) {
        const struct kube_field *f = kube_field_own(m, n);

        starts[n] = (uint8_t)pos;
        pos += (f->flags & KUBE_FIELD_INLINE) != 0 ? kube_field_message(f)->n_flat : 1;
    }
}

/* Place in the struct of the n-th field by number. */
static inline size_t kube_proto_place(const struct kube_message *m, size_t n)
{
    return kube_table_by_number[m->first_field + n];
}

/* One field of the wire: a number or bytes. */
struct kube_wire {
    uint32_t number;
    unsigned type;
    uint64_t value;
    struct kvs_view bytes;
};

/* False: malformed. Groups are refused. */
bool kube_wire_read(struct pb_reader *r, struct kube_wire *ret_wire);

/* The last field `number` of a message; all zero if there is none. False: malformed, or of another
 * wire type. */
bool kube_wire_find(struct kvs_view bytes,
                    uint32_t number,
                    unsigned type,
                    struct kube_wire *ret_wire);

/* These make `value` what the bytes of the type say; text is copied into the document.
 * KVS_E_MALFORMED, KVS_E_NOMEM. */
KVS_MUST_USE int
kube_proto_set_string(yyjson_mut_doc *doc, yyjson_mut_val *value, struct kvs_view bytes);
KVS_MUST_USE int
kube_proto_set_base64(yyjson_mut_doc *doc, yyjson_mut_val *value, struct kvs_view bytes);
KVS_MUST_USE int
kube_proto_set_time(yyjson_mut_doc *doc, yyjson_mut_val *value, struct kvs_view bytes, bool micro);
KVS_MUST_USE int
kube_proto_set_duration(yyjson_mut_doc *doc, yyjson_mut_val *value, struct kvs_view bytes);
KVS_MUST_USE int
kube_proto_set_int_or_string(yyjson_mut_doc *doc, yyjson_mut_val *value, struct kvs_view bytes);
KVS_MUST_USE int
kube_proto_set_quantity(yyjson_mut_doc *doc, yyjson_mut_val *value, struct kvs_view bytes);

/* From the bits of a double. KVS_E_MALFORMED if JSON has no such number. */
KVS_MUST_USE int kube_proto_set_double(yyjson_mut_val *value, uint64_t bits);

KVS_MUST_USE int kube_proto_encode_nested(struct buf *to,
                                          const struct kube_message *m,
                                          yyjson_mut_val *object,
                                          unsigned depth);

#endif
