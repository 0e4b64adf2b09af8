/* Carries TCP connections: who connects to a port gets a connection to one of its endpoints, and
 * what either side says goes to the other until both have ended, each by itself.
 *
 *     accept --> CONNECTING --the endpoint answers--> OPEN --both sides have ended--> closed
 *                  |    ^                               `--one side breaks: so does the other--^
 *                  `----' the next endpoint, after 0.25, 0.5, 1 and 2 s, or at once if refused
 *
 * Bytes pass through pipes in the kernel and are not copied; a connection that is silent has none.
 * Loop thread. */
#ifndef KUBE_PROXY_CARRIER_H
#define KUBE_PROXY_CARRIER_H

#include "kube/node/proxy/turns.h"
#include "kvstore/err.h"
#include "loop/loop.h"

struct carrier;
struct carrier_port;

/* KVS_E_NOMEM, KVS_E_UNAVAILABLE (no descriptor left). */
KVS_MUST_USE int carrier_open(struct loop *l, struct carrier **ret_carrier);
/* Breaks all connections; no port is open. NULL is allowed. */
void carrier_close(struct carrier *c);

/* Listens at all addresses of the family; `port` 0: the kernel chooses. Borrows `turns`, which say
 * whose turn it is, until carrier_unlisten. KVS_E_ADDRESS (in use), KVS_E_NOMEM. */
KVS_MUST_USE int carrier_listen(struct carrier *c,
                                bool is_six,
                                uint16_t port,
                                struct proxy_turns *turns,
                                struct carrier_port **ret_port);
uint16_t carrier_port_number(const struct carrier_port *p);
/* Connections that are open go on. Frees. NULL is allowed. */
void carrier_unlisten(struct carrier_port *p);

#endif
