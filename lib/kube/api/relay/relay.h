/* Relays a request to another server. The response is streamed back as it arrives, and after a
 * protocol upgrade bytes flow both ways. A slow reader slows down only its own peer.
 *
 *   relay_start -> refuse(why)     no response: the owner completes the call
 *             `--> ... ended()     the response has begun; the call ends when this returns
 *
 * Loop thread. */
#ifndef KUBE_RELAY_RELAY_H
#define KUBE_RELAY_RELAY_H

#include "base/buf.h"
#include "kube/api/relay/bridge.h"
#include "kube/api/relay/links.h"
#include "kube/api/relay/pings.h"
#include "kube/api/relay/resets.h"
#include "rpc/http_request.h"
#include "rpc/rpc_exchange.h"
#include "rpc/rpc_server.h"

enum {
    RELAY_GONE = 499, /* the client disconnected before the response */
    RELAY_REDIRECT = 502,
    RELAY_DIAL = 0, /* no response from the other server; the text says why */
};

/* The relays of a server that still have a connection. */
struct relay_set {
    struct list relays;                  /* struct relay.node */
    void (*idle)(struct relay_set *set); /* the last has ended, maybe after its owner's callback */
};

void relay_set_init(struct relay_set *set, void (*idle)(struct relay_set *set));
/* Cuts the relays that would never end by themselves. */
void relay_set_stop(struct relay_set *set);

struct relay_owner {
    /* `code` is one of the above, or the other server's status, with its body
     * (relay_options.explains). */
    void (*refuse)(void *ctx, unsigned code, struct kvs_view text);
    void (*ended)(void *ctx, unsigned code);
    void *ctx;
};

struct relay_options {
    struct loop *loop;
    struct relay_set *set;       /* outlives the relay */
    const struct rpc_proxy *via; /* NULL: directly */
    const struct net_addr *target;
    struct tls_context *tls; /* borrowed until the end; NULL: no TLS */
    struct kvs_view request; /* relay_request_*; copied */
    bool upgrade;            /* the client has asked for an upgrade, and may get it */
    bool endless;            /* relay_set_stop cuts it */
    bool explains;           /* an error response becomes a refusal */
    bool refuses_redirects;  /* a redirect becomes the refusal RELAY_REDIRECT */
    const char *type;        /* overrides the response's Content-Type; static. NULL: kept */
    /* Translates between two protocols; moved. NULL: bytes are forwarded unchanged. */
    struct bridge *bridge;
    const char *client_protocol; /* with a bridge: the subprotocol chosen for the client; static */
    bool reads;                  /* the bridge is a reader: it starts on a successful response */
    /* Rewrites the response's Location; the text lives as long as the call. NULL: unchanged. */
    const char *(*locate)(void *ctx, const char *location);
    struct relay_links *links;   /* rewrites HTML pages; moved. NULL: unchanged */
    struct relay_pings *pings;   /* answers pings while output flows; moved. NULL: they pass */
    struct relay_resets *resets; /* filters an upgraded response; moved. NULL: unchanged */
};

/* Takes over `call`, an unanswered RPC_HTTP call, until one of the owner's callbacks runs. That may
 * be long after the client has disconnected, but never inside this function. KVS_E_NOMEM: neither
 * callback runs. */
KVS_MUST_USE int relay_start(struct rpc_call *call,
                             const struct relay_options *options,
                             const struct relay_owner *owner);

/* The number of bytes that the other server has sent for a relayed call. `ret_waits`: more is
 * waiting to be read, or the relay is waiting for the client to read. */
uint64_t relay_received(struct rpc_call *call, bool *ret_waits);

/* Stops or resumes reading from the client of an upgraded call. Output is still forwarded. */
void relay_pause_input(struct rpc_call *call, bool paused);
/* From now on, keeps reading from the other server until `bytes` wait for the client. */
void relay_read_ahead(struct rpc_call *call, size_t bytes);
/* True while input of the client is on its way to the other server. */
bool relay_is_sending(struct rpc_call *call);

/* Appends the client's header fields, except those about its connection and its identity: the other
 * server must not get its token. */
void relay_request_fields(struct buf *to, struct rpc_call *call, bool upgrade);
/* The same without those for which `drops` is true. Names are in lower case. */
void relay_request_fields_except(struct buf *to,
                                 struct rpc_call *call,
                                 bool upgrade,
                                 bool (*drops)(const void *ctx, struct kvs_view name),
                                 const void *ctx);
/* Appends the fields that request a SPDY upgrade. `version` is for X-Stream-Protocol-Version. */
void relay_request_spdy(struct buf *to, const char *version);
/* Appends the rest, with the call's body. */
void relay_request_end(struct buf *to, struct rpc_call *call);

#endif
