#include "kube/node/proxy/driver/carrier.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/alloc.h"
#include "kube/node/proxy/driver/ip_list.h"
#include "loop/ready.h"

enum {
    EVENTS_MAX = 256,
    BACKLOG = 1024,
    CHUNK_BYTES = 64 * 1024, /* what a pipe holds */
    CHUNKS_MAX = 16,         /* per direction and loop iteration */
    PIPES_MAX = 64,          /* idle pipes kept for reuse */
    FILES_FREE = 256,        /* descriptors reserved for other uses */
    RETRY_MS = 100,          /* when accepting fails */
    KEEPALIVE_S = 15
};

static const uint32_t connect_ms[] = {250, 500, 1000, 2000};

enum side { CLIENT, ENDPOINT, SIDE_COUNT };

/* Receives the epoll events of a descriptor. */
struct waiter {
    void (*ready)(struct waiter *w, uint32_t events);
};

/* One direction of a connection. */
struct way {
    int pipe[2];
    size_t held;   /* bytes in the pipe; 0: it has no pipe */
    bool has_read; /* EOF was read from the source */
    bool has_told; /* EOF was passed on */
};

struct connection {
    struct list node; /* in the port's `connecting`, then the carrier's `open`, then `dead` */
    struct list busy; /* in the carrier's list: it has more data to forward */
    struct carrier *carrier;
    struct carrier_port *port; /* NULL once it is open */
    struct waiter waiters[SIDE_COUNT];
    int fds[SIDE_COUNT];
    struct way ways[SIDE_COUNT]; /* by source side */
    struct kube_ip client;
    struct loop_timer patience;
    unsigned n_tries;
    bool is_dead;
};

struct carrier_port {
    struct list node;
    struct carrier *carrier;
    struct waiter waiter;
    struct proxy_turns *turns;
    struct list connecting;
    int fd;
    uint16_t number;
};

struct carrier {
    struct loop *loop;
    struct loop_ready *ready; /* one epoll descriptor for all */
    struct loop_hook hook;
    struct loop_timer retry;
    struct list ports;
    struct list open;
    struct list busy;
    struct list dead; /* pending events may still refer to them */
    int pipes[PIPES_MAX][2];
    unsigned n_pipes;
    uint64_t files_max;
};

/* --- one direction ---------------------------------------------------------------------------- */

static int way_take_pipe(struct way *w, struct carrier *c)
{
    if (c->n_pipes > 0) {
        c->n_pipes--;
        memcpy(w->pipe, c->pipes[c->n_pipes], sizeof w->pipe);
        return 0;
    }
    return pipe2(w->pipe, O_NONBLOCK | O_CLOEXEC);
}

static void way_give_pipe(struct way *w, struct carrier *c)
{
    if (w->held == 0 && c->n_pipes < PIPES_MAX) {
        memcpy(c->pipes[c->n_pipes++], w->pipe, sizeof w->pipe);
    } else {
        (void)close(w->pipe[0]);
        (void)close(w->pipe[1]);
    }
    w->held = 0;
}

enum way_state { WAY_WAITS, WAY_BUSY, WAY_BROKEN };

/* Forwards data until one side would block. */
static enum way_state way_carry(struct way *w, int from, int to, struct carrier *c)
{
    enum way_state state = WAY_BUSY;

    if (w->has_told) {
        return WAY_WAITS;
    }
    if (w->held == 0 && way_take_pipe(w, c) != 0) {
        return WAY_BROKEN;
    }
    for (unsigned i = 0; i < CHUNKS_MAX && state == WAY_BUSY; i++) {
        ssize_t n = 0;

        if (w->held == 0 && !w->has_read) {
            n = splice(from, NULL, w->pipe[1], NULL, CHUNK_BYTES,
                       SPLICE_F_MOVE | SPLICE_F_NONBLOCK);
            w->has_read = n == 0;
            w->held = n > 0 ? (size_t)n : 0;
        }
        if (w->held > 0) {
            n = splice(w->pipe[0], NULL, to, NULL, w->held, SPLICE_F_MOVE | SPLICE_F_NONBLOCK);
            w->held -= n > 0 ? (size_t)n : 0;
        }
        if (n < 0 && errno != EINTR) {
            state = errno == EAGAIN ? WAY_WAITS : WAY_BROKEN;
        }
        if (w->has_read && w->held == 0) {
            (void)shutdown(to, SHUT_WR);
            w->has_told = true;
            state = WAY_WAITS;
        }
    }
    if (w->held == 0) {
        way_give_pipe(w, c);
    }
    return state;
}

/* --- connections ------------------------------------------------------------------------------ */

/* close() alone leaves the descriptor in epoll while a forked child has it, before its exec. */
static void carrier_drop(struct carrier *c, int fd)
{
    (void)epoll_ctl(loop_ready_fd(c->ready), EPOLL_CTL_DEL, fd, NULL);
    (void)close(fd);
}

/* `breaks`: reset both sides. */
static void connection_end(struct connection *c, bool breaks)
{
    const struct linger at_once = {.l_onoff = 1};

    for (int i = 0; i < SIDE_COUNT; i++) {
        if (c->fds[i] >= 0) {
            if (breaks) {
                (void)setsockopt(c->fds[i], SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
            }
            carrier_drop(c->carrier, c->fds[i]);
            c->fds[i] = -1;
        }
        if (c->ways[i].held > 0) {
            way_give_pipe(&c->ways[i], c->carrier);
        }
    }
    loop_timer_stop(&c->patience);
    list_remove(&c->busy);
    list_remove(&c->node);
    c->is_dead = true;
    list_push_back(&c->carrier->dead, &c->node);
    loop_hook_mark(&c->carrier->hook);
}

static void connection_carry(struct connection *c)
{
    bool is_busy = false;

    list_remove(&c->busy);
    for (int i = 0; i < SIDE_COUNT; i++) {
        enum way_state state = way_carry(&c->ways[i], c->fds[i], c->fds[!i], c->carrier);

        if (state == WAY_BROKEN) {
            connection_end(c, true);
            return;
        }
        is_busy = is_busy || state == WAY_BUSY;
    }
    if (c->ways[CLIENT].has_told && c->ways[ENDPOINT].has_told) {
        connection_end(c, false);
    } else if (is_busy) {
        list_push_back(&c->carrier->busy, &c->busy);
        loop_hook_mark(&c->carrier->hook);
    }
}

/* Reading does not detect an error on a side that has already sent EOF. */
static void connection_ready(struct connection *c, enum side side, uint32_t events)
{
    connection_carry(c);
    if (!c->is_dead && (events & EPOLLERR) != 0 && c->ways[side].has_read) {
        connection_end(c, true);
    }
}

static int carrier_watch(struct carrier *c, int fd, struct waiter *w)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, .data.ptr = w};

    return epoll_ctl(loop_ready_fd(c->ready), EPOLL_CTL_ADD, fd, &event);
}

static void socket_tune(int fd)
{
    const int on = 1;
    const int seconds = KEEPALIVE_S;

    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, sizeof seconds);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &seconds, sizeof seconds);
}

/* --- finding an endpoint ---------------------------------------------------------------------- */

static bool target_connect(const struct proxy_target *t, int *ret_fd)
{
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(t->port)};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(t->port)};
    int fd =
        socket(t->ip.is_four ? AF_INET : AF_INET6, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int err;

    if (fd < 0) {
        return false;
    }
    memcpy(&four.sin_addr, t->ip.bytes + 12, sizeof four.sin_addr);
    memcpy(&six.sin6_addr, t->ip.bytes, sizeof six.sin6_addr);
    err = t->ip.is_four ? connect(fd, (const struct sockaddr *)&four, sizeof four)
                        : connect(fd, (const struct sockaddr *)&six, sizeof six);
    if (err != 0 && errno != EINPROGRESS) {
        (void)close(fd);
        return false;
    }
    *ret_fd = fd;
    return true;
}

/* Tries the next endpoint, or resets the connection if no attempts remain. */
static void connection_try(struct connection *c)
{
    struct carrier *carrier = c->carrier;

    if (c->fds[ENDPOINT] >= 0) {
        carrier_drop(carrier, c->fds[ENDPOINT]);
        c->fds[ENDPOINT] = -1;
    }
    while (c->n_tries < ARRAY_LEN(connect_ms)) {
        const struct proxy_target *t = proxy_turns_next(c->port->turns, &c->client,
                                                        loop_now_ms(carrier->loop), c->n_tries > 0);

        if (t == NULL) {
            break;
        }
        loop_timer_start(&c->patience, connect_ms[c->n_tries]);
        c->n_tries++;
        if (target_connect(t, &c->fds[ENDPOINT])) {
            if (carrier_watch(carrier, c->fds[ENDPOINT], &c->waiters[ENDPOINT]) == 0) {
                return;
            }
            break;
        }
    }
    connection_end(c, true);
}

static void connection_impatient(struct loop_timer *timer)
{
    connection_try(container_of(timer, struct connection, patience));
}

static void connection_opened(struct connection *c)
{
    loop_timer_stop(&c->patience);
    c->port = NULL;
    list_remove(&c->node);
    list_push_back(&c->carrier->open, &c->node);
    socket_tune(c->fds[ENDPOINT]);
    if (carrier_watch(c->carrier, c->fds[CLIENT], &c->waiters[CLIENT]) != 0) {
        connection_end(c, true);
        return;
    }
    connection_carry(c);
}

static void client_ready(struct waiter *w, uint32_t events)
{
    struct connection *c = container_of(w, struct connection, waiters[CLIENT]);

    if (!c->is_dead) {
        connection_ready(c, CLIENT, events);
    }
}

static void endpoint_ready(struct waiter *w, uint32_t events)
{
    struct connection *c = container_of(w, struct connection, waiters[ENDPOINT]);
    socklen_t len = sizeof(int);
    int err = 0;

    if (c->is_dead || c->port == NULL) {
        if (!c->is_dead) {
            connection_ready(c, ENDPOINT, events);
        }
        return;
    }
    if (getsockopt(c->fds[ENDPOINT], SOL_SOCKET, SO_ERROR, &err, &len) != 0 || err != 0) {
        connection_try(c);
    } else if ((events & EPOLLOUT) != 0) {
        connection_opened(c);
    }
}

/* --- ports ------------------------------------------------------------------------------------ */

static struct kube_ip peer_ip(const struct sockaddr_in6 *peer)
{
    const struct sockaddr_in *four = (const void *)peer;

    return peer->sin6_family == AF_INET ? ip_make(AF_INET, &four->sin_addr)
                                        : ip_make(AF_INET6, &peer->sin6_addr);
}

static void port_take(struct carrier_port *p, int fd, const struct sockaddr_in6 *peer)
{
    struct connection *c =
        (uint64_t)fd + FILES_FREE < p->carrier->files_max ? kvs_calloc(1, sizeof *c) : NULL;

    if (c == NULL) {
        (void)close(fd);
        return;
    }
    *c = (struct connection){.carrier = p->carrier,
                             .port = p,
                             .waiters = {{client_ready}, {endpoint_ready}},
                             .fds = {fd, -1},
                             .client = peer_ip(peer)};
    list_init(&c->node);
    list_init(&c->busy);
    loop_timer_init(p->carrier->loop, &c->patience, connection_impatient);
    list_push_back(&p->connecting, &c->node);
    socket_tune(fd);
    connection_try(c);
}

static void port_accept(struct carrier_port *p)
{
    while (true) {
        struct sockaddr_in6 peer = {0};
        socklen_t len = sizeof peer;
        int fd = accept4(p->fd, (struct sockaddr *)&peer, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);

        if (fd >= 0) {
            port_take(p, fd, &peer);
        } else if (errno == EAGAIN) {
            return;
        } else if (errno != EINTR && errno != ECONNABORTED) {
            loop_timer_start(&p->carrier->retry, RETRY_MS);
            return;
        }
    }
}

static void port_ready(struct waiter *w, uint32_t events)
{
    (void)events;
    port_accept(container_of(w, struct carrier_port, waiter));
}

static int port_open(struct carrier_port *p, bool is_six, uint16_t number)
{
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(number)};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(number)};
    socklen_t len = sizeof six;
    const int on = 1;

    p->fd = socket(is_six ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (p->fd < 0) {
        return KVS_E_ADDRESS;
    }
    (void)setsockopt(p->fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (is_six) {
        (void)setsockopt(p->fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on);
    }
    if ((is_six ? bind(p->fd, (const struct sockaddr *)&six, sizeof six)
                : bind(p->fd, (const struct sockaddr *)&four, sizeof four)) != 0 ||
        listen(p->fd, BACKLOG) != 0 || getsockname(p->fd, (struct sockaddr *)&six, &len) != 0) {
        return KVS_E_ADDRESS;
    }
    p->number = ntohs(six.sin6_port); /* same offset in both families */
    return carrier_watch(p->carrier, p->fd, &p->waiter) == 0 ? 0 : KVS_E_NOMEM;
}

int carrier_listen(struct carrier *c,
                   bool is_six,
                   uint16_t port,
                   struct proxy_turns *turns,
                   struct carrier_port **ret_port)
{
    struct carrier_port *p = kvs_calloc(1, sizeof *p);
    int err;

    *p = (struct carrier_port){.carrier = c, .waiter = {port_ready}, .turns = turns, .fd = -1};
    list_init(&p->connecting);
    list_init(&p->node);
    err = port_open(p, is_six, port);
    if (err != 0) {
        if (p->fd >= 0) {
            (void)close(p->fd);
        }
        kvs_free(p);
        return err;
    }
    list_push_back(&c->ports, &p->node);
    *ret_port = p;
    return 0;
}

uint16_t carrier_port_number(const struct carrier_port *p)
{
    return p->number;
}

void carrier_unlisten(struct carrier_port *p)
{
    if (p == NULL) {
        return;
    }
    LIST_FOREACH_SAFE(it, after, &p->connecting)
    {
        connection_end(list_entry(it, struct connection, node), true);
    }
    list_remove(&p->node);
    carrier_drop(p->carrier, p->fd);
    kvs_free(p);
}

/* --- the carrier ------------------------------------------------------------------------------ */

static void carrier_ready(void *ctx)
{
    struct carrier *c = ctx;
    struct epoll_event events[EVENTS_MAX];
    int n = epoll_wait(loop_ready_fd(c->ready), events, EVENTS_MAX, 0);

    for (int i = 0; i < n; i++) {
        struct waiter *w = events[i].data.ptr;

        w->ready(w, events[i].events);
    }
}

static void carrier_bury(struct carrier *c)
{
    struct list *node;

    while ((node = list_pop_front(&c->dead)) != NULL) {
        kvs_free(list_entry(node, struct connection, node));
    }
}

static void carrier_work(struct loop_hook *hook)
{
    struct carrier *c = container_of(hook, struct carrier, hook);
    struct list busy;
    struct list *node;

    list_init(&busy);
    list_splice_back(&busy, &c->busy);
    while ((node = list_pop_front(&busy)) != NULL) {
        connection_carry(list_entry(node, struct connection, busy));
    }
    carrier_bury(c);
}

static void carrier_retry(struct loop_timer *timer)
{
    struct carrier *c = container_of(timer, struct carrier, retry);

    LIST_FOREACH(it, &c->ports)
    {
        port_accept(list_entry(it, struct carrier_port, node));
    }
}

int carrier_open(struct loop *l, struct carrier **ret_carrier)
{
    struct carrier *c = kvs_calloc(1, sizeof *c);
    struct rlimit files = {.rlim_cur = 1024};
    int fd = epoll_create1(EPOLL_CLOEXEC);
    int err;

    if (fd < 0) {
        kvs_free(c);
        return KVS_E_UNAVAILABLE;
    }
    (void)getrlimit(RLIMIT_NOFILE, &files);
    c->loop = l;
    c->files_max = files.rlim_cur;
    list_init(&c->ports);
    list_init(&c->open);
    list_init(&c->busy);
    list_init(&c->dead);
    err = loop_ready_new(l, fd, carrier_ready, c, &c->ready);
    if (err != 0) {
        kvs_free(c);
        return err;
    }
    loop_hook_init(l, &c->hook, LOOP_PHASE_WORK, carrier_work);
    loop_timer_init(l, &c->retry, carrier_retry);
    *ret_carrier = c;
    return 0;
}

void carrier_close(struct carrier *c)
{
    if (c == NULL) {
        return;
    }
    LIST_FOREACH_SAFE(it, after, &c->open)
    {
        connection_end(list_entry(it, struct connection, node), true);
    }
    carrier_bury(c);
    for (unsigned i = 0; i < c->n_pipes; i++) {
        (void)close(c->pipes[i][0]);
        (void)close(c->pipes[i][1]);
    }
    loop_timer_stop(&c->retry);
    loop_hook_fini(&c->hook);
    loop_ready_close(c->ready);
    kvs_free(c);
}
