/* Carries datagrams: each client of a port has an endpoint for as long as either of them talks, and
 * a socket towards it, so that answers find their way back. Loop thread. */
#ifndef KUBE_PROXY_DATAGRAMS_H
#define KUBE_PROXY_DATAGRAMS_H

#include "kube/node/proxy/turns.h"
#include "kvstore/err.h"
#include "loop/loop.h"

struct datagram_port;

/* Receives at all addresses of the family; `port` 0: the kernel chooses. Borrows `turns`, which say
 * whose turn it is, until datagrams_unlisten. A client who is silent for `idle_ms` is forgotten.
 * KVS_E_ADDRESS (in use), KVS_E_NOMEM. */
KVS_MUST_USE int datagrams_listen(struct loop *l,
                                  bool is_six,
                                  uint16_t port,
                                  uint32_t idle_ms,
                                  struct proxy_turns *turns,
                                  struct datagram_port **ret_port);
uint16_t datagram_port_number(const struct datagram_port *p);

/* The turns have changed: clients of endpoints that are gone get another one. */
void datagrams_turn(struct datagram_port *p);

/* Frees. NULL is allowed. */
void datagrams_unlisten(struct datagram_port *p);

#endif
