/* What goes over a provider's socket: JSON-RPC 2.0, one message on a line.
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

enum { CLOUD_MESSAGE_MAX = 3 << 20 }; /* an answer's bytes */

/* Appends a request with its line end. `params` is JSON, or empty. */
void cloud_message_write(struct buf *to,
                         uint64_t id,
                         struct kvs_view method,
                         struct kvs_view params);

struct cloud_message {
    uint64_t id;
    bool is_unknown_method;
    bool is_error;
    char why[256];   /* the error in words, maybe cut */
    struct buf json; /* the result, or {"message": ...} */
};

/* Reads an answer without its line end. The caller ends `ret_message` with buf_fini of its JSON,
 * also after an error. KVS_E_MALFORMED: it is none, in words in `error`; KVS_E_NOMEM. */
KVS_MUST_USE int cloud_message_read(struct kvs_view line,
                                    struct cloud_message *ret_message,
                                    struct kvs_error *error);

/* Lines out of bytes that come in pieces. */
struct cloud_lines {
    struct buf begun; /* a line of which a part has come */
    bool is_whole;    /* all of it, and the caller has it */
};

void cloud_lines_fini(struct cloud_lines *l);

/* The next whole line, borrowed until the next call; moves `data` on. 0: it came; KVS_E_AGAIN:
 * `data` is used up; KVS_E_TOO_LONG: a line is longer than an answer may be; KVS_E_NOMEM. */
KVS_MUST_USE int
cloud_lines_next(struct cloud_lines *l, struct kvs_view *data, struct kvs_view *ret_line);

#endif
