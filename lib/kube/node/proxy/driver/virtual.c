#include "kube/node/proxy/driver/virtual.h"

#include <errno.h>
#include <linux/genetlink.h>
#include <linux/ip_vs.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

enum {
    /* The fwmark of a temporary server that tests a scheduler. */
    PROBE_MARK = 0x7ffffffe
};

static const uint16_t virtual_protocols[PROXY_PROTOCOL_COUNT] = {
    [PROXY_TCP] = IPPROTO_TCP, [PROXY_UDP] = IPPROTO_UDP, [PROXY_SCTP] = IPPROTO_SCTP};

/* --- messages --------------------------------------------------------------------------------- */

int virtual_open(struct virtual_link *v)
{
    return netlink_open_generic(&v->netlink, IPVS_GENL_NAME, &v->family);
}

void virtual_close(struct virtual_link *v)
{
    netlink_close(&v->netlink);
}

static struct nlmsghdr *
virtual_message(struct virtual_link *v, char *room, uint8_t command, unsigned flags)
{
    const struct genlmsghdr head = {.cmd = command, .version = IPVS_GENL_VERSION};

    return netlink_message(&v->netlink, room, v->family, flags, &head, sizeof head);
}

/* Address attributes always have the size of IPv6. */
static void put_ip(struct nlmsghdr *message, uint16_t type, const struct kube_ip *ip)
{
    unsigned char bytes[KUBE_IP_BYTES] = {0};

    memcpy(bytes, ip->bytes + (ip->is_four ? 12 : 0), ip->is_four ? 4 : KUBE_IP_BYTES);
    mnl_attr_put(message, type, sizeof bytes, bytes);
}

/* Writes the attributes that identify a server. */
static struct nlattr *put_server(struct nlmsghdr *message, const struct virtual_server *s)
{
    struct nlattr *server = mnl_attr_nest_start(message, IPVS_CMD_ATTR_SERVICE);

    mnl_attr_put_u16(message, IPVS_SVC_ATTR_AF, s->ip.is_four ? AF_INET : AF_INET6);
    mnl_attr_put_u16(message, IPVS_SVC_ATTR_PROTOCOL, virtual_protocols[s->protocol]);
    put_ip(message, IPVS_SVC_ATTR_ADDR, &s->ip);
    mnl_attr_put_u16(message, IPVS_SVC_ATTR_PORT, htons(s->port));
    return server;
}

static void put_choice(struct nlmsghdr *message, const struct virtual_server *s)
{
    struct ip_vs_flags flags = {.flags = s->affinity_s > 0 ? IP_VS_SVC_F_PERSISTENT : 0,
                                .mask = UINT32_MAX};

    mnl_attr_put_strz(message, IPVS_SVC_ATTR_SCHED_NAME, s->scheduler);
    mnl_attr_put(message, IPVS_SVC_ATTR_FLAGS, sizeof flags, &flags);
    mnl_attr_put_u32(message, IPVS_SVC_ATTR_TIMEOUT, s->affinity_s);
    mnl_attr_put_u32(message, IPVS_SVC_ATTR_NETMASK, s->ip.is_four ? UINT32_MAX : 128);
}

/* --- listing ---------------------------------------------------------------------------------- */

static void read_ip(const struct nlattr *a, bool is_four, struct kube_ip *ip)
{
    size_t len = is_four ? 4 : KUBE_IP_BYTES;

    *ip = (struct kube_ip){.is_four = is_four};
    if (is_four) {
        ip->bytes[10] = ip->bytes[11] = 0xff;
    }
    if (mnl_attr_get_payload_len(a) >= len) {
        memcpy(ip->bytes + (is_four ? 12 : 0), mnl_attr_get_payload(a), len);
    }
}

/* The kernel sends the family before the address. */
struct found_server {
    struct virtual_server server;
    bool is_marked; /* a fwmark server: not ours */
    bool is_known;  /* its protocol is known */
};

static int server_attribute(const struct nlattr *a, void *ctx)
{
    struct found_server *f = ctx;
    struct virtual_server *s = &f->server;

    switch (mnl_attr_get_type(a)) {
    case IPVS_SVC_ATTR_AF:
        s->ip.is_four = mnl_attr_get_u16(a) == AF_INET;
        break;
    case IPVS_SVC_ATTR_PROTOCOL:
        for (unsigned i = 0; i < PROXY_PROTOCOL_COUNT; i++) {
            if (virtual_protocols[i] == mnl_attr_get_u16(a)) {
                s->protocol = i;
                f->is_known = true;
            }
        }
        break;
    case IPVS_SVC_ATTR_ADDR:
        read_ip(a, s->ip.is_four, &s->ip);
        break;
    case IPVS_SVC_ATTR_PORT:
        s->port = ntohs(mnl_attr_get_u16(a));
        break;
    case IPVS_SVC_ATTR_FWMARK:
        f->is_marked = mnl_attr_get_u32(a) != 0;
        break;
    default:
        break;
    }
    return MNL_CB_OK;
}

static int target_attribute(const struct nlattr *a, void *ctx)
{
    struct virtual_target *t = ctx;

    switch (mnl_attr_get_type(a)) {
    case IPVS_DEST_ATTR_ADDR:
        read_ip(a, t->target.ip.is_four, &t->target.ip);
        break;
    case IPVS_DEST_ATTR_PORT:
        t->target.port = ntohs(mnl_attr_get_u16(a));
        break;
    case IPVS_DEST_ATTR_WEIGHT:
        t->weight = mnl_attr_get_u32(a);
        break;
    case IPVS_DEST_ATTR_ACTIVE_CONNS:
    case IPVS_DEST_ATTR_INACT_CONNS:
        t->n_connections += mnl_attr_get_u32(a);
        break;
    default:
        break;
    }
    return MNL_CB_OK;
}

struct listing {
    struct buf *to;
    bool is_four;
};

static int listed_server(const struct nlattr *a, void *ctx)
{
    const struct listing *l = ctx;
    struct found_server f = {0};

    if (mnl_attr_get_type(a) == IPVS_CMD_ATTR_SERVICE &&
        mnl_attr_parse_nested(a, server_attribute, &f) == MNL_CB_OK && !f.is_marked && f.is_known &&
        f.server.ip.is_four == l->is_four) {
        buf_append(l->to, &f.server, sizeof f.server);
    }
    return MNL_CB_OK;
}

static int listed_target(const struct nlattr *a, void *ctx)
{
    const struct listing *l = ctx;
    struct virtual_target t = {.target.ip.is_four = l->is_four};

    if (mnl_attr_get_type(a) == IPVS_CMD_ATTR_DEST &&
        mnl_attr_parse_nested(a, target_attribute, &t) == MNL_CB_OK) {
        buf_append(l->to, &t, sizeof t);
    }
    return MNL_CB_OK;
}

static int server_message(const struct nlmsghdr *message, void *ctx)
{
    return mnl_attr_parse(message, sizeof(struct genlmsghdr), listed_server, ctx);
}

static int target_message(const struct nlmsghdr *message, void *ctx)
{
    return mnl_attr_parse(message, sizeof(struct genlmsghdr), listed_target, ctx);
}

int virtual_list(struct virtual_link *v, bool is_six, struct buf *to)
{
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message = virtual_message(v, room, IPVS_CMD_GET_SERVICE, NLM_F_DUMP);
    return netlink_ask(&v->netlink, message, server_message, &(struct listing){to, !is_six});
}

int virtual_list_targets(struct virtual_link *v, const struct virtual_server *s, struct buf *to)
{
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message = virtual_message(v, room, IPVS_CMD_GET_DEST, NLM_F_DUMP);

    mnl_attr_nest_end(message, put_server(message, s));
    return netlink_ask(&v->netlink, message, target_message, &(struct listing){to, s->ip.is_four});
}

/* --- changes ---------------------------------------------------------------------------------- */

static int server_change(struct virtual_link *v, const struct virtual_server *s, uint8_t command)
{
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message = virtual_message(v, room, command, NLM_F_ACK);
    struct nlattr *server = put_server(message, s);

    if (command != IPVS_CMD_DEL_SERVICE) {
        put_choice(message, s);
    }
    mnl_attr_nest_end(message, server);
    return netlink_ask(&v->netlink, message, NULL, NULL);
}

int virtual_put(struct virtual_link *v, const struct virtual_server *s)
{
    int err = server_change(v, s, IPVS_CMD_NEW_SERVICE);

    return err == EEXIST ? server_change(v, s, IPVS_CMD_SET_SERVICE) : err;
}

int virtual_remove(struct virtual_link *v, const struct virtual_server *s)
{
    int err = server_change(v, s, IPVS_CMD_DEL_SERVICE);

    return err == ESRCH ? 0 : err;
}

static int target_change(struct virtual_link *v,
                         const struct virtual_server *s,
                         const struct proxy_target *t,
                         uint8_t command,
                         uint32_t weight)
{
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message = virtual_message(v, room, command, NLM_F_ACK);
    struct nlattr *target;

    mnl_attr_nest_end(message, put_server(message, s));
    target = mnl_attr_nest_start(message, IPVS_CMD_ATTR_DEST);
    mnl_attr_put_u16(message, IPVS_DEST_ATTR_ADDR_FAMILY, t->ip.is_four ? AF_INET : AF_INET6);
    put_ip(message, IPVS_DEST_ATTR_ADDR, &t->ip);
    mnl_attr_put_u16(message, IPVS_DEST_ATTR_PORT, htons(t->port));
    if (command != IPVS_CMD_DEL_DEST) {
        mnl_attr_put_u32(message, IPVS_DEST_ATTR_FWD_METHOD, IP_VS_CONN_F_MASQ);
        mnl_attr_put_u32(message, IPVS_DEST_ATTR_WEIGHT, weight);
        mnl_attr_put_u32(message, IPVS_DEST_ATTR_U_THRESH, 0);
        mnl_attr_put_u32(message, IPVS_DEST_ATTR_L_THRESH, 0);
    }
    mnl_attr_nest_end(message, target);
    return netlink_ask(&v->netlink, message, NULL, NULL);
}

int virtual_add_target(struct virtual_link *v,
                       const struct virtual_server *s,
                       const struct proxy_target *target)
{
    return target_change(v, s, target, IPVS_CMD_NEW_DEST, 1);
}

int virtual_set_weight(struct virtual_link *v,
                       const struct virtual_server *s,
                       const struct proxy_target *target,
                       uint32_t weight)
{
    return target_change(v, s, target, IPVS_CMD_SET_DEST, weight);
}

int virtual_remove_target(struct virtual_link *v,
                          const struct virtual_server *s,
                          const struct proxy_target *target)
{
    int err = target_change(v, s, target, IPVS_CMD_DEL_DEST, 0);

    return err == ENOENT ? 0 : err;
}

int virtual_set_timeouts(struct virtual_link *v, uint32_t tcp_s, uint32_t tcp_fin_s, uint32_t udp_s)
{
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message = virtual_message(v, room, IPVS_CMD_SET_CONFIG, NLM_F_ACK);

    mnl_attr_put_u32(message, IPVS_CMD_ATTR_TIMEOUT_TCP, tcp_s);
    mnl_attr_put_u32(message, IPVS_CMD_ATTR_TIMEOUT_TCP_FIN, tcp_fin_s);
    mnl_attr_put_u32(message, IPVS_CMD_ATTR_TIMEOUT_UDP, udp_s);
    return netlink_ask(&v->netlink, message, NULL, NULL);
}

/* --- schedulers ------------------------------------------------------------------------------- */

static int probe_change(struct virtual_link *v, const char *scheduler, uint8_t command)
{
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message = virtual_message(v, room, command, NLM_F_ACK);
    struct nlattr *server = mnl_attr_nest_start(message, IPVS_CMD_ATTR_SERVICE);
    struct virtual_server s = {.ip.is_four = true};

    (void)snprintf(s.scheduler, sizeof s.scheduler, "%s", scheduler);
    mnl_attr_put_u16(message, IPVS_SVC_ATTR_AF, AF_INET);
    mnl_attr_put_u32(message, IPVS_SVC_ATTR_FWMARK, PROBE_MARK);
    put_choice(message, &s);
    mnl_attr_nest_end(message, server);
    return netlink_ask(&v->netlink, message, NULL, NULL);
}

bool virtual_has_scheduler(struct virtual_link *v, const char *name)
{
    int err = probe_change(v, name, IPVS_CMD_NEW_SERVICE);

    if (err == 0) {
        (void)probe_change(v, name, IPVS_CMD_DEL_SERVICE);
    }
    return err == 0 || err == EEXIST;
}
