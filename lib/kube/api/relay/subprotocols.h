/* The subprotocols that a WebSocket client offers. A web page cannot set headers there, so it
 * offers its token as one of them. */
#ifndef KUBE_RELAY_SUBPROTOCOLS_H
#define KUBE_RELAY_SUBPROTOCOLS_H

#include "rpc/rpc_server.h"

/* Start with only `call` set. */
struct subprotocols {
    const struct rpc_call *call;
    size_t at;
    struct kvs_view rest;  /* of the current header */
    size_t n_tokens;       /* that were skipped so far */
    struct kvs_view token; /* the last of them, in base64 for URLs */
};

/* The next one that is not a token; false at the end. */
bool subprotocols_next(struct subprotocols *s, struct kvs_view *ret_name);

#endif
