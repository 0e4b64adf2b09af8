#include "loop/resolve.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "kvstore/err.h"

static struct addrinfo *resolve_lookup(const char *host)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_DGRAM, .ai_flags = AI_NUMERICSERV};
    struct addrinfo *found = NULL;

    return getaddrinfo(host, "9", &hints, &found) == 0 ? found : NULL;
}

static int resolve_family(const struct addrinfo *found, int wanted)
{
    for (const struct addrinfo *a = found; a != NULL; a = a->ai_next) {
        if (a->ai_family == wanted) {
            return wanted;
        }
    }
    return found->ai_family;
}

size_t net_resolve(const struct net_addr *name,
                   const char *like,
                   struct net_addr *ret_addresses,
                   size_t max)
{
    struct addrinfo *found = resolve_lookup(name->host);
    size_t n = 0;
    int family;

    if (found == NULL) {
        return 0;
    }
    family = resolve_family(found, strchr(like, ':') != NULL ? AF_INET6 : AF_INET);
    for (const struct addrinfo *a = found; a != NULL && n < max; a = a->ai_next) {
        ret_addresses[n] = *name;
        n += a->ai_family == family && getnameinfo(a->ai_addr, a->ai_addrlen, ret_addresses[n].host,
                                                   NET_HOST_MAX, NULL, 0, NI_NUMERICHOST) == 0;
    }
    freeaddrinfo(found);
    return n;
}

/* Connecting a UDP socket only looks the route up. */
static bool resolve_source(const char *host, char ret_host[NET_HOST_MAX])
{
    struct addrinfo *found = resolve_lookup(host);
    int fd = found != NULL ? socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;
    struct sockaddr_storage own;
    socklen_t len = sizeof own;
    bool has_route = fd >= 0 && connect(fd, found->ai_addr, found->ai_addrlen) == 0 &&
                     getsockname(fd, (struct sockaddr *)&own, &len) == 0 &&
                     getnameinfo((struct sockaddr *)&own, len, ret_host, NET_HOST_MAX, NULL, 0,
                                 NI_NUMERICHOST) == 0;

    if (fd >= 0) {
        (void)close(fd);
    }
    if (found != NULL) {
        freeaddrinfo(found);
    }
    return has_route;
}

static bool resolve_is_routable(const struct ifaddrs *a)
{
    struct sockaddr_in6 six;

    if (a->ifa_addr == NULL || (a->ifa_flags & (IFF_UP | IFF_LOOPBACK)) != IFF_UP) {
        return false;
    }
    if (a->ifa_addr->sa_family != AF_INET6) {
        return a->ifa_addr->sa_family == AF_INET;
    }
    memcpy(&six, a->ifa_addr, sizeof six);
    return !IN6_IS_ADDR_LINKLOCAL(&six.sin6_addr);
}

static bool resolve_only_address(char ret_host[NET_HOST_MAX])
{
    const struct sockaddr *only = NULL;
    struct ifaddrs *all;
    size_t n = 0;
    bool found;

    if (getifaddrs(&all) != 0) {
        return false;
    }
    for (const struct ifaddrs *a = all; a != NULL; a = a->ifa_next) {
        if (resolve_is_routable(a)) {
            only = a->ifa_addr;
            n++;
        }
    }
    found = n == 1 && getnameinfo(only,
                                  only->sa_family == AF_INET ? sizeof(struct sockaddr_in)
                                                             : sizeof(struct sockaddr_in6),
                                  ret_host, NET_HOST_MAX, NULL, 0, NI_NUMERICHOST) == 0;
    freeifaddrs(all);
    return found;
}

int net_source_address(const struct net_addr *to, char ret_host[NET_HOST_MAX])
{
    struct net_addr first;

    /* The last two are reserved for documentation, so only a default route leads there. */
    return (net_resolve(to, "", &first, 1) == 1 && resolve_source(first.host, ret_host)) ||
                   resolve_source("192.0.2.1", ret_host) ||
                   resolve_source("2001:db8::1", ret_host) || resolve_only_address(ret_host)
               ? 0
               : KVS_E_ADDRESS;
}
