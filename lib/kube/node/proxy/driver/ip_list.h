/* Sorted lists of addresses (struct kube_ip) in a buffer, such as this machine's. Any thread. */
#ifndef KUBE_PROXY_IP_LIST_H
#define KUBE_PROXY_IP_LIST_H

#include "base/buf.h"
#include "kube/object/text/ip.h"

void ip_list_sort(struct buf *ips);
bool ip_list_has(const struct buf *ips, const struct kube_ip *ip);

/* Replaces the list by the addresses of this machine that others can reach, except those of the
 * interface `without`. 0 or an errno. */
KVS_MUST_USE int ip_list_of_node(const char *without, bool is_six, struct buf *to);

#endif
