#include "loop/udp.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/poison.h"
#include "loop/loop_int.h"

enum {
    UDP_BATCH = 32,       /* messages of a system call, on a socket that listens */
    UDP_BATCHES_MAX = 16, /* in one turn of the loop */
    UDP_BUFFER_BYTES = 4 << 20,
};

struct udp_slot {
    uint8_t data[UDP_BYTES_MAX];
    uint8_t reply[UDP_BYTES_MAX];
    struct udp_peer peer;
    struct iovec in;
    struct iovec out;
    union {
        struct cmsghdr head;
        uint8_t bytes[CMSG_SPACE(sizeof(struct in6_pktinfo))];
    } control;
};

struct udp_socket {
    uv_poll_t poll;
    struct loop *loop;
    int fd;
    udp_cb cb;
    void *ctx;
    bool connected;
    bool closing;
    unsigned n_slots;
    struct mmsghdr *in;
    struct mmsghdr *out;
    struct udp_slot *slots;
};

/* --- the address that was asked --------------------------------------------------------------- */

static void udp_read_local(struct msghdr *m, struct udp_peer *peer)
{
    peer->local = in6addr_any;
    for (struct cmsghdr *c = CMSG_FIRSTHDR(m); c != NULL; c = CMSG_NXTHDR(m, c)) {
        if (c->cmsg_level == IPPROTO_IPV6 && c->cmsg_type == IPV6_PKTINFO) {
            struct in6_pktinfo info;

            memcpy(&info, CMSG_DATA(c), sizeof info);
            peer->local = info.ipi6_addr;
        } else if (c->cmsg_level == IPPROTO_IP && c->cmsg_type == IP_PKTINFO) {
            struct in_pktinfo info;

            memcpy(&info, CMSG_DATA(c), sizeof info);
            peer->local = (struct in6_addr){.s6_addr = {[10] = 0xff, [11] = 0xff}};
            memcpy(peer->local.s6_addr + 12, &info.ipi_spec_dst, 4);
        }
    }
}

/* Makes `m` leave from there. `control` has room for either struct. */
static void udp_write_local(struct msghdr *m, const struct udp_peer *peer, void *control)
{
    struct cmsghdr *c = control;

    m->msg_control = NULL;
    m->msg_controllen = 0;
    if (IN6_IS_ADDR_UNSPECIFIED(&peer->local)) {
        return;
    }
    m->msg_control = control;
    if (peer->addr.any.sa_family == AF_INET6) {
        const struct in6_pktinfo info = {.ipi6_addr = peer->local};

        m->msg_controllen = CMSG_SPACE(sizeof info);
        *c = (struct cmsghdr){.cmsg_len = CMSG_LEN(sizeof info),
                              .cmsg_level = IPPROTO_IPV6,
                              .cmsg_type = IPV6_PKTINFO};
        memcpy(CMSG_DATA(c), &info, sizeof info);
    } else {
        struct in_pktinfo info = {.ipi_ifindex = 0};

        memcpy(&info.ipi_spec_dst, peer->local.s6_addr + 12, 4);
        m->msg_controllen = CMSG_SPACE(sizeof info);
        *c = (struct cmsghdr){
            .cmsg_len = CMSG_LEN(sizeof info), .cmsg_level = IPPROTO_IP, .cmsg_type = IP_PKTINFO};
        memcpy(CMSG_DATA(c), &info, sizeof info);
    }
}

/* --- messages --------------------------------------------------------------------------------- */

static void udp_prepare(struct udp_socket *u)
{
    for (unsigned i = 0; i < u->n_slots; i++) {
        struct udp_slot *slot = &u->slots[i];

        unpoison(slot->data, sizeof slot->data);
        u->in[i].msg_hdr = (struct msghdr){.msg_name = &slot->peer.addr,
                                           .msg_namelen = sizeof slot->peer.addr,
                                           .msg_iov = &slot->in,
                                           .msg_iovlen = 1,
                                           .msg_control = &slot->control,
                                           .msg_controllen = sizeof slot->control};
    }
}

/* Hands over what came; returns how many answers there are. */
static unsigned udp_deliver(struct udp_socket *u, unsigned n)
{
    unsigned n_out = 0;

    for (unsigned i = 0; i < n && !u->closing; i++) {
        struct udp_slot *slot = &u->slots[i];
        struct udp_message m = {
            .data = slot->data, .len = u->in[i].msg_len, .peer = &slot->peer, .reply = slot->reply};
        struct msghdr *out = &u->out[n_out].msg_hdr;

        udp_read_local(&u->in[i].msg_hdr, &slot->peer);
        poison(slot->data + m.len, sizeof slot->data - m.len);
        u->cb(u->ctx, &m);
        poison(slot->data, sizeof slot->data);
        if (m.reply_len == 0) {
            continue;
        }
        slot->out = (struct iovec){slot->reply, m.reply_len};
        *out = (struct msghdr){.msg_name = &slot->peer.addr,
                               .msg_namelen = u->in[i].msg_hdr.msg_namelen,
                               .msg_iov = &slot->out,
                               .msg_iovlen = 1};
        udp_write_local(out, &slot->peer, &slot->control);
        n_out++;
    }
    return u->closing ? 0 : n_out;
}

/* One that cannot be sent is left out; those behind it are not. */
static void udp_answer(struct udp_socket *u, unsigned n)
{
    unsigned at = 0;

    while (at < n) {
        int sent = sendmmsg(u->fd, u->out + at, n - at, 0);

        at += sent > 0 ? (unsigned)sent : 1;
    }
}

/* The other machine has told that no program has the port. */
static void udp_deliver_refusal(struct udp_socket *u, int err)
{
    struct udp_message m = {.data = NULL};

    if (u->connected && err == ECONNREFUSED) {
        u->cb(u->ctx, &m);
    }
}

static void udp_free(struct udp_socket *u)
{
    kvs_free(u->slots);
    kvs_free(u->in);
    kvs_free(u->out);
    kvs_free(u);
}

static void udp_readable_cb(uv_poll_t *poll, int status, int events)
{
    struct udp_socket *u = container_of(poll, struct udp_socket, poll);

    (void)events;
    if (status != 0) {
        /* An error waits in the socket, which is no reason to stop listening, as libuv did. */
        (void)uv_poll_start(&u->poll, UV_READABLE, udp_readable_cb);
    }
    for (unsigned i = 0; i < UDP_BATCHES_MAX && !u->closing; i++) {
        int n;

        udp_prepare(u);
        n = recvmmsg(u->fd, u->in, u->n_slots, MSG_DONTWAIT, NULL);
        if (n <= 0) {
            udp_deliver_refusal(u, errno);
            break;
        }
        udp_answer(u, udp_deliver(u, (unsigned)n));
        if ((unsigned)n < u->n_slots) {
            break;
        }
    }
}

bool udp_send(struct udp_socket *u, const struct udp_peer *peer, const void *data, size_t len)
{
    union {
        struct cmsghdr head;
        uint8_t bytes[CMSG_SPACE(sizeof(struct in6_pktinfo))];
    } control;
    struct iovec out = {(void *)(uintptr_t)data, len};
    struct msghdr m = {.msg_iov = &out, .msg_iovlen = 1};

    if (peer != NULL) {
        m.msg_name = (void *)(uintptr_t)&peer->addr;
        m.msg_namelen =
            peer->addr.any.sa_family == AF_INET6 ? sizeof peer->addr.in6 : sizeof peer->addr.in;
        udp_write_local(&m, peer, &control);
    }
    return sendmsg(u->fd, &m, MSG_DONTWAIT) == (ssize_t)len;
}

/* --- life ------------------------------------------------------------------------------------- */

/* False if the host is no address. */
static bool udp_address(const struct net_addr *addr, struct udp_peer *ret_peer, socklen_t *ret_len)
{
    struct udp_peer *p = ret_peer;

    memset(p, 0, sizeof *p);
    if (inet_pton(AF_INET, addr->host, &p->addr.in.sin_addr) == 1) {
        p->addr.in.sin_family = AF_INET;
        p->addr.in.sin_port = htons(addr->port);
        *ret_len = sizeof p->addr.in;
        return true;
    }
    p->addr.in6.sin6_family = AF_INET6;
    p->addr.in6.sin6_port = htons(addr->port);
    *ret_len = sizeof p->addr.in6;
    /* A link-local address names its interface: fe80::1%wlan0. */
    return addr->host[0] == '\0' || uv_ip6_addr(addr->host, addr->port, &p->addr.in6) == 0;
}

static int udp_new(struct loop *l, unsigned n_slots, udp_cb cb, void *ctx, struct udp_socket **ret)
{
    struct udp_socket *u = kvs_calloc(1, sizeof *u);

    if (u == NULL) {
        return KVS_E_NOMEM;
    }
    *u = (struct udp_socket){.loop = l, .fd = -1, .cb = cb, .ctx = ctx, .n_slots = n_slots};
    u->in = kvs_calloc(n_slots, sizeof *u->in);
    u->out = kvs_calloc(n_slots, sizeof *u->out);
    u->slots = kvs_calloc(n_slots, sizeof *u->slots);
    if (u->in == NULL || u->out == NULL || u->slots == NULL) {
        udp_free(u);
        return KVS_E_NOMEM;
    }
    for (unsigned i = 0; i < n_slots; i++) {
        u->slots[i].in = (struct iovec){u->slots[i].data, sizeof u->slots[i].data};
    }
    *ret = u;
    return 0;
}

/* A machine without IPv6 has all addresses of IPv4. Returns 0 or -errno. */
static int udp_open(struct udp_socket *u, struct udp_peer *peer, socklen_t len, bool any)
{
    int family = peer->addr.any.sa_family;
    int buffer = UDP_BUFFER_BYTES;
    int v6_only = any ? 0 : 1;
    int on = 1;

    u->fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (u->fd < 0) {
        return -errno;
    }
    if (u->connected) {
        return connect(u->fd, &peer->addr.any, len) == 0 ? 0 : -errno;
    }
    /* A burst waits there; the kernel gives what its limit allows. */
    (void)setsockopt(u->fd, SOL_SOCKET, SO_RCVBUF, &buffer, sizeof buffer);
    if (family == AF_INET6) {
        (void)setsockopt(u->fd, IPPROTO_IPV6, IPV6_V6ONLY, &v6_only, sizeof v6_only);
        (void)setsockopt(u->fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, &on, sizeof on);
    } else {
        (void)setsockopt(u->fd, IPPROTO_IP, IP_PKTINFO, &on, sizeof on);
    }
    return bind(u->fd, &peer->addr.any, len) == 0 ? 0 : -errno;
}

static int udp_start(struct udp_socket *u, const struct net_addr *addr)
{
    bool any = addr->host[0] == '\0';
    struct udp_peer peer;
    socklen_t len;
    int err;

    if (!udp_address(addr, &peer, &len)) {
        return -EINVAL;
    }
    err = udp_open(u, &peer, len, any);
    if (any && (err == -EAFNOSUPPORT || err == -EADDRNOTAVAIL)) {
        static const struct net_addr four = {.host = "0.0.0.0"};
        struct net_addr again = four;

        if (u->fd >= 0) {
            (void)close(u->fd);
        }
        again.port = addr->port;
        (void)udp_address(&again, &peer, &len);
        err = udp_open(u, &peer, len, true);
    }
    if (err == 0) {
        err = uv_poll_init(&u->loop->uv, &u->poll, u->fd);
    }
    if (err == 0) {
        (void)uv_poll_start(&u->poll, UV_READABLE, udp_readable_cb); /* cannot fail after init */
    } else if (u->fd >= 0) {
        (void)close(u->fd);
    }
    return err;
}

int udp_listen(struct loop *l,
               const struct net_addr *addr,
               udp_cb cb,
               void *ctx,
               struct udp_socket **ret_socket,
               struct kvs_error *error)
{
    struct udp_socket *u;
    char text[NET_TEXT_MAX];
    int err = udp_new(l, UDP_BATCH, cb, ctx, &u);

    if (err != 0) {
        return err;
    }
    err = udp_start(u, addr);
    if (err != 0) {
        error_set(error, KVS_E_ADDRESS, "listen udp %s: %s", net_addr_text(addr, text),
                  uv_strerror(err));
        udp_free(u);
        return KVS_E_ADDRESS;
    }
    *ret_socket = u;
    return 0;
}

int udp_connect(struct loop *l,
                const struct net_addr *addr,
                udp_cb cb,
                void *ctx,
                struct udp_socket **ret_socket)
{
    struct udp_socket *u;
    int err = udp_new(l, 1, cb, ctx, &u);

    if (err != 0) {
        return err;
    }
    u->connected = true;
    if (udp_start(u, addr) != 0) {
        udp_free(u);
        return KVS_E_ADDRESS;
    }
    *ret_socket = u;
    return 0;
}

uint16_t udp_port(const struct udp_socket *u)
{
    struct udp_peer local;
    socklen_t len = sizeof local.addr;

    if (getsockname(u->fd, &local.addr.any, &len) != 0) {
        return 0;
    }
    return ntohs(local.addr.any.sa_family == AF_INET6 ? local.addr.in6.sin6_port
                                                      : local.addr.in.sin_port);
}

static void udp_closed_cb(uv_handle_t *handle)
{
    udp_free(container_of((uv_poll_t *)handle, struct udp_socket, poll));
}

void udp_close(struct udp_socket *u)
{
    if (u == NULL || u->closing) {
        return;
    }
    loop_assert_owner(u->loop);
    u->closing = true;
    uv_close((uv_handle_t *)&u->poll, udp_closed_cb);
    (void)close(u->fd);
}
