#include "kube/node/proxy/driver/netlink.h"

#include <errno.h>
#include <string.h>

#include "base/alloc.h"

enum { ANSWER_BYTES = 32 * 1024 };

int netlink_open(struct netlink *n, int bus)
{
    *n = (struct netlink){.socket = mnl_socket_open(bus), .answer = kvs_malloc(ANSWER_BYTES)};
    return n->answer == NULL                                       ? ENOMEM
           : n->socket == NULL                                     ? errno
           : mnl_socket_bind(n->socket, 0, MNL_SOCKET_AUTOPID) < 0 ? errno
                                                                   : 0;
}

void netlink_close(struct netlink *n)
{
    kvs_free(n->answer);
    if (n->socket != NULL) {
        (void)mnl_socket_close(n->socket);
    }
    *n = (struct netlink){0};
}

struct nlmsghdr *netlink_message(
    struct netlink *n, char *room, uint16_t type, unsigned flags, const void *head, size_t head_len)
{
    struct nlmsghdr *message = mnl_nlmsg_put_header(room);

    message->nlmsg_type = type;
    message->nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags);
    message->nlmsg_seq = ++n->sequence;
    memcpy(mnl_nlmsg_put_extra_header(message, head_len), head, head_len);
    return message;
}

/* True for leftovers of an earlier response that was not read to its end. */
static bool answer_is_late(const struct netlink *n, ssize_t len)
{
    const struct nlmsghdr *first = (const void *)n->answer;

    return len >= (ssize_t)sizeof *first && first->nlmsg_seq != n->sequence;
}

int netlink_ask(struct netlink *n, struct nlmsghdr *message, mnl_cb_t cb, void *ctx)
{
    int state = mnl_socket_sendto(n->socket, message, message->nlmsg_len) < 0 ? -1 : MNL_CB_OK;

    while (state == MNL_CB_OK) {
        ssize_t len = mnl_socket_recvfrom(n->socket, n->answer, ANSWER_BYTES);

        if (!answer_is_late(n, len)) {
            state = len < 0 ? MNL_CB_ERROR
                            : mnl_cb_run(n->answer, (size_t)len, n->sequence,
                                         mnl_socket_get_portid(n->socket), cb, ctx);
        }
    }
    return state == MNL_CB_ERROR ? errno : 0;
}
