/* An interface, and addresses that it holds to make them local. Blocking; any thread, one at a
 * time. Functions return 0 or an errno. */
#ifndef KUBE_PROXY_DEVICE_H
#define KUBE_PROXY_DEVICE_H

#include "base/buf.h"
#include "kube/node/proxy/driver/netlink.h"
#include "kube/object/text/ip.h"

struct device {
    struct netlink netlink;
    const char *name; /* borrowed */
    unsigned index;   /* 0: there is none */
};

/* Must be closed even after a failure. */
KVS_MUST_USE int device_open(struct device *d, const char *name);
void device_close(struct device *d);

/* Creates a dummy if it is missing. EOPNOTSUPP: the kernel has no dummy interfaces. */
KVS_MUST_USE int device_make(struct device *d);
/* Removes it with its addresses. */
int device_remove(struct device *d);

/* Appends the addresses of one family (struct kube_ip). */
KVS_MUST_USE int device_list(struct device *d, bool is_six, struct buf *to);
/* The same with the lengths of their prefixes (struct kube_ip_range). */
KVS_MUST_USE int device_list_subnets(struct device *d, bool is_six, struct buf *to);
KVS_MUST_USE int device_add(struct device *d, const struct kube_ip *ip);
KVS_MUST_USE int device_drop(struct device *d, const struct kube_ip *ip);

#endif
