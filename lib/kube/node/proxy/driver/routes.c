#include "kube/node/proxy/driver/routes.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/buf.h"
#include "base/error.h"
#include "kube/node/proxy/driver/netlink.h"
#include "kube/object/meta/behind_nat.h"

/* Our routes in the kernel: an array of struct pod_route. */
struct there {
    struct buf routes;
    size_t n;
};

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

    if (ip != NULL) {
        netlink_get_ip(a, ip);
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

/* 0 for a plain route, and if the device is missing. */
static unsigned route_device(const struct pod_route *r, unsigned tunnel)
{
    return r->is_relayed ? if_nametoindex(NAT_DEVICE) : r->peer != NULL ? tunnel : 0;
}

static bool route_is_possible(const struct pod_route *r, unsigned tunnel)
{
    return (r->peer == NULL && !r->is_relayed) || route_device(r, tunnel) != 0;
}

enum change { ROUTE_ADD, ROUTE_REPLACE, ROUTE_BLOCK, ROUTE_DELETE };

static int
routes_change(struct netlink *s, const struct pod_route *r, enum change change, unsigned tunnel)
{
    static const struct {
        unsigned flags;
        unsigned char type;
    } changes[] = {[ROUTE_ADD] = {NLM_F_CREATE | NLM_F_EXCL, RTN_UNICAST},
                   [ROUTE_REPLACE] = {NLM_F_CREATE | NLM_F_REPLACE, RTN_UNICAST},
                   [ROUTE_BLOCK] = {NLM_F_REPLACE, RTN_UNREACHABLE},
                   [ROUTE_DELETE] = {0, RTN_UNSPEC}};
    unsigned device = route_device(r, tunnel);
    char room[NETLINK_MESSAGE_BYTES];
    const struct rtmsg head = {.rtm_family = r->to.ip.is_four ? AF_INET : AF_INET6,
                               .rtm_dst_len = (unsigned char)r->to.bits,
                               .rtm_table = RT_TABLE_MAIN,
                               .rtm_protocol = ROUTES_PROTOCOL,
                               .rtm_scope = RT_SCOPE_UNIVERSE,
                               .rtm_type = changes[change].type,
                               .rtm_flags = device != 0 && r->via.is_four ? RTNH_F_ONLINK : 0};
    struct nlmsghdr *message =
        netlink_message(s, room, change == ROUTE_DELETE ? RTM_DELROUTE : RTM_NEWROUTE,
                        NLM_F_ACK | changes[change].flags, &head, sizeof head);

    netlink_put_ip(message, RTA_DST, &r->to.ip);
    if (head.rtm_type == RTN_UNICAST) {
        netlink_put_ip(message, RTA_GATEWAY, &r->via);
    }
    if (device != 0) {
        mnl_attr_put_u32(message, RTA_OIF, device);
    }
    return netlink_ask(s, message, NULL, NULL);
}

static int routes_list(struct netlink *s, unsigned char family, struct there *there)
{
    char room[NETLINK_MESSAGE_BYTES];
    const struct rtmsg head = {.rtm_family = family};
    struct nlmsghdr *message =
        netlink_message(s, room, RTM_GETROUTE, NLM_F_DUMP, &head, sizeof head);
    int err = netlink_ask(s, message, there_route, there);

    return err == EOPNOTSUPP ? 0 : err;
}

/* `s` must be closed even after a failure. */
static int routes_open(struct netlink *s, struct there *there)
{
    int why = netlink_open(s, NETLINK_ROUTE);

    why = why != 0 ? why : routes_list(s, AF_INET, there);
    return why != 0 ? why : routes_list(s, AF_INET6, there);
}

/* Records the first failure. */
static void refused(const struct pod_route *route, int why, struct kvs_error *error)
{
    char to[KUBE_IP_TEXT_MAX];
    char via[KUBE_IP_TEXT_MAX];

    if (why != 0 && error->code == 0) {
        (void)kube_ip_range_print(&route->to, to);
        (void)kube_ip_print(&route->via, via);
        error_set(error, KVS_E_UNAVAILABLE, "%s via %s: %s", to, via,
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
                          unsigned tunnel,
                          struct kvs_error *error)
{
    struct pod_route *old = (struct pod_route *)(void *)there->routes.data;

    for (size_t i = 0; i < there->n; i++) {
        const struct pod_route *wanted = routes_find(routes, n, &old[i]);

        if (wanted == NULL || !route_is_possible(wanted, tunnel)) {
            int why = routes_change(s, &old[i], ROUTE_DELETE, 0);

            refused(&old[i], why == ESRCH ? 0 : why, error); /* gone meanwhile */
        }
    }
    if (there->n > 0) {
        qsort(old, there->n, sizeof *old, pod_route_compare);
    }
    for (size_t i = 0; i < n; i++) {
        const struct pod_route *is = routes_find(old, there->n, &routes[i]);

        if (route_is_possible(&routes[i], tunnel) &&
            (is == NULL || memcmp(is->via.bytes, routes[i].via.bytes, KUBE_IP_BYTES) != 0)) {
            refused(&routes[i],
                    routes_change(s, &routes[i], is != NULL ? ROUTE_REPLACE : ROUTE_ADD, tunnel),
                    error);
        }
    }
}

int routes_apply(const struct pod_route *routes,
                 size_t n_routes,
                 unsigned tunnel,
                 struct kvs_error *error)
{
    struct netlink s;
    struct there there = {0};
    int why = routes_open(&s, &there);

    *error = (struct kvs_error){0};
    if (why == 0) {
        routes_settle(&s, &there, routes, n_routes, tunnel, error);
    } else {
        error_set(error, why == ENOMEM ? KVS_E_NOMEM : KVS_E_UNAVAILABLE, "netlink: %s",
                  strerror(why));
    }
    buf_fini(&there.routes);
    netlink_close(&s);
    return error->code;
}

int routes_destinations(struct buf *to)
{
    struct netlink s;
    struct there there = {0};
    int why = routes_open(&s, &there);
    const struct pod_route *all = (const void *)there.routes.data;

    for (size_t i = 0; i < there.n; i++) {
        buf_append(to, &all[i].to, sizeof all[i].to);
    }
    buf_fini(&there.routes);
    netlink_close(&s);
    return why;
}

void routes_block(void)
{
    struct netlink s;
    struct there there = {0};

    if (routes_open(&s, &there) == 0) {
        for (size_t i = 0; i < there.n; i++) {
            (void)routes_change(&s, (struct pod_route *)(void *)there.routes.data + i, ROUTE_BLOCK,
                                0);
        }
    }
    buf_fini(&there.routes);
    netlink_close(&s);
}
