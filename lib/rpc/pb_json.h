/* The JSON form of protobuf messages (proto3's JSON mapping as etcd's gateway speaks it), to and
 * from the wire form: fields by the names of the .proto file, 64-bit numbers as strings, bytes in
 * base64, enum values by name; what is zero is left out.
 *
 * Read: also lowerCamelCase names, numbers for 64-bit fields and enums, null for nothing, base64 of
 * either alphabet, padded or not, with line ends. Unknown fields are ignored.
 *
 * Pure functions, any thread. */
#ifndef RPC_PB_JSON_H
#define RPC_PB_JSON_H

#include "base/attr.h"
#include "base/buf.h"
#include "rpc/pb.h"

/* Appends the encoding of the message in `json` to `to`; nothing but space is an empty message.
 * KVS_E_MALFORMED: no JSON, or a value that its field cannot have. KVS_E_TOO_MANY_OPS: nested too
 * deep. KVS_E_NOMEM. */
KVS_MUST_USE int
pb_json_read(const struct pb_message *message, struct kvs_view json, struct buf *to);

/* Appends the JSON of the encoded message in `wire`. KVS_E_MALFORMED: it is not one.
 * KVS_E_TOO_MANY_OPS: nested too deep. Out of memory marks `to`. */
KVS_MUST_USE int
pb_json_write(const struct pb_message *message, struct kvs_view wire, struct buf *to);

/* Transactions are the only messages that nest; each level takes two of these. */
enum { PB_JSON_DEPTH_MAX = 256 };

struct pb_json_level {
    const struct pb_message *message;
    const struct pb_field *last; /* written; NULL: none yet */
    size_t behind_bytes;         /* of the input that follows this message */
};

/* pb_json_write in steps: begin, feed until the input is used up, end. It owns nothing. */
struct pb_json_writer {
    unsigned depth;
    struct pb_json_level open[PB_JSON_DEPTH_MAX + 1];
};

void pb_json_begin(struct pb_json_writer *w, const struct pb_message *message, struct buf *to);

/* Takes values from the front of `*wire` until `to` has `enough` bytes. `*wire` is what the last
 * call has left or, if that is nothing, further whole fields of the outermost message. Errors as
 * pb_json_write. */
KVS_MUST_USE int
pb_json_feed(struct pb_json_writer *w, struct kvs_view *wire, size_t enough, struct buf *to);

void pb_json_end(const struct pb_json_writer *w, struct buf *to);

#endif
