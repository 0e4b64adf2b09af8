/* Listening sockets: one listener may hold several, when a name means several addresses.
 *
 * Accepting is done here and not by libuv, which spins when there is no descriptor left. It does
 * not come to that by connections: they are refused while there are still some left for files. */
#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/log.h"
#include "base/path.h"
#include "loop/handover.h"
#include "loop/stream_int.h"
#include "base/fork.h"

enum {
    LISTEN_BACKLOG = 1024,
    LISTEN_ACCEPTS_MAX = 64, /* in one turn, of one socket */
    LISTEN_TLS_ACCEPTS_MAX = 32,
    LISTEN_TLS_ACCEPT_MS = 3,
    LISTEN_TLS_WAITING_MAX = 32,
    LISTEN_TLS_DEBT_MS = 5,
    LISTEN_BURST_ACCEPT_MS = 50, /* a burst is more than 20 connections per second */
    LISTEN_BURST_MS = 3000,
    LISTEN_PAUSE_MS = 100,        /* when accepting fails */
    LISTEN_FILES_FREE = 128,      /* connections leave as many descriptors for files, */
    LISTEN_FILES_FREE_PART = 4,   /* or this part of a low limit */
    LISTEN_REFUSED_LOG_MS = 60000 /* refusing is told once, then again after as long */
};

struct listener_socket {
    uv_poll_t poll;
    int fd;
    struct listener *listener;
};

struct listener {
    struct loop *loop;
    struct tls_context *tls;
    char *alpn;
    listener_cb accept;
    void *ctx;
    struct log *log;
    bool preferred;
    bool clear_too;
    bool shared;
    char *path;          /* of a unix socket: removed in the end; NULL */
    uint64_t refused_ms; /* the last refusal that was logged; 0: none */
    uint64_t polled_ms;
    struct loop_timer pause;
    uint16_t port;
    unsigned n_sockets;
    unsigned n_open;
    bool closing;
    struct listener_socket sockets[LISTEN_SOCKETS_MAX];
};

static void listener_free_if_closed(struct listener *l)
{
    if (l->closing && l->n_open == 0) {
        kvs_free(l->alpn);
        kvs_free(l->path);
        kvs_free(l);
    }
}

/* ---- accepting ---- */

/* Numbers are given out from below: one this high means that as many are in use. */
static bool listener_is_full(const struct listener *l, int fd, uint64_t *ret_limit)
{
    struct rlimit limit;
    uint64_t free_files;

    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) {
        return false;
    }
    free_files = limit.rlim_cur / LISTEN_FILES_FREE_PART;
    free_files = free_files < LISTEN_FILES_FREE ? free_files : LISTEN_FILES_FREE;
    *ret_limit = limit.rlim_cur;
    return (uint64_t)fd >= limit.rlim_cur - (l->preferred ? free_files / 2 : free_files);
}

static void listener_log_refusal(struct listener *l, uint64_t limit)
{
    uint64_t now_ms = loop_now_ms(l->loop);

    if (l->refused_ms == 0 || now_ms - l->refused_ms >= LISTEN_REFUSED_LOG_MS) {
        l->refused_ms = now_ms;
        log_warn(l->log,
                 "refusing connections: the remaining file descriptors are reserved for the store; "
                 "raise the limit (ulimit -n, LimitNOFILE=)",
                 LOG_U64("port", l->port), LOG_U64("limit", limit));
    }
}

/* Its client gave up in the kernel's queue. Handshakes with such would make the next ones too late
 * as well, and a crowd would never get in. */
static bool listener_is_abandoned(const struct listener *l, int fd)
{
    struct pollfd p = {.fd = fd, .events = POLLRDHUP};

    return l->tls != NULL && !l->clear_too && poll(&p, 1, 0) == 1;
}

bool loop_has_connection_burst(struct loop *l)
{
    return l->burst_until_ms > loop_now_ms(l) + LISTEN_BURST_MS;
}

void loop_slow_handshakes(struct loop *l, bool is_on)
{
    l->slows_handshakes = is_on;
}

static void listener_count_burst(struct loop *l)
{
    uint64_t now_ms = loop_now_ms(l);
    uint64_t level_ms = l->burst_until_ms > now_ms ? l->burst_until_ms - now_ms : 0;

    if (level_ms / 2 < LISTEN_BURST_MS) {
        l->burst_until_ms = now_ms + level_ms + LISTEN_BURST_ACCEPT_MS;
    }
}

static void listener_take(struct listener *l, int fd)
{
    uint64_t limit;
    struct stream *s;

    if (listener_is_full(l, fd, &limit)) {
        (void)close(fd);
        listener_log_refusal(l, limit);
        return;
    }
    s = stream_alloc(l->loop, NULL, NULL);
    if (s == NULL) {
        (void)close(fd);
        return;
    }
    if (stream_take_socket(s, fd) != 0) {
        stream_close(s);
        return;
    }
    if (l->tls != NULL) {
        listener_count_burst(l->loop);
        tls_context_log_reload(l->tls, l->log);
    }
    if (stream_accepted(s, l->tls, l->alpn, l->clear_too) == 0) {
        l->accept(l->ctx, s);
    }
}

static void listener_poll(struct listener *l);

static void listener_pause_cb(struct loop_timer *timer)
{
    listener_poll(container_of(timer, struct listener, pause));
}

/* Who wants to connect waits in the kernel's queue meanwhile. */
static void listener_pause(struct listener *l, uint64_t pause_ms)
{
    for (unsigned i = 0; i < l->n_sockets; i++) {
        (void)uv_poll_stop(&l->sockets[i].poll);
    }
    loop_timer_start(&l->pause, pause_ms);
}

/* Handshakes get half of the time at most, so that a flood of them does not delay everybody. */
static uint64_t listener_debt_ms(const struct listener *l)
{
    uint64_t now_ns = clock_ns(loop_clock(l->loop));
    uint64_t until_ns = l->loop->handshakes_until_ns;

    return l->tls != NULL && until_ns > now_ns ? (until_ns - now_ns) / 1000000 : 0;
}

/* Each TLS connection brings a handshake into the next turn: one a turn, and more only if turns are
 * long anyway. */
static uint64_t listener_accepts_max(struct listener *l)
{
    uint64_t n = 1 + (loop_now_ms(l->loop) - l->polled_ms) / LISTEN_TLS_ACCEPT_MS;

    l->polled_ms = loop_now_ms(l->loop);
    if (l->tls == NULL) {
        return LISTEN_ACCEPTS_MAX;
    }
    return n < LISTEN_TLS_ACCEPTS_MAX ? n : LISTEN_TLS_ACCEPTS_MAX;
}

/* While handshakes wait for their turn, new connections stay in the kernel's queue. Accepted, they
 * would push out the oldest handshakes just before those are done. */
static bool listener_is_ahead(const struct listener *l)
{
    size_t n = 0;

    for (const struct list *at = l->loop->jobs.next;
         l->tls != NULL && at != &l->loop->jobs && n < LISTEN_TLS_WAITING_MAX; at = at->next) {
        n += stream_tls_job_is_handshake(at);
    }
    return n == LISTEN_TLS_WAITING_MAX;
}

static void listener_ready_cb(uv_poll_t *poll, int status, int events)
{
    struct listener_socket *socket = container_of(poll, struct listener_socket, poll);
    struct listener *l = socket->listener;
    uint64_t most = listener_accepts_max(l);
    uint64_t debt_ms = listener_debt_ms(l);

    (void)status;
    (void)events;
    if (listener_is_ahead(l)) {
        return;
    }
    if (debt_ms >= LISTEN_TLS_DEBT_MS) {
        listener_pause(l, debt_ms);
        return;
    }
    for (uint64_t i = 0; i < most && !l->closing; i++) {
        int fd = accept4(socket->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

        if (fd >= 0 && listener_is_abandoned(l, fd)) {
            (void)close(fd);
            most += most < LISTEN_ACCEPTS_MAX;
        } else if (fd >= 0) {
            listener_take(l, fd);
        } else if (errno == EAGAIN) {
            return;
        } else if (errno != EINTR && errno != ECONNABORTED) {
            listener_pause(l, LISTEN_PAUSE_MS); /* no descriptor or no memory is left */
            return;
        }
    }
}

static void listener_poll(struct listener *l)
{
    for (unsigned i = 0; i < l->n_sockets; i++) {
        (void)uv_poll_start(&l->sockets[i].poll, UV_READABLE, listener_ready_cb);
    }
}

/* ---- life ---- */

static void listener_closed_cb(uv_handle_t *handle)
{
    struct listener_socket *socket =
        container_of((uv_poll_t *)handle, struct listener_socket, poll);

    socket->listener->n_open--;
    listener_free_if_closed(socket->listener);
}

unsigned listener_give_up(struct listener *l, int ret_fds[LISTEN_SOCKETS_MAX])
{
    unsigned n = l->n_sockets;

    loop_assert_owner(l->loop);
    kvs_assert(!l->closing);
    l->closing = true;
    loop_timer_stop(&l->pause);
    for (unsigned i = 0; i < n; i++) {
        uv_close((uv_handle_t *)&l->sockets[i].poll, listener_closed_cb);
        ret_fds[i] = l->sockets[i].fd;
        fork_keeps(ret_fds[i]);
    }
    listener_free_if_closed(l);
    return n;
}

void listener_close(struct listener *l)
{
    int fds[LISTEN_SOCKETS_MAX];

    if (l == NULL) {
        return;
    }
    if (l->path != NULL) {
        (void)unlink(l->path);
    }
    for (unsigned i = 0, n = listener_give_up(l, fds); i < n; i++) {
        (void)close(fds[i]);
    }
}

static uint16_t listener_socket_port(int fd)
{
    struct sockaddr_storage addr;
    socklen_t len = sizeof addr;

    if (getsockname(fd, (struct sockaddr *)&addr, &len) != 0 || addr.ss_family == AF_UNIX) {
        return 0;
    }
    return ntohs(addr.ss_family == AF_INET6 ? ((struct sockaddr_in6 *)&addr)->sin6_port
                                            : ((struct sockaddr_in *)&addr)->sin_port);
}

/* An address for all hosts is one for both families, as in Go. Returns the socket or -errno. */
static int listener_open_socket(const struct listener *l,
                                const struct sockaddr *addr,
                                socklen_t len,
                                bool both_families)
{
    int on = 1;
    int v6_only = both_families ? 0 : 1;
    int fd = socket(addr->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int err;

    if (fd < 0) {
        return -errno;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (l->shared) {
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on); /* binding tells */
    }
    if ((addr->sa_family != AF_INET6 ||
         setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &v6_only, sizeof v6_only) == 0) &&
        bind(fd, addr, len) == 0 && listen(fd, LISTEN_BACKLOG) == 0) {
        return fd;
    }
    err = -errno;
    (void)close(fd);
    return err;
}

/* Takes `fd`. Returns 0 or -errno, which is libuv's code, too. */
static int listener_adopt(struct listener *l, int fd)
{
    struct listener_socket *socket = &l->sockets[l->n_sockets];
    int err = uv_poll_init(&l->loop->uv, &socket->poll, fd);

    if (err != 0) {
        (void)close(fd);
        return err;
    }
    if (l->loop->closes_in_forks) {
        fork_closes(fd);
    }
    socket->listener = l;
    socket->fd = fd;
    l->n_sockets++;
    l->n_open++;
    if (l->port == 0) {
        l->port = listener_socket_port(fd);
    }
    return 0;
}

static int
listener_add(struct listener *l, const struct sockaddr *addr, socklen_t len, bool both_families)
{
    int fd = listener_open_socket(l, addr, len, both_families);

    return fd < 0 ? fd : listener_adopt(l, fd);
}

static void listener_error(struct kvs_error *error, const struct net_addr *addr, const char *why)
{
    char text[NET_TEXT_MAX];

    if (error != NULL) {
        error->code = KVS_E_ADDRESS;
        (void)snprintf(error->msg, sizeof error->msg, "listen %s%.150s: %.80s",
                       net_addr_is_unix(addr) ? "" : "tcp ", net_addr_text(addr, text), why);
    }
}

static bool listener_is_any(const char *host)
{
    struct in_addr in;
    struct in6_addr in6;

    return host[0] == '\0' || (inet_pton(AF_INET, host, &in) == 1 && in.s_addr == INADDR_ANY) ||
           (inet_pton(AF_INET6, host, &in6) == 1 && IN6_IS_ADDR_UNSPECIFIED(&in6));
}

/* One socket for both families; IPv4 alone where the machine has no IPv6. */
static int listener_bind_any(struct listener *l, uint16_t port)
{
    struct sockaddr_in6 in6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    struct sockaddr_in in = {.sin_family = AF_INET, .sin_port = htons(port)};
    int err = listener_add(l, (const struct sockaddr *)&in6, sizeof in6, true);

    if (err == -EAFNOSUPPORT || err == -EADDRNOTAVAIL) {
        err = listener_add(l, (const struct sockaddr *)&in, sizeof in, false);
    }
    return err;
}

/* What a process that was killed has left is removed, if it is a socket. */
static int listener_bind_path(struct listener *l, const char *path)
{
    struct sockaddr_un un = {.sun_family = AF_UNIX};
    struct stat st;
    int err;

    if (!path_format(un.sun_path, sizeof un.sun_path, "%s", path)) {
        return KVS_E_ADDRESS;
    }
    if (stat(path, &st) == 0 && S_ISSOCK(st.st_mode)) {
        (void)unlink(path);
    }
    err = listener_add(l, (const struct sockaddr *)&un, sizeof un, false);
    if (err == 0) {
        l->path = kvs_strdup(path);
    }
    return err;
}

static int listener_bind(struct listener *l, const struct net_addr *addr)
{
    struct addrinfo hints = {
        .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE};
    uv_getaddrinfo_t lookup;
    char port[8];
    unsigned n_bound = 0;
    int err;

    if (net_addr_is_unix(addr)) {
        return listener_bind_path(l, addr->host);
    }
    if (listener_is_any(addr->host)) {
        return listener_bind_any(l, addr->port);
    }
    (void)snprintf(port, sizeof port, "%u", (unsigned)addr->port);
    err = uv_getaddrinfo(&l->loop->uv, &lookup, NULL, addr->host, port, &hints);
    if (err != 0) {
        return err;
    }
    for (struct addrinfo *a = lookup.addrinfo; a != NULL && l->n_sockets < LISTEN_SOCKETS_MAX;
         a = a->ai_next) {
        int add_err = listener_add(l, a->ai_addr, a->ai_addrlen, false);

        n_bound += add_err == 0;
        err = err == 0 ? add_err : err;
        if (addr->port == 0 && n_bound == 1) {
            break;
        }
    }
    uv_freeaddrinfo(lookup.addrinfo);
    /* "localhost" may mean ::1 where there is no IPv6; what is in use already is an error. */
    return n_bound > 0 && err != UV_EADDRINUSE ? 0 : err;
}

static struct listener *listener_new(
    struct loop *loop, struct tls_context *tls, const char *alpn, listener_cb accept, void *ctx)
{
    struct listener *l;

    loop_assert_owner(loop);
    l = kvs_calloc(1, sizeof *l);
    if (l == NULL) {
        return NULL;
    }
    l->loop = loop;
    l->tls = tls;
    l->accept = accept;
    l->ctx = ctx;
    loop_timer_init(loop, &l->pause, listener_pause_cb);
    if (alpn != NULL) {
        l->alpn = kvs_strdup(alpn);
        if (l->alpn == NULL) {
            kvs_free(l);
            return NULL;
        }
    }
    return l;
}

int stream_listen(struct loop *loop,
                  const struct net_addr *addr,
                  struct tls_context *tls,
                  const char *alpn,
                  listener_cb accept,
                  void *ctx,
                  struct listener **ret_listener,
                  struct kvs_error *error)
{
    struct listener *l = listener_new(loop, tls, alpn, accept, ctx);
    int err;

    if (l == NULL) {
        return KVS_E_NOMEM;
    }
    l->clear_too = addr->clear_too;
    l->shared = addr->shared;
    err = listener_bind(l, addr);
    if (err != 0) {
        listener_error(error, addr, uv_strerror(err));
        listener_close(l);
        return KVS_E_ADDRESS;
    }
    listener_poll(l);
    *ret_listener = l;
    return 0;
}

int stream_listen_on(struct loop *loop,
                     int fd,
                     struct tls_context *tls,
                     const char *alpn,
                     listener_cb accept,
                     void *ctx,
                     struct listener **ret_listener)
{
    struct listener *l = listener_new(loop, tls, alpn, accept, ctx);

    if (l == NULL) {
        (void)close(fd);
        return KVS_E_NOMEM;
    }
    if (listener_adopt(l, fd) != 0) {
        listener_close(l);
        return KVS_E_ADDRESS;
    }
    listener_poll(l);
    *ret_listener = l;
    return 0;
}

void listener_set_log(struct listener *l, struct log *log)
{
    l->log = log;
}

void listener_prefer(struct listener *l)
{
    l->preferred = true;
}

uint16_t listener_port(const struct listener *l)
{
    return l->port;
}
