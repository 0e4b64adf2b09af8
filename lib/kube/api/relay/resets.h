/* Filters the SPDY frames that a runtime sends in a port-forward session.
 *
 * When the pod's server resets one connection, the runtime reports that on the connection's error
 * stream, and client-go answers any such report by ending the whole session. This filter removes
 * the report, so that the client sees only the end of that connection. Other errors, such as a
 * refused connection, pass. Pure. */
#ifndef KUBE_RELAY_RESETS_H
#define KUBE_RELAY_RESETS_H

#include "base/buf.h"
#include "kvstore/types.h"

struct relay_resets;

/* `sandbox` is the ID that the runtime names in its reports; copied. */
KVS_MUST_USE struct relay_resets *relay_resets_new(const char *sandbox);
void relay_resets_free(struct relay_resets *r); /* NULL is allowed */

/* Takes the next bytes of the session, and appends those that the client is to get. A short frame
 * is held back until it is complete. */
void relay_resets_feed(struct relay_resets *r, struct kvs_view data, struct buf *to);

#endif
