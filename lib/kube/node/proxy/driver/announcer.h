/* Announces load balancer addresses on the nodes' network: answers ARP requests and neighbor
 * solicitations for them, and tells all of new ones. The addresses are not assigned in the kernel,
 * so only services are reachable at them, and nothing remains when the process exits. Loop thread.
 */
#ifndef KUBE_PROXY_ANNOUNCER_H
#define KUBE_PROXY_ANNOUNCER_H

#include "base/log.h"
#include "kube/object/text/ip.h"
#include "loop/loop.h"

struct proxy_announcer;

/* `log` may be NULL. */
struct proxy_announcer *proxy_announcer_open(struct loop *l, struct log *log);
void proxy_announcer_close(struct proxy_announcer *a); /* NULL is allowed */

/* Replaces the addresses with a copy of `ips`. */
void proxy_announcer_set(struct proxy_announcer *a, const struct kube_ip *ips, size_t n);

#endif
