/* Questions to the kernel by netlink, one after the other. Blocking; any thread, one at a time. */
#ifndef KUBE_PROXY_NETLINK_H
#define KUBE_PROXY_NETLINK_H

#include <libmnl/libmnl.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"

enum { NETLINK_MESSAGE_BYTES = 1024 };

struct netlink {
    struct mnl_socket *socket;
    char *answer;
    unsigned sequence;
};

/* `bus`: NETLINK_ROUTE and its like. 0 or an errno; to be closed in any case. */
KVS_MUST_USE int netlink_open(struct netlink *n, int bus);
void netlink_close(struct netlink *n);

/* Begins a message in `room` (NETLINK_MESSAGE_BYTES) with the bus' own head. */
struct nlmsghdr *netlink_message(struct netlink *n,
                                 char *room,
                                 uint16_t type,
                                 unsigned flags,
                                 const void *head,
                                 size_t head_len);

/* Sends it and reads to the end of the answer: `flags` had NLM_F_ACK or NLM_F_DUMP. `cb` (may be
 * NULL) gets each message. 0 or an errno. */
int netlink_ask(struct netlink *n, struct nlmsghdr *message, mnl_cb_t cb, void *ctx);

#endif
