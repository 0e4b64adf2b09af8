/* Tells the nodes' network that addresses of load balancers are at this node: it answers ARP
 * requests for them, and says so unasked when one comes. The kernel does not have the addresses, so
 * that nothing but services can be reached there, and nothing stays behind when the process ends.
 * Loop thread. */
#ifndef KUBE_PROXY_ANNOUNCER_H
#define KUBE_PROXY_ANNOUNCER_H

#include "base/log.h"
#include "kube/object/text/ip.h"
#include "loop/loop.h"

struct proxy_announcer;

/* KVS_E_NOMEM. `log` may be NULL. */
KVS_MUST_USE int
proxy_announcer_open(struct loop *l, struct log *log, struct proxy_announcer **ret_announcer);
void proxy_announcer_close(struct proxy_announcer *a); /* NULL is allowed */

/* These and no others; IPv6 addresses are not announced. Copies. KVS_E_NOMEM: as it was. */
KVS_MUST_USE int
proxy_announcer_set(struct proxy_announcer *a, const struct kube_ip *ips, size_t n);

#endif
