/* Sends the messages of IPv6 neighbor discovery (RFC 4861) on Ethernet. Needs CAP_NET_RAW. */
#ifndef BASE_NDP_H
#define BASE_NDP_H

#include <netinet/in.h>
#include <stdbool.h>

/* A non-blocking socket for the functions below, or -1 and errno. With `hears_advertisements`,
 * struct nd_neighbor_advert can be read from it. */
int ndp_open(bool hears_advertisements);

/* The multicast group to which solicitations for `target` go. */
struct in6_addr ndp_group(const struct in6_addr *target);

/* Asks who has `target`. 0 or an errno value. */
int ndp_solicit(int fd, unsigned interface, const struct in6_addr *target);
/* Says that `target` is at this interface: to `asker`, or with NULL to all. 0 or an errno value. */
int ndp_advertise(int fd,
                  unsigned interface,
                  const struct in6_addr *target,
                  const struct in6_addr *asker);

#endif
