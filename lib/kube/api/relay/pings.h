/* Answers a client's pings in place of the runtime, in an exec or attach session.
 *
 * A runtime may close its socket while output is unsent. If a ping then arrives, its kernel resets
 * the connection and discards that output, and the client takes the end for a success. This filter
 * follows the frames in both directions. It takes pings out of the input, and puts their answers
 * between the frames of the output. It checks nothing else, and all other bytes pass. Pure. */
#ifndef KUBE_RELAY_PINGS_H
#define KUBE_RELAY_PINGS_H

#include <stdbool.h>

#include "base/buf.h"
#include "kvstore/types.h"

struct relay_pings;

/* The session uses SPDY unless `is_websocket`. */
KVS_MUST_USE struct relay_pings *relay_pings_new(bool is_websocket);
void relay_pings_free(struct relay_pings *p); /* NULL is allowed */

/* Takes the next bytes of the client, and appends those that the runtime is to get. A ping that is
 * complete now passes unless `answers`. Only the last of several pings gets an answer. */
void relay_pings_input(struct relay_pings *p, struct kvs_view data, bool answers, struct buf *to);

/* Takes the next bytes of the runtime, which may be none. Appends them, and a due answer at the
 * first place between two frames. */
void relay_pings_output(struct relay_pings *p, struct kvs_view data, struct buf *to);

#endif
