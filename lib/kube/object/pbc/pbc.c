#include "kube/object/pbc/pbc.h"

#include <stdint.h>

#include "base/assert.h"

const ProtobufCMethodDescriptor *pbc_method_types(const struct pbc_method *method)
{
    const ProtobufCMethodDescriptor *types =
        protobuf_c_service_descriptor_get_method_by_name(method->service, method->name);

    kvs_assert(types != NULL);
    return types;
}

/* The messages that a field holds, as `*ret_n` pointers; the pointer of an absent one is NULL. */
static ProtobufCMessage **
children(ProtobufCMessage *m, const ProtobufCFieldDescriptor *field, size_t *ret_n)
{
    void *value = (char *)m + field->offset;
    const void *quantifier = (char *)m + field->quantifier_offset;

    *ret_n = 0;
    if (field->type != PROTOBUF_C_TYPE_MESSAGE) {
        return NULL;
    }
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        *ret_n = *(const size_t *)quantifier;
        return *(ProtobufCMessage ***)value;
    }
    if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0 ||
        *(const uint32_t *)quantifier == field->id) {
        *ret_n = 1;
    }
    return value;
}

/* --- packing ---------------------------------------------------------------------------------- */

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the types nest */
static void set_types(ProtobufCMessage *m, const ProtobufCMessageDescriptor *type)
{
    m->descriptor = type;
    for (unsigned i = 0; i < type->n_fields; i++) {
        size_t n;
        ProtobufCMessage **child = children(m, &type->fields[i], &n);

        for (size_t j = 0; j < n; j++) {
            if (child[j] != NULL) {
                set_types(child[j], type->fields[i].descriptor);
            }
        }
    }
}

void pbc_pack(struct buf *to, const ProtobufCMessageDescriptor *type, void *message)
{
    uint8_t *at;

    if (message == NULL) {
        return;
    }
    set_types(message, type);
    at = buf_reserve(to, protobuf_c_message_get_packed_size(message));
    if (at != NULL) {
        to->len += protobuf_c_message_pack(message, at);
    }
}

void *pbc_list(struct arena *arena, size_t n, size_t size)
{
    void **list = arena_calloc(arena, n, sizeof *list);
    char *items = arena_calloc(arena, n, size);

    if (list == NULL || items == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < n; i++) {
        list[i] = items + i * size;
    }
    return list;
}

/* --- unpacking -------------------------------------------------------------------------------- */

static void *allocate(void *arena, size_t size)
{
    return arena_alloc(arena, size);
}

static void release(void *arena, void *memory)
{
    (void)arena;
    (void)memory;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the types nest */
static bool fill_absent(struct arena *arena, ProtobufCMessage *m)
{
    for (unsigned i = 0; i < m->descriptor->n_fields; i++) {
        const ProtobufCMessageDescriptor *type = m->descriptor->fields[i].descriptor;
        size_t n;
        ProtobufCMessage **child = children(m, &m->descriptor->fields[i], &n);

        for (size_t j = 0; j < n; j++) {
            if (child[j] == NULL) {
                child[j] = arena_alloc(arena, type->sizeof_message);
                if (child[j] == NULL) {
                    return false;
                }
                protobuf_c_message_init(type, child[j]);
            }
            if (!fill_absent(arena, child[j])) {
                return false;
            }
        }
    }
    return true;
}

void *pbc_unpack(struct arena *arena, const ProtobufCMessageDescriptor *type, struct kvs_view bytes)
{
    ProtobufCAllocator allocator = {.alloc = allocate, .free = release, .allocator_data = arena};
    ProtobufCMessage *m = protobuf_c_message_unpack(type, &allocator, bytes.len, bytes.data);

    return m != NULL && fill_absent(arena, m) ? m : NULL;
}
