/* The kernel's memory of UDP flows. Blocking; any thread. */
#ifndef KUBE_PROXY_CONNTRACK_H
#define KUBE_PROXY_CONNTRACK_H

#include "kube/node/proxy/flow.h"

/* Has the kernel forget flows that are stale. `ret_n`: how many. KVS_E_UNAVAILABLE: it does not let
 * us look, or has no such memory. */
KVS_MUST_USE int conntrack_clean(const struct proxy_flows *flows, size_t *ret_n);

#endif
