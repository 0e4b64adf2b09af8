/* Sorted lists of addresses (struct kube_ip) in a buffer, such as this machine's. Any thread. */
#ifndef KUBE_PROXY_IP_LIST_H
#define KUBE_PROXY_IP_LIST_H

#include <string.h>
#include <sys/socket.h>

#include "base/buf.h"
#include "kube/object/text/ip.h"

/* `bytes` are 4 for AF_INET and 16 otherwise. */
static inline struct kube_ip ip_make(int family, const void *bytes)
{
    struct kube_ip ip = {.is_four = family == AF_INET};

    if (ip.is_four) {
        ip.bytes[10] = ip.bytes[11] = 0xff;
        memcpy(ip.bytes + 12, bytes, 4);
    } else {
        memcpy(ip.bytes, bytes, KUBE_IP_BYTES);
    }
    return ip;
}

void ip_list_sort(struct buf *ips);
bool ip_list_has(const struct buf *ips, const struct kube_ip *ip);

/* Replaces the list by the addresses of this machine that others can reach, except those of the
 * interface `without`. 0 or an errno. */
KVS_MUST_USE int ip_list_of_node(const char *without, bool is_six, struct buf *to);

#endif
