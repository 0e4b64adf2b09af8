#include "kube/node/proxy/driver/routes.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/buf.h"
#include "kube/node/proxy/driver/netlink.h"

/* Our routes in the kernel: an array of struct pod_route. */
struct there {
    struct buf routes;
    size_t n;
};

static void *ip_bytes(struct kube_ip *ip)
{
    return ip->bytes + (ip->is_four ? 12 : 0);
}

static struct kube_ip ip_none(bool is_four)
{
    struct kube_ip ip = {.is_four = is_four};

    ip.bytes[10] = ip.bytes[11] = is_four ? 0xff : 0;
    return ip;
}

static int there_attribute(const struct nlattr *a, void *ctx)
{
    struct pod_route *route = ctx;
    struct kube_ip *ip = mnl_attr_get_type(a) == RTA_DST       ? &route->to.ip
                         : mnl_attr_get_type(a) == RTA_GATEWAY ? &route->via
                                                               : NULL;
    size_t len = route->to.ip.is_four ? 4 : KUBE_IP_BYTES;

    if (ip != NULL && mnl_attr_get_payload_len(a) == len) {
        memcpy(ip_bytes(ip), mnl_attr_get_payload(a), len);
    }
    return MNL_CB_OK;
}

static int there_route(const struct nlmsghdr *message, void *ctx)
{
    const struct rtmsg *head = mnl_nlmsg_get_payload(message);
    bool is_four = head->rtm_family == AF_INET;
    struct pod_route route = {.to = {ip_none(is_four), head->rtm_dst_len}, .via = ip_none(is_four)};
    struct there *there = ctx;

    if (message->nlmsg_type == RTM_NEWROUTE && head->rtm_protocol == ROUTES_PROTOCOL &&
        head->rtm_table == RT_TABLE_MAIN &&
        mnl_attr_parse(message, sizeof *head, there_attribute, &route) == MNL_CB_OK) {
        buf_append(&there->routes, &route, sizeof route);
        there->n++;
    }
    return MNL_CB_OK;
}

static int routes_change(struct netlink *s, const struct pod_route *route, bool adds, bool replaces)
{
    struct pod_route r = *route;
    size_t len = r.to.ip.is_four ? 4 : KUBE_IP_BYTES;
    char room[NETLINK_MESSAGE_BYTES];
    const struct rtmsg head = {.rtm_family = r.to.ip.is_four ? AF_INET : AF_INET6,
                               .rtm_dst_len = (unsigned char)r.to.bits,
                               .rtm_table = RT_TABLE_MAIN,
                               .rtm_protocol = ROUTES_PROTOCOL,
                               .rtm_scope = RT_SCOPE_UNIVERSE,
                               .rtm_type = RTN_UNICAST};
    struct nlmsghdr *message =
        netlink_message(s, room, adds ? RTM_NEWROUTE : RTM_DELROUTE,
                        (unsigned)NLM_F_ACK | (!adds      ? 0U
                                               : replaces ? (unsigned)NLM_F_CREATE | NLM_F_REPLACE
                                                          : (unsigned)NLM_F_CREATE | NLM_F_EXCL),
                        &head, sizeof head);

    mnl_attr_put(message, RTA_DST, len, ip_bytes(&r.to.ip));
    mnl_attr_put(message, RTA_GATEWAY, len, ip_bytes(&r.via));
    return netlink_ask(s, message, NULL, NULL);
}

static int routes_list(struct netlink *s, unsigned char family, struct there *there)
{
    char room[NETLINK_MESSAGE_BYTES];
    const struct rtmsg head = {.rtm_family = family};
    struct nlmsghdr *message =
        netlink_message(s, room, RTM_GETROUTE, NLM_F_DUMP, &head, sizeof head);
    int err = netlink_ask(s, message, there_route, there);

    return there->routes.failed ? ENOMEM : err == EOPNOTSUPP ? 0 : err;
}

/* Records the first failure. */
static void refused(const struct pod_route *route, int why, struct kvs_error *error)
{
    char to[KUBE_IP_TEXT_MAX];
    char via[KUBE_IP_TEXT_MAX];

    if (why != 0 && error->code == 0) {
        (void)kube_ip_range_print(&route->to, to);
        (void)kube_ip_print(&route->via, via);
        error->code = KVS_E_UNAVAILABLE;
        (void)snprintf(error->msg, sizeof error->msg, "%s via %s: %s", to, via,
                       why == EEXIST ? "a conflicting route exists" : strerror(why));
    }
}

/* The route with the same destination; NULL if there is none. */
static const struct pod_route *
routes_find(const struct pod_route *routes, size_t n, const struct pod_route *route)
{
    return n == 0 ? NULL : bsearch(route, routes, n, sizeof *routes, pod_route_compare);
}

static void routes_settle(struct netlink *s,
                          struct there *there,
                          const struct pod_route *routes,
                          size_t n,
                          struct kvs_error *error)
{
    struct pod_route *old = (struct pod_route *)(void *)there->routes.data;

    for (size_t i = 0; i < there->n; i++) {
        if (routes_find(routes, n, &old[i]) == NULL) {
            int why = routes_change(s, &old[i], false, false);

            refused(&old[i], why == ESRCH ? 0 : why, error); /* gone meanwhile */
        }
    }
    if (there->n > 0) {
        qsort(old, there->n, sizeof *old, pod_route_compare);
    }
    for (size_t i = 0; i < n; i++) {
        const struct pod_route *is = routes_find(old, there->n, &routes[i]);

        if (is == NULL || memcmp(is->via.bytes, routes[i].via.bytes, KUBE_IP_BYTES) != 0) {
            refused(&routes[i], routes_change(s, &routes[i], true, is != NULL), error);
        }
    }
}

int routes_apply(const struct pod_route *routes, size_t n_routes, struct kvs_error *error)
{
    struct netlink s;
    struct there there = {0};
    int why = netlink_open(&s, NETLINK_ROUTE);

    *error = (struct kvs_error){0};
    buf_init(&there.routes);
    why = why != 0 ? why : routes_list(&s, AF_INET, &there);
    why = why != 0 ? why : routes_list(&s, AF_INET6, &there);
    if (why == 0) {
        routes_settle(&s, &there, routes, n_routes, error);
    } else {
        error->code = why == ENOMEM ? KVS_E_NOMEM : KVS_E_UNAVAILABLE;
        (void)snprintf(error->msg, sizeof error->msg, "netlink: %s", strerror(why));
    }
    buf_fini(&there.routes);
    netlink_close(&s);
    return error->code;
}
