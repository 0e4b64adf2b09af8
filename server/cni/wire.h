/* The way from a pod to its node: a pair of interfaces, one in the pod, the other in the node's
 * bridge, which has the first address of each range. All by netlink.
 *
 * The node's end is switched on last. So one that is off was left by a process that was killed. */
#ifndef CNI_WIRE_H
#define CNI_WIRE_H

#include <net/if.h>

#include "call.h"
#include "kube/node/proxy/driver/netlink.h"

enum { WIRE_MAC_BYTES = 6 };

struct wire {
    struct netlink node;
    struct netlink pod; /* only if the pod's namespace is there */
    int home;           /* the node's namespace */
    int netns;          /* the pod's; -1: gone */
    char link[IFNAMSIZ];
};

struct wire_end {
    int index; /* 0: there is no such interface */
    unsigned flags;
    unsigned master;
    unsigned char mac[WIRE_MAC_BYTES];
};

/* Opens both namespaces; that of the pod may be missing for DEL only. To be closed in any case. */
KVS_MUST_USE int wire_open(struct wire *w, const struct cni_call *call, struct cni_fault *fault);
void wire_close(struct wire *w);

/* `socket`: the node's or the pod's. 0 or an errno; an interface that is missing is none. */
KVS_MUST_USE int wire_find(struct netlink *socket, const char *name, struct wire_end *ret_end);

/* Switches `lo` on or off. */
KVS_MUST_USE int
wire_loopback(struct wire *w, bool on, struct wire_end *ret_end, struct cni_fault *f);

/* The bridge, as it has to be; made if it is missing. */
KVS_MUST_USE int wire_bridge(struct wire *w,
                             const struct cni_call *call,
                             struct wire_end *ret_bridge,
                             struct cni_fault *fault);

/* Both ends, without addresses. A pod that has its interface already is an error. */
KVS_MUST_USE int wire_join(struct wire *w,
                           const struct cni_call *call,
                           const struct wire_end *bridge,
                           struct cni_fault *fault);

/* The pod's addresses and default routes, and then the node's end is switched on. */
KVS_MUST_USE int wire_start(struct wire *w,
                            const struct cni_call *call,
                            const struct kube_ip ips[2],
                            struct wire_end *ret_ends,
                            struct cni_fault *fault);

/* Also what another plugin has put into the pod under that name. */
int wire_cut(struct wire *w, const struct cni_call *call, struct cni_fault *fault);

/* True if the pod's interface has this address and a default route of its family. */
KVS_MUST_USE int wire_check(struct wire *w,
                            const struct cni_call *call,
                            const struct kube_ip *ip,
                            struct cni_fault *fault);

#endif
