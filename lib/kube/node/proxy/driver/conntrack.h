/* Deletes stale conntrack entries. An entry keeps the destination that the rules once chose, for
 * every packet with its addresses and ports. Blocking; any thread. */
#ifndef KUBE_PROXY_CONNTRACK_H
#define KUBE_PROXY_CONNTRACK_H

#include "kube/node/proxy/flow.h"

/* Deletes the entries of `protocol` that are stale by `flows`. Of other protocols than UDP, only
 * those that have had no answer are deleted: they last two minutes, and would mislead a new
 * connection from the same port. `ret_n`: the number deleted.
 * KVS_E_UNAVAILABLE: access denied, or no conntrack in the kernel. */
KVS_MUST_USE int conntrack_clean(const struct proxy_flows *flows, uint8_t protocol, size_t *ret_n);

/* Deletes all entries that a rule has redirected into one of `ranges`. Errors as above. */
KVS_MUST_USE int conntrack_clean_ranges(const struct kube_ip_range *ranges, size_t n_ranges);

#endif
