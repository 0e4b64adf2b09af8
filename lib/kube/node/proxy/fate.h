/* Decides what to do with an existing endpoint of an IPVS virtual server. An unwanted one gets no
 * new connections, and is removed when its existing ones have closed. Pure; any thread. */
#ifndef KUBE_PROXY_FATE_H
#define KUBE_PROXY_FATE_H

#include "kube/node/proxy/object.h"

enum proxy_fate {
    PROXY_FATE_STAY,
    PROXY_FATE_WAKE,  /* it gets connections again */
    PROXY_FATE_DRAIN, /* it gets no new connections */
    PROXY_FATE_GO,
};

/* `n_connections`: as the kernel counts them. Only TCP is drained: UDP flows have no end to wait
 * for, and SCTP has its own failover. */
enum proxy_fate proxy_fate_of(enum proxy_protocol protocol,
                              bool is_wanted,
                              uint32_t weight,
                              uint32_t n_connections);

#endif
