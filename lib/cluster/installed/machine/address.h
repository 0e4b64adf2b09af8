/* The IPv4 and IPv6 addresses of this machine. Results are scratch memory. */
#ifndef KEELSON_HOST_ADDRESS_H
#define KEELSON_HOST_ADDRESS_H

#include <netinet/in.h>
#include <sys/socket.h>

#include "cluster/installed/state/state.h"
#include "cluster/script/address_text.h"

/* For socket(s.any.sa_family, ...) and connect(fd, &s.any, sizeof s). */
union address_socket {
    struct sockaddr_in6 six;
    struct sockaddr_in four;
    struct sockaddr any;
};

struct address_route {
    const struct address_route *next;
    const char *to; /* a range */
    const char *interface;
    bool is_on_link;
};

/* The family is AF_UNSPEC if `address` is invalid. */
union address_socket address_to_socket(const char *address, unsigned port);
/* The address, without the port. */
const char *address_of_socket(const struct sockaddr *socket);

/* The interface that has `address`; NULL if none has. */
const char *address_interface(const char *address);
/* The subnet of this machine's `address`, such as "192.168.1.0/24"; NULL if it lacks the address.
 */
const char *address_subnet(const char *address);
/* Whether `other` is in the subnet of this machine's `address`, and not its first or last. */
bool address_is_neighbor(const char *address, const char *other);
/* The addresses of one family on `interface` (NULL: on any) that a node can have, as a JSON list:
 * none that is loopback, link-local, temporary or deprecated. */
yyjson_mut_val *address_candidates(const char *interface, bool is_six);
/* This machine's routes of one family, in no order. */
const struct address_route *address_routes(bool is_six);
/* This machine's address on the default route of that family; NULL if there is none. */
const char *address_default(bool is_six);
/* This machine's address on the route to `peer`, or else on the default route of that family. With
 * `peer` NULL, IPv4 is preferred. NULL if there is none. Sends nothing. */
const char *address_towards(const char *peer);

#endif
