#include "kube/node/proxy/driver/service_routes.h"

#include <linux/rtnetlink.h>
#include <string.h>

#include "base/error.h"
#include "kube/node/proxy/driver/netlink.h"

enum { METRIC = 4096 }; /* a route of the user's wins */

struct listing {
    struct kube_ip_range ours[PROXY_RANGES_MAX];
    size_t n;
    bool has_default[2];
};

static int route_attribute(const struct nlattr *a, void *ctx)
{
    if (mnl_attr_get_type(a) == RTA_DST) {
        netlink_get_ip(a, ctx);
    }
    return MNL_CB_OK;
}

static int route_listed(const struct nlmsghdr *message, void *ctx)
{
    const struct rtmsg *head = mnl_nlmsg_get_payload(message);
    struct listing *l = ctx;

    if (head->rtm_table != RT_TABLE_MAIN || head->rtm_type != RTN_UNICAST) {
        return MNL_CB_OK;
    }
    if (head->rtm_dst_len == 0) {
        l->has_default[head->rtm_family == AF_INET6] = true;
    } else if (head->rtm_protocol == SERVICE_ROUTES_PROTOCOL && l->n < ARRAY_LEN(l->ours)) {
        l->ours[l->n].bits = head->rtm_dst_len;
        return mnl_attr_parse(message, sizeof *head, route_attribute, &l->ours[l->n++].ip);
    }
    return MNL_CB_OK;
}

/* `device` 0 removes the route. */
static int route_set(struct netlink *s, const struct kube_ip_range *to, unsigned device)
{
    const struct rtmsg head = {.rtm_family = to->ip.is_four ? AF_INET : AF_INET6,
                               .rtm_dst_len = (unsigned char)to->bits,
                               .rtm_table = RT_TABLE_MAIN,
                               .rtm_protocol = SERVICE_ROUTES_PROTOCOL,
                               .rtm_type = RTN_UNICAST};
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message =
        netlink_message(s, room, device != 0 ? RTM_NEWROUTE : RTM_DELROUTE,
                        device != 0 ? NLM_F_ACK | NLM_F_CREATE : NLM_F_ACK, &head, sizeof head);

    netlink_put_ip(message, RTA_DST, &to->ip);
    mnl_attr_put_u32(message, RTA_PRIORITY, METRIC);
    mnl_attr_put_u32(message, RTA_OIF, device);
    return netlink_ask(s, message, NULL, NULL);
}

static bool is_among(const struct kube_ip_range *range, const struct kube_ip_range *all, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (all[i].bits == range->bits && kube_ip_range_has(&all[i], &range->ip)) {
            return true;
        }
    }
    return false;
}

int service_routes_apply(const struct kube_ip_range *ranges,
                         size_t n_ranges,
                         unsigned device,
                         struct kvs_error *error)
{
    const struct rtmsg head = {.rtm_family = AF_UNSPEC};
    char room[NETLINK_MESSAGE_BYTES];
    struct listing l = {0};
    struct netlink s;
    int why = netlink_open(&s, NETLINK_ROUTE);

    if (why == 0) {
        why =
            netlink_ask(&s, netlink_message(&s, room, RTM_GETROUTE, NLM_F_DUMP, &head, sizeof head),
                        route_listed, &l);
    }
    for (size_t i = 0; i < l.n && why == 0; i++) {
        if (l.has_default[!l.ours[i].ip.is_four] || !is_among(&l.ours[i], ranges, n_ranges)) {
            why = route_set(&s, &l.ours[i], 0);
        }
    }
    for (size_t i = 0; i < n_ranges && why == 0 && device != 0; i++) {
        if (!l.has_default[!ranges[i].ip.is_four] && !is_among(&ranges[i], l.ours, l.n)) {
            why = route_set(&s, &ranges[i], device);
        }
    }
    netlink_close(&s);
    return why == 0 ? 0 : error_set(error, KVS_E_UNAVAILABLE, "netlink: %s", strerror(why));
}
