#include "kube/node/proxy/driver/announcer.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <linux/filter.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netinet/ip6.h>
#include <netpacket/packet.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/ndp.h"
#include "loop/ready.h"

enum {
    FOUR_AT = 12, /* offset of IPv4 in an address's bytes */
    FOUR_BYTES = 4,
    TIMES = 3, /* a single broadcast may be lost */
    PAUSE_MS = 1000,
    PACKETS_MAX = 64, /* read in one go */
};

struct announced {
    struct kube_ip ip;
    unsigned n_left; /* announcements still to send */
};

struct proxy_announcer {
    struct loop *loop;
    struct log *log;
    struct loop_ready *ready;         /* the packet socket; NULL until the first announcement */
    struct loop_ready *solicitations; /* the same for IPv6 */
    int ndp;                          /* sends for IPv6, and holds its multicast groups; -1: none */
    struct loop_timer again;
    struct announced *items;
    size_t n;
};

static const struct announced *announced_find(const struct proxy_announcer *a, const void *bytes)
{
    size_t i = 0;

    while (i < a->n && memcmp(a->items[i].ip.bytes, bytes, KUBE_IP_BYTES) != 0) {
        i++;
    }
    return i < a->n ? &a->items[i] : NULL;
}

/* Sends the ARP reply "`four` is at this interface" to the MAC `to` and the IP `target`. */
static void say(const struct proxy_announcer *a,
                const struct sockaddr_ll *link,
                const unsigned char *four,
                const unsigned char *to,
                const unsigned char *target)
{
    struct sockaddr_ll address = {.sll_family = AF_PACKET,
                                  .sll_protocol = htons(ETH_P_ARP),
                                  .sll_ifindex = link->sll_ifindex,
                                  .sll_halen = ETH_ALEN};
    struct ether_arp arp = {.ea_hdr = {.ar_hrd = htons(ARPHRD_ETHER),
                                       .ar_pro = htons(ETH_P_IP),
                                       .ar_hln = ETH_ALEN,
                                       .ar_pln = FOUR_BYTES,
                                       .ar_op = htons(ARPOP_REPLY)}};

    memcpy(address.sll_addr, to, ETH_ALEN);
    memcpy(arp.arp_sha, link->sll_addr, ETH_ALEN);
    memcpy(arp.arp_spa, four, FOUR_BYTES);
    memcpy(arp.arp_tha, to, ETH_ALEN);
    memcpy(arp.arp_tpa, target, FOUR_BYTES);
    /* Errors are ignored: a host that misses it sends a request. */
    (void)sendto(loop_ready_fd(a->ready), &arp, sizeof arp, MSG_DONTWAIT,
                 (const struct sockaddr *)&address, sizeof address);
}

/* Cards and switches pass solicitations only to the members of the address's group. */
static void say_six(const struct proxy_announcer *a, unsigned index, const struct kube_ip *ip)
{
    struct ipv6_mreq group = {.ipv6mr_interface = index};
    struct in6_addr target;

    memcpy(&target, ip->bytes, sizeof target);
    group.ipv6mr_multiaddr = ndp_group(&target);
    if (setsockopt(a->ndp, IPPROTO_IPV6, IPV6_JOIN_GROUP, &group, sizeof group) != 0 &&
        errno == ENOMEM) {
        log_error(a->log, "too many IPv6 addresses to announce; raise net.core.optmem_max",
                  LOG_U64("addresses", a->n));
    }
    (void)ndp_advertise(a->ndp, index, &target, NULL);
}

/* --- interfaces ------------------------------------------------------------------------------- */

static const struct sockaddr_ll *ethernet_of(const struct ifaddrs *i)
{
    const struct sockaddr_ll *link = (const void *)i->ifa_addr;

    return link != NULL && link->sll_family == AF_PACKET && link->sll_hatype == ARPHRD_ETHER &&
                   (i->ifa_flags & IFF_UP) != 0 && (i->ifa_flags & IFF_NOARP) == 0
               ? link
               : NULL;
}

/* Broadcasts it on all networks that this node is in. */
static void say_everywhere(const struct proxy_announcer *a, const struct kube_ip *ip)
{
    static const unsigned char everybody[ETH_ALEN] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
    const unsigned char *four = ip->bytes + FOUR_AT;
    struct ifaddrs *all = NULL;

    if (getifaddrs(&all) != 0) {
        return;
    }
    for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next) {
        const struct sockaddr_ll *link = ethernet_of(i);

        if (link != NULL && ip->is_four && a->ready != NULL) {
            say(a, link, four, everybody, four);
        } else if (link != NULL && !ip->is_four && strncmp(i->ifa_name, "veth", 4) != 0) {
            say_six(a, (unsigned)link->sll_ifindex, ip);
        }
    }
    freeifaddrs(all);
}

static void answer(const struct proxy_announcer *a, int index, const struct ether_arp *question)
{
    struct ifaddrs *all = NULL;

    if (getifaddrs(&all) != 0) {
        return;
    }
    for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next) {
        const struct sockaddr_ll *link = ethernet_of(i);

        if (link != NULL && link->sll_ifindex == index) {
            say(a, link, question->arp_tpa, question->arp_sha, question->arp_spa);
        }
    }
    freeifaddrs(all);
}

/* --- the socket ------------------------------------------------------------------------------- */

static void announcer_read(void *ctx)
{
    struct proxy_announcer *a = ctx;

    for (int i = 0; i < PACKETS_MAX; i++) {
        unsigned char target[KUBE_IP_BYTES] = {[10] = 0xff, 0xff};
        struct ether_arp arp = {0};
        struct sockaddr_ll from = {0};
        socklen_t from_len = sizeof from;
        ssize_t len = recvfrom(loop_ready_fd(a->ready), &arp, sizeof arp, MSG_DONTWAIT,
                               (struct sockaddr *)&from, &from_len);

        if (len < 0) {
            return;
        }
        memcpy(target + FOUR_AT, arp.arp_tpa, FOUR_BYTES);
        if ((size_t)len == sizeof arp && from.sll_pkttype != PACKET_OUTGOING &&
            arp.ea_hdr.ar_op == htons(ARPOP_REQUEST) && arp.ea_hdr.ar_pro == htons(ETH_P_IP) &&
            announced_find(a, target) != NULL) {
            answer(a, from.sll_ifindex, &arp);
        }
    }
}

static void announcer_listen(struct proxy_announcer *a)
{
    int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, htons(ETH_P_ARP));

    if (fd < 0 || loop_ready_new(a->loop, fd, announcer_read, a, &a->ready) != 0) {
        log_error(a->log, "this node cannot announce load balancer addresses",
                  LOG_STR("error", strerror(errno)));
    }
}

struct solicitation {
    struct ip6_hdr ip;
    struct nd_neighbor_solicit icmp;
};

static void announcer_read_six(void *ctx)
{
    struct proxy_announcer *a = ctx;
    struct solicitation s;
    struct sockaddr_ll from = {0};
    socklen_t from_len = sizeof from;
    ssize_t len = recvfrom(loop_ready_fd(a->solicitations), &s, sizeof s, 0,
                           (struct sockaddr *)&from, &from_len);

    if (len == (ssize_t)sizeof s && from.sll_pkttype != PACKET_OTHERHOST && s.ip.ip6_hlim == 255 &&
        announced_find(a, &s.icmp.nd_ns_target) != NULL) {
        (void)ndp_advertise(a->ndp, (unsigned)from.sll_ifindex, &s.icmp.nd_ns_target,
                            IN6_IS_ADDR_UNSPECIFIED(&s.ip.ip6_src) ? NULL : &s.ip.ip6_src);
    }
}

/* A neighbor confirms an address by asking the address itself, which only a packet socket sees. */
static void announcer_listen_six(struct proxy_announcer *a)
{
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, offsetof(struct solicitation, ip.ip6_nxt)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_ICMPV6, 0, 3),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, offsetof(struct solicitation, icmp.nd_ns_type)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ND_NEIGHBOR_SOLICIT, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, sizeof(struct solicitation)),
        BPF_STMT(BPF_RET | BPF_K, 0)};
    const struct sock_fprog filter = {ARRAY_LEN(steps), steps};
    const struct sockaddr_ll all = {.sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_IPV6)};
    int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0 || loop_ready_new(a->loop, fd, announcer_read_six, a, &a->solicitations) != 0 ||
        setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter) != 0 ||
        bind(fd, (const struct sockaddr *)&all, sizeof all) != 0 ||
        (a->ndp = ndp_open(false)) < 0) {
        log_error(a->log, "this node cannot announce IPv6 load balancer addresses",
                  LOG_STR("error", strerror(errno)));
    }
}

static void announcer_repeat(struct loop_timer *timer)
{
    struct proxy_announcer *a = container_of(timer, struct proxy_announcer, again);
    bool goes_on = false;

    for (size_t i = 0; i < a->n; i++) {
        if (a->items[i].n_left > 0) {
            say_everywhere(a, &a->items[i].ip);
            goes_on = --a->items[i].n_left > 0 || goes_on;
        }
    }
    if (goes_on) {
        loop_timer_start(&a->again, PAUSE_MS);
    }
}

/* --- the announcer ---------------------------------------------------------------------------- */

struct proxy_announcer *proxy_announcer_open(struct loop *l, struct log *log)
{
    struct proxy_announcer *a = kvs_calloc(1, sizeof *a);

    a->loop = l;
    a->log = log;
    a->ndp = -1;
    loop_timer_init(l, &a->again, announcer_repeat);
    return a;
}

void proxy_announcer_close(struct proxy_announcer *a)
{
    if (a != NULL) {
        loop_timer_stop(&a->again);
        loop_ready_close(a->ready);
        loop_ready_close(a->solicitations);
        if (a->ndp >= 0) {
            (void)close(a->ndp);
        }
        kvs_free(a->items);
        kvs_free(a);
    }
}

void proxy_announcer_set(struct proxy_announcer *a, const struct kube_ip *ips, size_t n)
{
    struct announced *items = kvs_calloc(n + 1, sizeof *items);
    bool has_new[2] = {false, false};

    for (size_t i = 0; i < n; i++) {
        const struct announced *old = announced_find(a, ips[i].bytes);

        items[i] = (struct announced){ips[i], old != NULL ? old->n_left : TIMES};
        has_new[!ips[i].is_four] |= old == NULL;
    }
    kvs_free(a->items);
    a->items = items;
    a->n = n;
    if (has_new[0] && a->ready == NULL) {
        announcer_listen(a);
    }
    if (has_new[1] && a->solicitations == NULL) {
        announcer_listen_six(a);
    }
    if (has_new[0] || has_new[1]) {
        announcer_repeat(&a->again);
    }
}
