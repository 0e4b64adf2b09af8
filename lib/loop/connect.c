/* From a host and port to a connected socket, as RFC 8305 has it: the families take turns, an
 * address that stays silent has the next one tried beside it, and the first that answers wins. */
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/path.h"
#include "loop/handover.h"
#include "loop/stream_int.h"

enum { CONNECT_STAGGER_MS = 250 };

struct attempt {
    uv_poll_t poll;
    struct stream_connect *connect;
    int fd;
    bool trying;
};

/* Lives on its own: a name lookup cannot always be stopped, a handle closes later, and both may
 * outlive the stream. */
struct stream_connect {
    uv_getaddrinfo_t lookup;
    struct stream *stream; /* NULL: given up, or connected */
    struct sockaddr_storage addrs[CONNECT_ADDRS_MAX];
    struct attempt attempts[CONNECT_ADDRS_MAX]; /* one each, in order */
    unsigned n_addrs;
    unsigned next;
    unsigned n_trying;
    unsigned n_handles;        /* open or closing */
    struct loop_task begin;    /* a known address still reports later */
    struct loop_timer stagger; /* of the last attempt, until the next one */
    bool looking_up;
    bool global_only;
    int err; /* the first attempt's, in libuv's numbers; 0: none has failed */
    char text[NET_TEXT_MAX];
    uint16_t port;
};

static void connect_free_if_idle(struct stream_connect *c)
{
    if (c->stream == NULL && !c->looking_up && c->n_handles == 0) {
        loop_task_cancel(&c->begin);
        kvs_free(c);
    }
}

static void connect_fail(struct stream_connect *c, int err)
{
    char text[176];

    (void)snprintf(text, sizeof text, "dial %s%.90s: %s%.50s",
                   strncmp(c->text, "unix:", 5) == 0 ? "" : "tcp ", c->text,
                   err != 0 ? "connect: " : "", err != 0 ? uv_strerror(err) : "no such host");
    stream_fail(c->stream, KVS_E_CONNECT, text); /* cancels, and so may free, `c` */
}

/* ---- one address ---- */

static void attempt_closed_cb(uv_handle_t *handle)
{
    struct stream_connect *c = container_of((uv_poll_t *)handle, struct attempt, poll)->connect;

    c->n_handles--;
    connect_free_if_idle(c);
}

/* Returns the socket, which is the caller's now. */
static int attempt_end(struct attempt *a)
{
    a->trying = false;
    a->connect->n_trying--;
    uv_close((uv_handle_t *)&a->poll, attempt_closed_cb);
    return a->fd;
}

static void connect_next(struct stream_connect *c);

static void connect_won(struct stream_connect *c, int fd)
{
    struct stream *s = c->stream;
    int err = stream_take_socket(s, fd);

    if (err != 0) {
        connect_fail(c, err);
        return;
    }
    stream_connect_cancel(s);
    stream_connected(s);
}

static void attempt_cb(uv_poll_t *poll, int status, int events)
{
    struct attempt *a = container_of(poll, struct attempt, poll);
    struct stream_connect *c = a->connect;
    int err = 0;
    socklen_t len = sizeof err;
    int fd = attempt_end(a);

    (void)status; /* the socket knows better */
    (void)events;
    if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &err, &len) == 0 && err == 0) {
        connect_won(c, fd);
        return;
    }
    (void)close(fd);
    c->err = c->err != 0 ? c->err : -err;
    connect_next(c);
}

/* Returns 0 or -errno. */
static int attempt_watch(struct stream_connect *c, struct attempt *a)
{
    int err = uv_poll_init(&c->stream->loop->uv, &a->poll, a->fd);

    if (err == 0) {
        (void)uv_poll_start(&a->poll, UV_WRITABLE, attempt_cb); /* cannot fail after init */
        a->connect = c;
        a->trying = true;
        c->n_trying++;
        c->n_handles++;
    }
    return err;
}

/* Likewise. */
static int attempt_start(struct stream_connect *c, struct attempt *a, const struct sockaddr *addr)
{
    socklen_t len = addr->sa_family == AF_UNIX    ? sizeof(struct sockaddr_un)
                    : addr->sa_family == AF_INET6 ? sizeof(struct sockaddr_in6)
                                                  : sizeof(struct sockaddr_in);
    int err = 0;

    a->fd = socket(addr->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (a->fd < 0) {
        return -errno;
    }
    if (connect(a->fd, addr, len) != 0 && errno != EINPROGRESS) {
        err = -errno;
    }
    if (err == 0) {
        err = attempt_watch(c, a);
    }
    if (err != 0) {
        (void)close(a->fd);
    }
    return err;
}

/* ---- all of them ---- */

static bool connect_is_global(const struct sockaddr_storage *to)
{
    if (to->ss_family == AF_INET6) {
        return net_ip_is_global(&((const struct sockaddr_in6 *)to)->sin6_addr, true);
    }
    return to->ss_family == AF_INET &&
           net_ip_is_global(&((const struct sockaddr_in *)to)->sin_addr, false);
}

static void connect_next(struct stream_connect *c)
{
    c->stream->state = STREAM_CONNECTING;
    while (c->next < c->n_addrs) {
        unsigned at = c->next++;
        int err = c->global_only && !connect_is_global(&c->addrs[at])
                      ? UV_EPERM
                      : attempt_start(c, &c->attempts[at], (const struct sockaddr *)&c->addrs[at]);

        if (err == 0) {
            if (c->next < c->n_addrs) {
                loop_timer_start(&c->stagger, CONNECT_STAGGER_MS);
            }
            return;
        }
        c->err = c->err != 0 ? c->err : err;
    }
    if (c->n_trying == 0) {
        connect_fail(c, c->err);
    }
}

static void connect_stagger_cb(struct loop_timer *t)
{
    connect_next(container_of(t, struct stream_connect, stagger));
}

static void connect_begin_cb(struct loop_task *t)
{
    connect_next(container_of(t, struct stream_connect, begin));
}

/* ---- addresses ---- */

/* The next one from `a` on that is of `family`, or that is not. */
static const struct addrinfo *connect_find(const struct addrinfo *a, int family, bool is)
{
    while (a != NULL && (a->ai_family == family) != is) {
        a = a->ai_next;
    }
    return a;
}

/* The resolver's order within a family; its first address has the first turn. */
static void connect_take_found(struct stream_connect *c, const struct addrinfo *found)
{
    int family = found->ai_family;
    const struct addrinfo *turns[] = {found, connect_find(found, family, false)};

    for (unsigned i = 0; c->n_addrs < CONNECT_ADDRS_MAX && (turns[0] != NULL || turns[1] != NULL);
         i ^= 1) {
        if (turns[i] != NULL) {
            memcpy(&c->addrs[c->n_addrs++], turns[i]->ai_addr, turns[i]->ai_addrlen);
            turns[i] = connect_find(turns[i]->ai_next, family, i == 0);
        }
    }
}

static void connect_lookup_cb(uv_getaddrinfo_t *req, int status, struct addrinfo *found)
{
    struct stream_connect *c = container_of(req, struct stream_connect, lookup);

    c->looking_up = false;
    if (found != NULL) {
        connect_take_found(c, found);
    }
    uv_freeaddrinfo(found);
    if (c->stream == NULL) {
        connect_free_if_idle(c);
    } else if (status != 0) {
        connect_fail(c, status);
    } else {
        connect_next(c);
    }
}

static void connect_add(struct stream_connect *c, const char *host)
{
    struct sockaddr_storage *at = &c->addrs[c->n_addrs];

    if (uv_ip4_addr(host, c->port, (struct sockaddr_in *)at) == 0 ||
        uv_ip6_addr(host, c->port, (struct sockaddr_in6 *)at) == 0) {
        c->n_addrs++;
    }
}

static void connect_add_path(struct stream_connect *c, const char *path)
{
    struct sockaddr_un *at = (struct sockaddr_un *)&c->addrs[c->n_addrs++];

    at->sun_family = AF_UNIX;
    (void)path_format(at->sun_path, sizeof at->sun_path, "%s", path);
}

/* Addresses that need no lookup; "localhost" is one so that it costs no worker thread. */
static void connect_add_known(struct stream_connect *c, const char *host)
{
    if (host[0] == '\0' || strcmp(host, "localhost") == 0) {
        connect_add(c, "127.0.0.1");
        connect_add(c, "::1");
    } else if (strchr(host, '/') != NULL) {
        connect_add_path(c, host);
    } else {
        connect_add(c, host);
    }
}

/* ---- the outside ---- */

int stream_connect_start(struct stream *s, const struct net_addr *addr)
{
    struct stream_connect *c = kvs_calloc(1, sizeof *c);
    struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    char port[8];

    if (c == NULL) {
        return KVS_E_NOMEM;
    }
    c->stream = s;
    c->port = addr->port;
    c->global_only = addr->global_only;
    (void)net_addr_text(addr, c->text);
    loop_task_init(&c->begin, connect_begin_cb);
    loop_timer_init(s->loop, &c->stagger, connect_stagger_cb);
    s->state = STREAM_RESOLVING;
    connect_add_known(c, addr->host);
    if (c->n_addrs > 0) {
        s->connect = c;
        loop_task_post(s->loop, &c->begin);
        return 0;
    }
    (void)snprintf(port, sizeof port, "%u", (unsigned)addr->port);
    if (uv_getaddrinfo(&s->loop->uv, &c->lookup, connect_lookup_cb, addr->host, port, &hints) !=
        0) {
        kvs_free(c);
        return KVS_E_NOMEM;
    }
    c->looking_up = true;
    s->connect = c;
    return 0;
}

int stream_give_up(struct stream *s)
{
    uv_os_fd_t fd = -1;
    int why;

    kvs_assert(s->state == STREAM_READY && s->tls == NULL && !s->reading);
    (void)uv_fileno((uv_handle_t *)&s->tcp, &fd);
    fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    why = errno;
    stream_close(s);
    errno = why;
    return fd;
}

void stream_connect_on(struct stream *waiting, int fd)
{
    struct stream_connect *c = kvs_calloc(1, sizeof *c);
    int err = UV_ENOMEM;

    if (c != NULL) {
        c->stream = waiting;
        c->attempts[0].fd = fd;
        c->next = 1;
        waiting->connect = c;
        err = attempt_watch(c, &c->attempts[0]);
    }
    if (err != 0) {
        (void)close(fd);
        stream_fail(waiting, KVS_E_CONNECT, uv_strerror(err));
    }
}

void stream_connect_cancel(struct stream *s)
{
    struct stream_connect *c = s->connect;

    if (c == NULL) {
        return;
    }
    s->connect = NULL;
    c->stream = NULL;
    loop_task_cancel(&c->begin);
    loop_timer_stop(&c->stagger);
    for (unsigned i = 0; i < c->next; i++) {
        if (c->attempts[i].trying) {
            (void)close(attempt_end(&c->attempts[i]));
        }
    }
    if (c->looking_up) {
        (void)uv_cancel((uv_req_t *)&c->lookup);
    }
    connect_free_if_idle(c);
}
