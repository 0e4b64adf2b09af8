/* Proxies UDP. Each client of a port keeps its endpoint while either of them sends, and has its own
 * socket to it, so that replies reach the right client. Loop thread. */
#ifndef KUBE_PROXY_DATAGRAMS_H
#define KUBE_PROXY_DATAGRAMS_H

#include "kube/node/proxy/turns.h"
#include "kvstore/err.h"
#include "loop/loop.h"

struct datagram_port;

/* Receives at all addresses of the family; `port` 0: the kernel chooses. Borrows `turns`, which
 * chooses endpoints, until datagrams_unlisten. A client that is idle for `idle_ms` is forgotten.
 * KVS_E_ADDRESS (in use). */
KVS_MUST_USE int datagrams_listen(struct loop *l,
                                  bool is_six,
                                  uint16_t port,
                                  uint32_t idle_ms,
                                  struct proxy_turns *turns,
                                  struct datagram_port **ret_port);
uint16_t datagram_port_number(const struct datagram_port *p);

/* Call after `turns` has changed: clients of removed endpoints get another one. */
void datagrams_turn(struct datagram_port *p);

/* Frees. NULL is allowed. */
void datagrams_unlisten(struct datagram_port *p);

#endif
