/* The IPv4 addresses of this machine. Results are scratch memory. */
#ifndef KEELSON_HOST_ADDRESS_H
#define KEELSON_HOST_ADDRESS_H

#include "cluster/installed/state.h"

bool address_is_valid(const char *text);
/* The interface that has `address`; NULL if none has. */
const char *address_interface(const char *address);
/* Whether `other` is in the subnet of this machine's `address`, and not its first or last. */
bool address_is_neighbor(const char *address, const char *other);
/* The source address for packets to `peer`, or for the default route if `peer` is NULL or has no
 * route. NULL if there is none. Sends nothing. */
const char *address_towards(const char *peer);
/* The node's address as it should be now: the saved one while the machine has it, else its
 * successor. NULL if there is none. */
const char *address_current(const struct host *h);
/* Whether two IPv4 ranges such as "10.0.0.0/8" share addresses. */
bool address_ranges_overlap(const char *a, const char *b);

#endif
