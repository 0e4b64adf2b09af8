/* What becomes of an endpoint that a virtual server of IPVS has. One that is not wanted any more
 * gets no new connections, and goes when those that it has are over. Pure; any thread. */
#ifndef KUBE_PROXY_FATE_H
#define KUBE_PROXY_FATE_H

#include "kube/node/proxy/object.h"

enum proxy_fate {
    PROXY_FATE_STAY,
    PROXY_FATE_WAKE,  /* it gets connections again */
    PROXY_FATE_DRAIN, /* ... none any more */
    PROXY_FATE_GO,
};

/* `n_connections` that the kernel remembers; those of UDP have no end that could be waited for, and
 * SCTP has ways of its own to go on elsewhere. */
enum proxy_fate proxy_fate_of(enum proxy_protocol protocol,
                              bool is_wanted,
                              uint32_t weight,
                              uint32_t n_connections);

#endif
