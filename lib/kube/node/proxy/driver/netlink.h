/* Sequential netlink requests. Blocking; any thread, one at a time. */
#ifndef KUBE_PROXY_NETLINK_H
#define KUBE_PROXY_NETLINK_H

#include <libmnl/libmnl.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "kube/object/text/ip.h"

enum { NETLINK_MESSAGE_BYTES = 1024 };

struct netlink {
    struct mnl_socket *socket;
    char *answer;
    unsigned sequence;
};

/* `bus`: such as NETLINK_ROUTE. 0 or an errno. Must be closed even after a failure. */
KVS_MUST_USE int netlink_open(struct netlink *n, int bus);
/* The same for the generic family `name`. EOPNOTSUPP: the kernel does not have it. */
KVS_MUST_USE int netlink_open_generic(struct netlink *n, const char *name, uint16_t *ret_family);
void netlink_close(struct netlink *n);

/* Begins a message in `room` (NETLINK_MESSAGE_BYTES) with the protocol's header `head`. */
struct nlmsghdr *netlink_message(struct netlink *n,
                                 char *room,
                                 uint16_t type,
                                 unsigned flags,
                                 const void *head,
                                 size_t head_len);

/* Sends the message and reads the whole response. Its flags must include NLM_F_ACK or NLM_F_DUMP.
 * `cb` (may be NULL) gets each message. 0 or an errno. */
int netlink_ask(struct netlink *n, struct nlmsghdr *message, mnl_cb_t cb, void *ctx);

/* An address as an attribute of 4 or 16 bytes. Another length leaves `ip` as it is. */
void netlink_put_ip(struct nlmsghdr *message, uint16_t type, const struct kube_ip *ip);
void netlink_get_ip(const struct nlattr *a, struct kube_ip *ip);

#endif
