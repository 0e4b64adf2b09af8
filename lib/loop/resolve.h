/* All addresses of a name, and this machine's address as others see it. */
#ifndef LOOP_RESOLVE_H
#define LOOP_RESOLVE_H

#include <stddef.h>

#include "loop/addr.h"

/* Writes a copy of `name` with each IP address of its host, at most `max`, and returns their
 * number; 0 if there is none. A machine with both families appears once: if there are addresses of
 * the family of `like` (IPv4 unless that is an IPv6 address), the others are left out. Blocks; any
 * thread. */
size_t net_resolve(const struct net_addr *name,
                   const char *like,
                   struct net_addr *ret_addresses,
                   size_t max);

/* The source address of the route to `to`, or of the default route if `to` has no address, or else
 * the machine's only address. Sends nothing. Blocks; any thread. KVS_E_ADDRESS: there is none. */
KVS_MUST_USE int net_source_address(const struct net_addr *to, char ret_host[NET_HOST_MAX]);

#endif
