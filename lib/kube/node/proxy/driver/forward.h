/* Adds rules for pod traffic on machines whose FORWARD chain drops by default, as Docker sets it
 * up. Blocking; any thread. */
#ifndef KUBE_PROXY_FORWARD_H
#define KUBE_PROXY_FORWARD_H

#include "kube/node/proxy/settings.h"
#include "kvstore/err.h"

/* Accepts packets from and to these pods. Does nothing if iptables is missing or accepts by
 * default. KVS_E_INTERNAL with the program's message in `error`. */
KVS_MUST_USE int forward_accept(const struct proxy_ranges *pods, struct kvs_error *error);

/* Removes the rules. */
void forward_clean(void);

#endif
