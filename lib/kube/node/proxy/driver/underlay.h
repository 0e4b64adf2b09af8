/* The machine's own network, which carries the pod network. Loop thread. */
#ifndef KUBE_PROXY_UNDERLAY_H
#define KUBE_PROXY_UNDERLAY_H

#include "kube/object/text/ip.h"
#include "loop/ready.h"

struct underlay {
    unsigned index;
    unsigned mtu;
    unsigned bits; /* prefix length of the address */
};

/* Describes the interface with this address. False if there is none; ignores the loopback. */
bool underlay_find(const struct kube_ip *address, struct underlay *ret_underlay);

/* Subscribes to the kernel's notifications. `cb` must call underlay_has_changed. The caller closes
 * the result. KVS_E_UNAVAILABLE. */
KVS_MUST_USE int
underlay_watch(struct loop *l, void (*cb)(void *ctx), void *ctx, struct loop_ready **ret_watch);

/* Reads pending notifications. True if an IPv4 address or an interface other than a pod's has
 * changed, or a default route, or if one of our routes was deleted. */
bool underlay_has_changed(struct loop_ready *watch);

#endif
