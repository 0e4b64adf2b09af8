/* Translates between a WebSocket client and a kubelet that speaks SPDY or sends a plain response.
 * Bytes in, bytes out. Pure.
 *
 *   v5.channel.k8s.io            a message begins with its channel: 0 stdin, 1 stdout, 2 stderr,
 *                                3 error, 4 resize; {255, n} ends channel n. Each is a SPDY stream.
 *   SPDY/3.1+portforward.k8s.io  messages are pieces of the tunneled SPDY connection
 *   binary.k8s.io                messages to the client are pieces of a response body ...
 *   base64.binary.k8s.io         ... as text
 */
#ifndef KUBE_RELAY_BRIDGE_H
#define KUBE_RELAY_BRIDGE_H

#include <stdbool.h>

#include "base/buf.h"
#include "kvstore/types.h"

#define BRIDGE_CHANNELS "v5.channel.k8s.io"
#define BRIDGE_TUNNEL   "SPDY/3.1+portforward.k8s.io"
#define BRIDGE_BYTES    "binary.k8s.io"
#define BRIDGE_BASE64   "base64.binary.k8s.io"

enum bridge_channel {
    BRIDGE_STDIN,
    BRIDGE_STDOUT,
    BRIDGE_STDERR,
    BRIDGE_ERROR,
    BRIDGE_RESIZE,
    BRIDGE_CHANNEL_COUNT,
    BRIDGE_END = 255,
};

struct bridge;

/* `channels`: a bit (1u << enum bridge_channel) for each that the client has asked for; 0: a
 * tunnel. NULL: no memory. */
KVS_MUST_USE struct bridge *bridge_new(unsigned channels);
/* For a client that only reads a response; what it writes is discarded. */
KVS_MUST_USE struct bridge *bridge_new_reader(bool base64);
void bridge_free(struct bridge *b); /* NULL is allowed */

/* Call it when the kubelet is ready. Appends the first bytes for each side. */
void bridge_begin(struct bridge *b, struct buf *to_client, struct buf *to_server);

/* Each translates `data` and appends the output for both sides. False: the session has ended; the
 * output must still be sent. Out of memory marks the buffers. */
KVS_MUST_USE bool bridge_from_client(struct bridge *b,
                                     struct kvs_view data,
                                     struct buf *to_client,
                                     struct buf *to_server);
KVS_MUST_USE bool bridge_from_server(struct bridge *b,
                                     struct kvs_view data,
                                     struct buf *to_client,
                                     struct buf *to_server);

/* Call it when the kubelet's connection has ended. Appends the close frame, unless it was sent,
 * and before it a failure if a command's status is missing. */
void bridge_end(struct bridge *b, struct buf *to_client);

#endif
