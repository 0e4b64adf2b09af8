/* Where to listen or connect: etcd's URLs. */
#ifndef LOOP_ADDR_H
#define LOOP_ADDR_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"

enum { NET_HOST_MAX = 256, NET_TEXT_MAX = NET_HOST_MAX + 24 };

struct net_addr {
    char host[NET_HOST_MAX]; /* name, IPv4, or IPv6 without brackets; "" means every address.
                              * Also a socket's path, which begins with "/" or "./" */
    uint16_t port;           /* 0: the kernel chooses (listening) */
    bool tls;                /* https */
    bool clear_too;          /* listening: with `tls`, who does not begin with it is served, too */
    bool shared;             /* listening: other sockets that allow it may have the same port */
    bool global_only;        /* connecting: only to addresses that net_ip_is_global accepts */
};

/* "http://host:port", "https://[::1]:2379", or "host:port" (no TLS). A path is refused except "/";
 * a port is required. "unix://name:1" and "unixs://..." are a socket with this name in the current
 * folder, or the one of an absolute path. KVS_E_ADDRESS. Any thread. */
KVS_MUST_USE int net_addr_parse(const char *url, struct net_addr *ret_addr);

/* "unix:///run/x.sock" or "/run/x.sock", where a client may connect to. KVS_E_ADDRESS: it is no
 * absolute path, or longer than a socket's can be. Any thread. */
KVS_MUST_USE int net_addr_unix(const char *url, struct net_addr *ret_addr);

static inline bool net_addr_is_unix(const struct net_addr *addr)
{
    return addr->host[0] == '/' || (addr->host[0] == '.' && addr->host[1] == '/');
}

/* False for loopback, link-local, multicast, broadcast and unspecified addresses. `bytes` are 16
 * if `is_six`, and otherwise 4. Any thread. */
bool net_ip_is_global(const void *bytes, bool is_six);

/* "https://host:port" into `text` (NET_TEXT_MAX bytes). Returns `text`. Any thread. */
const char *net_addr_url(const struct net_addr *addr, char *text);

/* "host:port", IPv6 in brackets. Returns `text`. Any thread. */
const char *net_addr_text(const struct net_addr *addr, char *text);

#endif
