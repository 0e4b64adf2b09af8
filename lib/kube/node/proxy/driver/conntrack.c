#include "kube/node/proxy/driver/conntrack.h"

#include <ifaddrs.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <netinet/in.h>
#include <string.h>

#include "base/alloc.h"
#include "kube/node/proxy/driver/ip_list.h"

enum { MESSAGE_BYTES = 1024, ANSWER_BYTES = 32 * 1024 };

/* One direction of a flow. */
struct tuple {
    struct kube_ip from;
    struct kube_ip to;
    uint16_t from_port;
    uint16_t to_port;
    uint8_t protocol;
};

/* A conntrack entry: its original and reply tuples. */
struct entry {
    const struct nlattr *original;
    struct tuple sent;
    struct tuple answered;
    uint32_t status; /* IPS_* */
};

/* A dump of the conntrack table. Stale entries are collected first, because the table should not
 * change during a dump. */
struct walk {
    bool (*is_stale)(const struct walk *w, const struct entry *e);
    const struct proxy_flows *flows;
    uint8_t protocol;
    struct ifaddrs *here;
    const struct kube_ip_range *ranges;
    size_t n_ranges;
    struct buf stale; /* their raw CTA_TUPLE_ORIG attributes, concatenated */
};

/* The size including padding. */
static size_t attribute_size(const struct nlattr *a)
{
    return ((size_t)a->nla_len + MNL_ALIGNTO - 1) & ~(size_t)(MNL_ALIGNTO - 1);
}

static int tuple_read_ip(const struct nlattr *a, void *ctx)
{
    const void *bytes = mnl_attr_get_payload(a);
    int family = mnl_attr_get_payload_len(a) == 4 ? AF_INET : AF_INET6;
    uint16_t type = mnl_attr_get_type(a);
    struct tuple *t = ctx;

    if (type == CTA_IP_V4_SRC || type == CTA_IP_V6_SRC) {
        t->from = ip_make(family, bytes);
    } else if (type == CTA_IP_V4_DST || type == CTA_IP_V6_DST) {
        t->to = ip_make(family, bytes);
    }
    return MNL_CB_OK;
}

static int tuple_read_protocol(const struct nlattr *a, void *ctx)
{
    struct tuple *t = ctx;

    if (mnl_attr_get_type(a) == CTA_PROTO_NUM) {
        t->protocol = mnl_attr_get_u8(a);
    } else if (mnl_attr_get_type(a) == CTA_PROTO_SRC_PORT) {
        t->from_port = ntohs(mnl_attr_get_u16(a));
    } else if (mnl_attr_get_type(a) == CTA_PROTO_DST_PORT) {
        t->to_port = ntohs(mnl_attr_get_u16(a));
    }
    return MNL_CB_OK;
}

static int tuple_read(const struct nlattr *a, void *ctx)
{
    if (mnl_attr_get_type(a) == CTA_TUPLE_IP) {
        return mnl_attr_parse_nested(a, tuple_read_ip, ctx);
    }
    return mnl_attr_get_type(a) == CTA_TUPLE_PROTO
               ? mnl_attr_parse_nested(a, tuple_read_protocol, ctx)
               : MNL_CB_OK;
}

static bool walk_is_here(const struct walk *w, const struct kube_ip *ip)
{
    for (const struct ifaddrs *i = w->here; i != NULL; i = i->ifa_next) {
        const struct sockaddr *a = i->ifa_addr;
        struct kube_ip own;

        if (a == NULL || (a->sa_family != AF_INET && a->sa_family != AF_INET6)) {
            continue;
        }
        own = ip_make(a->sa_family, a->sa_family == AF_INET
                                        ? (const void *)&((const struct sockaddr_in *)a)->sin_addr
                                        : &((const struct sockaddr_in6 *)a)->sin6_addr);
        if (memcmp(own.bytes, ip->bytes, KUBE_IP_BYTES) == 0) {
            return true;
        }
    }
    return false;
}

static int entry_read(const struct nlattr *a, void *ctx)
{
    struct entry *e = ctx;

    if (mnl_attr_get_type(a) == CTA_STATUS) {
        e->status = ntohl(mnl_attr_get_u32(a));
    } else if (mnl_attr_get_type(a) == CTA_TUPLE_ORIG) {
        e->original = a;
        return mnl_attr_parse_nested(a, tuple_read, &e->sent);
    }
    return mnl_attr_get_type(a) == CTA_TUPLE_REPLY
               ? mnl_attr_parse_nested(a, tuple_read, &e->answered)
               : MNL_CB_OK;
}

static int walk_entry(const struct nlmsghdr *message, void *ctx)
{
    struct walk *w = ctx;
    struct entry e = {0};

    if (mnl_attr_parse(message, sizeof(struct nfgenmsg), entry_read, &e) == MNL_CB_OK &&
        e.original != NULL && w->is_stale(w, &e)) {
        buf_append(&w->stale, e.original, attribute_size(e.original));
    }
    return MNL_CB_OK;
}

static struct nlmsghdr *message_make(char *room, uint16_t what, uint16_t flags, uint8_t family)
{
    struct nlmsghdr *message = mnl_nlmsg_put_header(room);
    struct nfgenmsg *head;

    message->nlmsg_type = (uint16_t)(NFNL_SUBSYS_CTNETLINK << 8 | what);
    message->nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags);
    head = mnl_nlmsg_put_extra_header(message, sizeof *head);
    *head = (struct nfgenmsg){.nfgen_family = family, .version = NFNETLINK_V0};
    return message;
}

static int socket_walk(struct mnl_socket *s, struct walk *w, char *answer)
{
    char room[MESSAGE_BYTES];
    struct nlmsghdr *message = message_make(room, IPCTNL_MSG_CT_GET, NLM_F_DUMP, AF_UNSPEC);
    int state = MNL_CB_OK;

    if (mnl_socket_sendto(s, message, message->nlmsg_len) < 0) {
        return KVS_E_UNAVAILABLE;
    }
    while (state == MNL_CB_OK) {
        ssize_t n = mnl_socket_recvfrom(s, answer, ANSWER_BYTES);

        state = n < 0 ? MNL_CB_ERROR : mnl_cb_run(answer, (size_t)n, 0, 0, walk_entry, w);
    }
    return state == MNL_CB_ERROR ? KVS_E_UNAVAILABLE : 0;
}

/* An entry that has expired meanwhile counts as deleted. */
static size_t socket_forget(struct mnl_socket *s, const struct buf *stale, char *answer)
{
    char room[MESSAGE_BYTES];
    size_t n = 0;

    for (size_t at = 0; at < stale->len;) {
        const struct nlattr *tuple = (const void *)(stale->data + at);
        struct tuple t = {0};
        struct nlmsghdr *message;

        (void)mnl_attr_parse_nested(tuple, tuple_read, &t);
        message =
            message_make(room, IPCTNL_MSG_CT_DELETE, NLM_F_ACK, t.to.is_four ? AF_INET : AF_INET6);
        memcpy(mnl_nlmsg_get_payload_tail(message), tuple, tuple->nla_len);
        message->nlmsg_len += (uint32_t)attribute_size(tuple);
        n += mnl_socket_sendto(s, message, message->nlmsg_len) > 0 &&
             mnl_socket_recvfrom(s, answer, ANSWER_BYTES) > 0;
        at += attribute_size(tuple);
    }
    return n;
}

static int walk_run(struct walk *w, size_t *ret_n)
{
    struct mnl_socket *s = mnl_socket_open(NETLINK_NETFILTER);
    char *answer = kvs_malloc(ANSWER_BYTES);
    int err = s == NULL || mnl_socket_bind(s, 0, MNL_SOCKET_AUTOPID) < 0 ? KVS_E_UNAVAILABLE : 0;

    if (err == 0) {
        err = socket_walk(s, w, answer);
    }
    *ret_n = err == 0 ? socket_forget(s, &w->stale, answer) : 0;
    buf_fini(&w->stale);
    kvs_free(answer);
    if (s != NULL) {
        (void)mnl_socket_close(s);
    }
    return err;
}

static bool misses_its_flow(const struct walk *w, const struct entry *e)
{
    return e->sent.protocol == w->protocol &&
           (w->protocol == IPPROTO_UDP || (e->status & IPS_SEEN_REPLY) == 0) &&
           proxy_flows_is_stale(
               w->flows, &e->sent.to, e->sent.to_port, walk_is_here(w, &e->sent.to),
               &(struct proxy_target){.ip = e->answered.from, .port = e->answered.from_port});
}

int conntrack_clean(const struct proxy_flows *flows, uint8_t protocol, size_t *ret_n)
{
    struct walk w = {.is_stale = misses_its_flow, .flows = flows, .protocol = protocol};
    int err;

    if (getifaddrs(&w.here) != 0) {
        w.here = NULL;
    }
    err = walk_run(&w, ret_n);
    if (w.here != NULL) {
        freeifaddrs(w.here);
    }
    return err;
}

static bool leads_into_ranges(const struct walk *w, const struct entry *e)
{
    for (size_t i = 0; i < w->n_ranges && (e->status & IPS_DST_NAT) != 0; i++) {
        if (kube_ip_range_has(&w->ranges[i], &e->answered.from)) {
            return true;
        }
    }
    return false;
}

int conntrack_clean_ranges(const struct kube_ip_range *ranges, size_t n_ranges)
{
    struct walk w = {.is_stale = leads_into_ranges, .ranges = ranges, .n_ranges = n_ranges};
    size_t n;

    return n_ranges == 0 ? 0 : walk_run(&w, &n);
}
