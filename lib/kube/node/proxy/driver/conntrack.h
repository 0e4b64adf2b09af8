/* Deletes stale UDP conntrack entries. Blocking; any thread. */
#ifndef KUBE_PROXY_CONNTRACK_H
#define KUBE_PROXY_CONNTRACK_H

#include "kube/node/proxy/flow.h"

/* `ret_n`: the number deleted. KVS_E_UNAVAILABLE: access denied, or no conntrack in the kernel. */
KVS_MUST_USE int conntrack_clean(const struct proxy_flows *flows, size_t *ret_n);

#endif
