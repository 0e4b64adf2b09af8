/* One forwarded request, shared by forward/relay.c and forward/relay_target.c. */
#ifndef KUBE_API_RELAY_INT_H
#define KUBE_API_RELAY_INT_H

#include "kube/api/api_int.h"
#include "kube/api/relay/relay.h"

/* In the call's arena, which lives until the call ends. */
struct api_relay {
    struct api_call *call;
    struct api_fresh fresh;
    struct kube_status status;   /* the error, if any */
    bool upgrade;                /* the client asks for another protocol */
    const char *client_protocol; /* the WebSocket subprotocol to translate; NULL: none */
    /* The target: */
    struct net_addr target;
    bool is_kubelet;         /* it gets our certificate */
    bool checks_name;        /* its host is a name whose addresses have to be checked ... */
    struct loop_work lookup; /* ... on a worker */
    int lookup_err;
    struct kvs_view path;   /* at the target, with the query */
    struct kvs_view prefix; /* of a proxy: the part of the client's path before `path` */
};

/* Runs admission; api_relay_admitted follows. */
void api_connect(struct api_relay *r);
/* r->status has a code if the request was rejected. */
void api_relay_admitted(struct api_relay *r);

/* Fills in the target from the cached objects. KVS_E_INVALID with the status set: its code is 204
 * if there is no content yet, and 301 if the client must request prefix/. KVS_E_NOMEM. */
KVS_MUST_USE int api_relay_find(struct api_relay *r);

#endif
