/* Between forward/relay.c and forward/relay_target.c: one request that somebody else answers. */
#ifndef KUBE_API_RELAY_INT_H
#define KUBE_API_RELAY_INT_H

#include "kube/api/api_int.h"
#include "kube/api/relay/relay.h"

/* In the call's arena, which lives until the call has its end. */
struct api_relay {
    struct api_call *call;
    struct api_fresh fresh;
    struct kube_status status;   /* why not */
    bool upgrade;                /* the client asks for another protocol */
    const char *client_protocol; /* WebSocket's, which we translate; NULL: nothing to translate */
    /* The target: */
    struct net_addr target;
    bool is_kubelet;         /* it gets our certificate */
    bool checks_name;        /* its host is a name whose addresses have to be checked ... */
    struct loop_work lookup; /* ... on a worker */
    int lookup_err;
    struct kvs_view path;   /* there, with the query */
    struct kvs_view prefix; /* of a proxy: what the client's path has before that */
};

/* Asks admission whether it may begin; api_relay_admitted follows. */
void api_connect(struct api_relay *r);
/* r->status says why not. */
void api_relay_admitted(struct api_relay *r);

/* Fills in the target from the objects as they are. KVS_E_INVALID with the status set; the code 204
 * if there is nothing to be had yet, and 301 if the client has to ask for prefix/. KVS_E_NOMEM. */
KVS_MUST_USE int api_relay_find(struct api_relay *r);

#endif
