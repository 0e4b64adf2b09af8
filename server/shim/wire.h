/* ttrpc's frames, and the protobuf messages in them. The messages are few and flat, so their fields
 * are addressed by number. Pure. */
#ifndef SHIM_WIRE_H
#define SHIM_WIRE_H

#include <time.h>

#include "base/buf.h"

enum { WIRE_HEAD_BYTES = 10, WIRE_BODY_MAX = 4 << 20, WIRE_FIELDS = 12 };
enum wire_kind { WIRE_REQUEST = 1, WIRE_RESPONSE = 2 };

#define WIRE_TEXT(number) (1u << (number))

struct wire_frame {
    uint32_t stream;
    uint8_t kind;
    struct kvs_view body;
};

/* The length of the frame with which `in` begins; 0 if it is incomplete, -1 if it is too long. */
int wire_read_frame(struct kvs_view in, struct wire_frame *ret_frame);
void wire_put_frame(struct buf *to, const struct wire_frame *frame);

/* The last value of each field below WIRE_FIELDS; empty or 0 if it is absent. */
struct wire_fields {
    struct kvs_view bytes[WIRE_FIELDS];
    uint64_t number[WIRE_FIELDS];
};

/* False if the message is malformed, or if one of the fields `texts` (WIRE_TEXT) contains a NUL,
 * which would cut a path short. The views borrow from `message`. */
KVS_MUST_USE bool wire_read(struct kvs_view message, unsigned texts, struct wire_fields *ret);

/* Takes the next value of a repeated field from the front of `*message`. False at the end. */
bool wire_next(struct kvs_view *message, unsigned number, struct kvs_view *ret_value);

/* A copy with a NUL, for kvs_free. */
char *wire_text(struct kvs_view bytes);

/* These leave out 0 and the empty text, as proto3 does. */
void wire_put_number(struct buf *to, unsigned number, uint64_t value);
void wire_put_double(struct buf *to, unsigned number, double value);
void wire_put_bytes(struct buf *to, unsigned number, struct kvs_view bytes);
void wire_put_text(struct buf *to, unsigned number, const char *text);

/* Appends `message`, even if it is empty, and clears it for the next one. */
void wire_put_message(struct buf *to, unsigned number, struct buf *message);
/* A google.protobuf.Timestamp. Zero is left out. */
void wire_put_time(struct buf *to, unsigned number, struct timespec time);
/* A google.protobuf.Any. */
void wire_put_any(struct buf *to, unsigned number, const char *type, struct kvs_view value);

#endif
