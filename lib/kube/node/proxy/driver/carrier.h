/* Proxies TCP: connects each client of a port to one of its endpoints, and forwards data in both
 * directions. Each direction closes independently.
 *
 *     accept --> CONNECTING --endpoint accepts--> OPEN --EOF from both sides--> closed
 *                  |    ^                           `--error on one side: reset both--^
 *                  `----' the next endpoint, after 0.25, 0.5, 1 and 2 s, or at once if refused
 *
 * Data is spliced through kernel pipes, without copying. An idle connection holds no pipe. Loop
 * thread. */
#ifndef KUBE_PROXY_CARRIER_H
#define KUBE_PROXY_CARRIER_H

#include "kube/node/proxy/turns.h"
#include "kvstore/err.h"
#include "loop/loop.h"

struct carrier;
struct carrier_port;

/* KVS_E_UNAVAILABLE (no descriptor left). */
KVS_MUST_USE int carrier_open(struct loop *l, struct carrier **ret_carrier);
/* Resets all connections. No port may be open. NULL is allowed. */
void carrier_close(struct carrier *c);

/* Listens at all addresses of the family; `port` 0: the kernel chooses. Borrows `turns`, which
 * chooses endpoints, until carrier_unlisten. KVS_E_ADDRESS (in use), KVS_E_NOMEM. */
KVS_MUST_USE int carrier_listen(struct carrier *c,
                                bool is_six,
                                uint16_t port,
                                struct proxy_turns *turns,
                                struct carrier_port **ret_port);
uint16_t carrier_port_number(const struct carrier_port *p);
/* Frees the port. Established connections continue. NULL is allowed. */
void carrier_unlisten(struct carrier_port *p);

#endif
