/* On machines whose iptables forward nothing unless a rule allows it (Docker sets them up so), pods
 * get rules that do. Blocking; any thread. */
#ifndef KUBE_PROXY_FORWARD_H
#define KUBE_PROXY_FORWARD_H

#include "kube/node/proxy/settings.h"
#include "kvstore/err.h"

/* Packets from and to these pods may pass. Where iptables are missing or let all pass, nothing
 * happens. KVS_E_INTERNAL with the program's words in `error`; KVS_E_NOMEM. */
KVS_MUST_USE int forward_accept(const struct proxy_ranges *pods, struct kvs_error *error);

/* Takes the rules back. */
void forward_clean(void);

#endif
