/* Connections that are passed on, as they are, to one of several servers. TLS is between client and
 * server. A server that does not answer has its turn last for a while; a client is only sent away
 * if none does.
 *
 * Everything belongs to the loop's thread. */
#ifndef LOOP_TCP_PROXY_H
#define LOOP_TCP_PROXY_H

#include <stddef.h>
#include <stdint.h>

#include "base/log.h"
#include "loop/addr.h"
#include "loop/loop.h"

enum { TCP_PROXY_TARGETS_MAX = 64 };

struct tcp_proxy;

/* Listens and serves until tcp_proxy_stop. Copies the addresses; borrows loop and log.
 * KVS_E_ADDRESS, KVS_E_NOMEM. */
KVS_MUST_USE int tcp_proxy_new(struct loop *loop,
                               struct log *log,
                               const struct net_addr *listen,
                               const struct net_addr *targets,
                               size_t n_targets,
                               uint32_t retry_ms,
                               struct tcp_proxy **ret_proxy,
                               struct kvs_error *ret_error);

/* Makes `target` (copied) the only server, and closes all connections, later. */
void tcp_proxy_switch(struct tcp_proxy *p, const struct net_addr *target);

/* Closes all connections, later. */
void tcp_proxy_stop(struct tcp_proxy *p);

/* When the loop has nothing left to do. */
void tcp_proxy_free(struct tcp_proxy *p);

#endif
