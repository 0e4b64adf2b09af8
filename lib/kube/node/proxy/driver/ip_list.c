#include "kube/node/proxy/driver/ip_list.h"

#include <errno.h>
#include <ifaddrs.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

static int ip_compare(const void *a, const void *b)
{
    return memcmp(((const struct kube_ip *)a)->bytes, ((const struct kube_ip *)b)->bytes,
                  KUBE_IP_BYTES);
}

bool ip_list_has(const struct buf *ips, const struct kube_ip *ip)
{
    return ips->len > 0 &&
           bsearch(ip, ips->data, ips->len / sizeof *ip, sizeof *ip, ip_compare) != NULL;
}

void ip_list_sort(struct buf *ips)
{
    if (ips->len > 0) {
        qsort(ips->data, ips->len / sizeof(struct kube_ip), sizeof(struct kube_ip), ip_compare);
    }
}

/* False for loopback and link-local addresses. */
static bool address_read(const struct sockaddr *a, struct kube_ip *ret_ip)
{
    const struct sockaddr_in *four = (const void *)a;
    const struct sockaddr_in6 *six = (const void *)a;

    *ret_ip = (struct kube_ip){.is_four = a != NULL && a->sa_family == AF_INET};
    if (ret_ip->is_four) {
        ret_ip->bytes[10] = ret_ip->bytes[11] = 0xff;
        memcpy(ret_ip->bytes + 12, &four->sin_addr, 4);
        return ret_ip->bytes[12] != 127;
    }
    if (a == NULL || a->sa_family != AF_INET6) {
        return false;
    }
    memcpy(ret_ip->bytes, &six->sin6_addr, KUBE_IP_BYTES);
    return !IN6_IS_ADDR_LOOPBACK(&six->sin6_addr) && !IN6_IS_ADDR_LINKLOCAL(&six->sin6_addr);
}

int ip_list_of_node(const char *without, bool is_six, struct buf *to)
{
    struct ifaddrs *all = NULL;
    struct kube_ip ip;

    buf_clear(to);
    if (getifaddrs(&all) != 0) {
        return errno;
    }
    for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next) {
        if (strcmp(i->ifa_name, without) != 0 && address_read(i->ifa_addr, &ip) &&
            ip.is_four != is_six) {
            buf_append(to, &ip, sizeof ip);
        }
    }
    freeifaddrs(all);
    ip_list_sort(to);
    return 0;
}
