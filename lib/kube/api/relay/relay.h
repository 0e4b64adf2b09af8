/* A request that another server answers: head and body go there, the answer comes back as it
 * arrives, and after a change of protocol bytes go both ways. Who is slow to read holds back his
 * own peer, and nobody else.
 *
 *   relay_start -> refuse(why)     no answer: the owner completes the call
 *             `--> ... ended()     the answer has begun, and the call goes with the return
 *
 * Loop's thread. */
#ifndef KUBE_RELAY_RELAY_H
#define KUBE_RELAY_RELAY_H

#include "base/buf.h"
#include "kube/api/relay/bridge.h"
#include "kube/api/relay/links.h"
#include "rpc/rpc_exchange.h"
#include "rpc/rpc_server.h"

enum {
    RELAY_GONE = 499, /* the client has left before there was an answer */
    RELAY_REDIRECT = 502,
    RELAY_DIAL = 0, /* no answer from the other server; the text says why */
};

/* All of a server's that have a connection left. */
struct relay_set {
    struct list relays;                  /* struct relay.node */
    void (*idle)(struct relay_set *set); /* the last one has ended; later than its owner knows */
};

void relay_set_init(struct relay_set *set, void (*idle)(struct relay_set *set));
/* Cuts those that would go on for as long as somebody reads. */
void relay_set_stop(struct relay_set *set);

struct relay_owner {
    /* `code` as above, or what the other server answered, with its body (relay_options.explains).
     */
    void (*refuse)(void *ctx, unsigned code, struct kvs_view text);
    void (*ended)(void *ctx, unsigned code);
    void *ctx;
};

struct relay_options {
    struct loop *loop;
    struct relay_set *set;       /* outlives it */
    const struct rpc_proxy *via; /* NULL: directly */
    const struct net_addr *target;
    struct tls_context *tls; /* borrowed until the end; NULL: in the clear */
    struct kvs_view request; /* relay_request_*; copied */
    bool upgrade;            /* the client has asked for another protocol, and may get it */
    bool endless;            /* relay_set_stop cuts it */
    bool explains;           /* an answer that is no success becomes a refusal */
    bool refuses_redirects;  /* a redirect becomes the refusal RELAY_REDIRECT */
    const char *type;        /* of the answer, whatever the server says; static. NULL: as it says */
    /* Between two protocols; moved. NULL: bytes go as they are. */
    struct bridge *bridge;
    const char
        *client_protocol; /* with a bridge: what the client gets of those it offered; static */
    bool reads; /* the bridge is for a reader: it begins with an answer that is a success */
    /* Rewrites a Location of the answer; the text lives as long as the call. NULL: as it is. */
    const char *(*locate)(void *ctx, const char *location);
    struct relay_links *links; /* rewrites HTML pages; moved. NULL: they stay as they are */
};

/* Takes `call`, of RPC_HTTP and not answered yet, until one of the owner's functions runs. They may
 * run long after the call's client has gone, but not inside this one. KVS_E_NOMEM: neither will. */
KVS_MUST_USE int relay_start(struct rpc_call *call,
                             const struct relay_options *options,
                             const struct relay_owner *owner);

/* How many bytes the other server has sent, of a call that is being relayed; `ret_waits`: for more
 * its client has to read first. */
uint64_t relay_received(struct rpc_call *call, bool *ret_waits);

/* Appends a request line and the fields that every request has. False if `path` has what no path
 * may have. */
KVS_MUST_USE bool relay_request_begin(struct buf *to,
                                      struct kvs_view method,
                                      struct kvs_view path,
                                      const struct net_addr *target);
/* Appends the client's own fields, but for those that are about its connection to us, and who it
 * is: the other server has no business with its token. */
void relay_request_fields(struct buf *to, struct rpc_call *call, bool upgrade);
/* The same without those for which `drops` is true. Names are in lower case. */
void relay_request_fields_except(struct buf *to,
                                 struct rpc_call *call,
                                 bool upgrade,
                                 bool (*drops)(const void *ctx, struct kvs_view name),
                                 const void *ctx);
/* Appends what asks for a SPDY connection. `version` as X-Stream-Protocol-Version has it. */
void relay_request_spdy(struct buf *to, const char *version);
/* Appends the rest, with the call's body. */
void relay_request_end(struct buf *to, struct rpc_call *call);

#endif
