#include "kube/node/proxy/driver/netlink.h"

#include <errno.h>
#include <linux/genetlink.h>
#include <string.h>

#include "base/alloc.h"

enum { ANSWER_BYTES = 32 * 1024 };

int netlink_open(struct netlink *n, int bus)
{
    *n = (struct netlink){.socket = mnl_socket_open(bus), .answer = kvs_malloc(ANSWER_BYTES)};
    return n->socket == NULL                                       ? errno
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

static int family_read(const struct nlattr *a, void *ctx)
{
    if (mnl_attr_get_type(a) == CTRL_ATTR_FAMILY_ID) {
        *(uint16_t *)ctx = mnl_attr_get_u16(a);
    }
    return MNL_CB_OK;
}

static int family_message(const struct nlmsghdr *message, void *ctx)
{
    return mnl_attr_parse(message, sizeof(struct genlmsghdr), family_read, ctx);
}

int netlink_open_generic(struct netlink *n, const char *name, uint16_t *ret_family)
{
    const struct genlmsghdr head = {.cmd = CTRL_CMD_GETFAMILY, .version = 1};
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message;
    int err = netlink_open(n, NETLINK_GENERIC);

    *ret_family = 0;
    if (err != 0) {
        return err;
    }
    message = netlink_message(n, room, GENL_ID_CTRL, NLM_F_ACK, &head, sizeof head);
    mnl_attr_put_strz(message, CTRL_ATTR_FAMILY_NAME, name);
    err = netlink_ask(n, message, family_message, ret_family);
    return err != 0 || *ret_family == 0 ? EOPNOTSUPP : 0;
}

void netlink_put_ip(struct nlmsghdr *message, uint16_t type, const struct kube_ip *ip)
{
    size_t len = ip->is_four ? 4 : KUBE_IP_BYTES;

    mnl_attr_put(message, type, len, ip->bytes + KUBE_IP_BYTES - len);
}

void netlink_get_ip(const struct nlattr *a, struct kube_ip *ip)
{
    size_t len = mnl_attr_get_payload_len(a);

    if (len == 4 || len == KUBE_IP_BYTES) {
        *ip = (struct kube_ip){.bytes = {[10] = 0xff, [11] = 0xff}, .is_four = len == 4};
        memcpy(ip->bytes + KUBE_IP_BYTES - len, mnl_attr_get_payload(a), len);
    }
}
