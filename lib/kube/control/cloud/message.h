/* The protocol on a provider's socket: JSON-RPC 2.0, one message per line.
 *
 *   --> {"jsonrpc":"2.0","id":7,"method":"instances.exists","params":{"node":{...}}}
 *   <-- {"jsonrpc":"2.0","id":7,"result":{"exists":true}}
 *   <-- {"jsonrpc":"2.0","id":7,"error":{"code":1,"message":"over quota"}}
 *
 * Any thread. */
#ifndef KUBE_CLOUD_MESSAGE_H
#define KUBE_CLOUD_MESSAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"
#include "kvstore/err.h"

enum { CLOUD_MESSAGE_MAX = 3 << 20 }; /* bytes in a response */

/* Appends a request with its line end. `params` is JSON, or empty. */
void cloud_message_write(struct buf *to,
                         uint64_t id,
                         struct kvs_view method,
                         struct kvs_view params);

struct cloud_message {
    uint64_t id;
    bool is_unknown_method;
    bool is_error;
    char why[256];   /* the error message, possibly truncated */
    struct buf json; /* the result, or {"message": ...} */
};

/* Parses a response without its newline. The caller frees `ret_message->json` with buf_fini, also
 * after an error. KVS_E_MALFORMED: not a valid response; sets `error`. */
KVS_MUST_USE int cloud_message_read(struct kvs_view line,
                                    struct cloud_message *ret_message,
                                    struct kvs_error *error);

/* Splits a byte stream into lines. */
struct cloud_lines {
    struct buf begun; /* a partially received line */
    bool is_whole;    /* it is complete and was returned to the caller */
};

void cloud_lines_fini(struct cloud_lines *l);

/* Returns the next complete line, valid until the next call, and advances `data`. KVS_E_AGAIN:
 * `data` is consumed; KVS_E_TOO_LONG: a line exceeds CLOUD_MESSAGE_MAX. */
KVS_MUST_USE int
cloud_lines_next(struct cloud_lines *l, struct kvs_view *data, struct kvs_view *ret_line);

#endif
