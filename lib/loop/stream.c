/* Streams: reading, the one write per turn, and the way to their end. */
#include "loop/stream.h"

#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <sys/ioctl.h>

#include <linux/sockios.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/unzeroed.h"
#include "base/view.h"
#include "loop/stream_half.h"
#include "loop/stream_int.h"
#include "base/fork.h"

struct stream *stream_alloc(struct loop *l, const struct stream_ops *ops, void *ctx)
{
    struct stream *s = kvs_calloc(1, sizeof *s);

    if (s == NULL) {
        return NULL;
    }
    s->loop = l;
    s->ops = ops;
    s->ctx = ctx;
    s->peer.alpn = "";
    list_init(&s->dirty);
    (void)uv_tcp_init(&l->uv, &s->tcp); /* makes no socket yet, so cannot fail */
    l->n_streams++;
    return s;
}

/* ---- the end ---- */

static void stream_closed_cb(uv_handle_t *handle)
{
    struct stream *s = container_of((uv_tcp_t *)handle, struct stream, tcp);
    const struct stream_ops *ops = s->ops;

    stream_queue_fini(&s->out);
    if (ops != NULL) {
        ops->on_close(s->ctx, s->err, s->text);
    }
    stream_tls_free(s);
    s->loop->n_streams--;
    kvs_free(s);
}

int stream_take_socket(struct stream *s, int fd)
{
    int err = uv_tcp_open(&s->tcp, fd);

    if (err != 0) {
        (void)close(fd);
    } else if (s->loop->closes_in_forks) {
        fork_closes(fd);
    }
    return err;
}

void stream_fail(struct stream *s, int err, const char *text)
{
    uv_os_fd_t fd;

    if (s->state == STREAM_CLOSING) {
        return;
    }
    s->err = err;
    (void)snprintf(s->text, sizeof s->text, "%s", text);
    s->state = STREAM_CLOSING;
    list_remove(&s->dirty);
    if (s->tls != NULL) {
        (void)loop_job_cancel(&s->tls->job);
    }
    loop_timer_stop(&s->timer);
    stream_connect_cancel(s);
    if (uv_fileno((uv_handle_t *)&s->tcp, &fd) == 0) {
        fork_keeps(fd);
    }
    uv_close((uv_handle_t *)&s->tcp, stream_closed_cb);
}

void stream_close(struct stream *s)
{
    loop_assert_owner(s->loop);
    stream_fail(s, 0, "closed");
}

/* `queue` is SIOCINQ or SIOCOUTQ. */
static bool stream_kernel_holds(const struct stream *s, unsigned long queue)
{
    uv_os_fd_t fd;
    int n = 0;

    return uv_fileno((const uv_handle_t *)&s->tcp, &fd) == 0 && ioctl(fd, queue, &n) == 0 && n > 0;
}

bool stream_has_untaken(const struct stream *s)
{
    return stream_queued(s) > 0 || stream_kernel_holds(s, SIOCOUTQ);
}

bool stream_has_unread(const struct stream *s)
{
    return stream_kernel_holds(s, SIOCINQ);
}

static void stream_timeout_cb(struct loop_timer *t)
{
    struct stream *s = container_of(t, struct stream, timer);

    if (s->state == STREAM_HANDSHAKE) {
        stream_fail(s, KVS_E_TIMEOUT, "TLS handshake timed out");
    } else if (s->patient && stream_has_untaken(s)) {
        loop_timer_start(&s->timer, CLOSE_FLUSH_TIMEOUT_MS);
    } else {
        stream_fail(s, 0, "closed");
    }
}

void stream_close_flush(struct stream *s)
{
    loop_assert_owner(s->loop);
    if (s->state != STREAM_READY || s->mute) {
        stream_close(s);
        return;
    }
    s->state = STREAM_ENDING;
    loop_timer_init(s->loop, &s->timer, stream_timeout_cb);
    loop_timer_start(&s->timer, CLOSE_FLUSH_TIMEOUT_MS);
    stream_mark_dirty(s);
}

void stream_close_taken(struct stream *s)
{
    s->patient = true;
    stream_close_flush(s);
}

/* ---- reading ---- */

static void stream_alloc_cb(uv_handle_t *handle, size_t hint, uv_buf_t *buf)
{
    struct stream *s = container_of((uv_tcp_t *)handle, struct stream, tcp);

    (void)hint;
    /* Without room, libuv skips the read and reports UV_ENOBUFS. */
    *buf = uv_buf_init((char *)loop_read_begin(s->loop),
                       stream_tls_defer_read(s) ? 0 : READ_BUFFER_BYTES);
}

void stream_allow_half_close(struct stream *s, void (*on_peer_end)(void *ctx))
{
    s->on_peer_end = on_peer_end;
}

void stream_read_failed(struct stream *s, int err)
{
    if (err == UV_EOF && s->on_peer_end != NULL && !s->shutting_down) {
        s->peer_has_ended = true;
        s->on_peer_end(s->ctx);
        return;
    }
    stream_tls_catch_up(s);
    stream_fail(s, err == UV_EOF ? 0 : KVS_E_CLOSED, uv_strerror(err));
}

/* Every TLS connection begins with a record of a handshake, which no HTTP request does. */
static void stream_tell_apart(struct stream *s, uint8_t first)
{
    s->clear_too = false;
    if (first != TLS_FIRST_BYTE) {
        stream_tls_free(s);
        s->peer.tls = false;
        stream_opened(s);
    }
}

static void stream_input(struct stream *s, ssize_t n, const uv_buf_t *buf)
{
    if (n == 0 || (n == UV_ENOBUFS && buf->len == 0) || s->state == STREAM_CLOSING) {
        return;
    }
    if (n < 0) {
        stream_read_failed(s, (int)n);
        return;
    }
    s->loop->totals.received_bytes += (uint64_t)n;
    if (s->state == STREAM_ENDING) {
        return; /* nobody listens any more */
    }
    if (s->clear_too) {
        stream_tell_apart(s, (uint8_t)buf->base[0]);
    }
    if (s->state == STREAM_CLOSING) {
        return;
    }
    if (s->tls != NULL) {
        stream_tls_input(s, (const uint8_t *)buf->base, (size_t)n);
    } else {
        s->ops->on_data(s->ctx, view_make(buf->base, (size_t)n));
    }
}

static void stream_read_cb(uv_stream_t *uv, ssize_t n, const uv_buf_t *buf)
{
    struct stream *s = container_of((uv_tcp_t *)uv, struct stream, tcp);
    struct loop *l = s->loop;

    loop_read_limit(l, n > 0 ? (size_t)n : 0);
    stream_input(s, n, buf);
    loop_read_limit(l, 0);
}

static void stream_read_start(struct stream *s)
{
    int err;

    if (s->reading || s->peer_has_ended || s->state == STREAM_CLOSING) {
        return;
    }
    err = uv_read_start((uv_stream_t *)&s->tcp, stream_alloc_cb, stream_read_cb);
    if (err != 0) {
        stream_fail(s, KVS_E_CLOSED, uv_strerror(err));
        return;
    }
    s->reading = true;
}

void stream_pause(struct stream *s)
{
    s->paused = true;
    if (s->reading && s->state == STREAM_READY) {
        (void)uv_read_stop((uv_stream_t *)&s->tcp);
        s->reading = false;
    }
}

void stream_resume(struct stream *s)
{
    s->paused = false;
    if (s->state == STREAM_READY) {
        stream_read_start(s);
    }
}

/* ---- writing ---- */

void stream_mark_dirty(struct stream *s)
{
    if (s->state != STREAM_CLOSING && list_empty(&s->dirty)) {
        list_push_back(&s->loop->dirty_streams, &s->dirty);
    }
}

static bool stream_may_write(const struct stream *s)
{
    return s->state != STREAM_CLOSING && s->state != STREAM_ENDING && !s->mute;
}

void stream_hear_out(struct stream *s)
{
    s->hears_out = true;
}

/* Called before the queue shrinks: an owner that has seen it full waits for on_writable. */
static void stream_note_high(struct stream *s)
{
    s->was_high = s->was_high || stream_queued(s) >= STREAM_QUEUE_HIGH;
}

static void stream_write_failed(struct stream *s, int err)
{
    if (!s->hears_out || s->state != STREAM_READY) {
        stream_fail(s, err == UV_ENOMEM ? KVS_E_NOMEM : KVS_E_CLOSED, uv_strerror(err));
        return;
    }
    s->mute = true;
    stream_note_high(s);
    stream_queue_consume(&s->out, s->out.bytes);
    if (s->tls != NULL) {
        buf_clear(&s->tls->cipher);
    }
}

static void stream_written(struct stream *s, size_t len)
{
    stream_note_high(s);
    if (s->tls != NULL) {
        buf_consume(&s->tls->cipher, len);
    } else {
        stream_queue_consume(&s->out, len);
    }
    s->loop->totals.sent_bytes += len;
}

static void stream_write_cb(uv_write_t *req, int status)
{
    struct stream *s = container_of(req, struct stream, write);
    size_t len = s->write_len;

    s->write_len = 0;
    if (s->state == STREAM_CLOSING) {
        return;
    }
    if (status != 0) {
        stream_write_failed(s, status);
    } else {
        stream_written(s, len);
    }
    stream_mark_dirty(s);
}

static unsigned stream_bufs(const struct stream *s, uv_buf_t *bufs)
{
    if (s->tls == NULL) {
        return stream_queue_peek(&s->out, bufs, FLUSH_BUFS_MAX);
    }
    if (s->tls->cipher.len == 0) {
        return 0;
    }
    bufs[0] = uv_buf_init((char *)s->tls->cipher.data, (unsigned)s->tls->cipher.len);
    return 1;
}

/* Leaves the rest to libuv, which waits until the socket takes it. */
static void stream_write_rest(struct stream *s, const uv_buf_t *bufs, unsigned n)
{
    int err;

    s->write_len = 0;
    for (unsigned i = 0; i < n; i++) {
        s->write_len += bufs[i].len;
    }
    s->loop->totals.n_writes++;
    err = uv_write(&s->write, (uv_stream_t *)&s->tcp, bufs, n, stream_write_cb);
    if (err != 0) {
        s->write_len = 0;
        stream_write_failed(s, err);
    }
}

/* Returns true if it wrote something and there may be more. */
static bool stream_write_some(struct stream *s)
{
    KVS_UNZEROED uv_buf_t bufs[FLUSH_BUFS_MAX];
    unsigned n;
    int written;

    if (s->tls != NULL && !stream_tls_fill(s)) {
        return false;
    }
    n = stream_bufs(s, bufs);
    if (n == 0) {
        if (s->tls != NULL && s->tls->cipher.capacity > TLS_KEPT_BYTES) {
            buf_fini(&s->tls->cipher);
            buf_init(&s->tls->cipher);
        }
        return false;
    }
    s->loop->totals.n_writes++;
    written = uv_try_write((uv_stream_t *)&s->tcp, bufs, n);
    if (written == UV_EAGAIN) {
        stream_write_rest(s, bufs, n);
        return false;
    }
    if (written < 0) {
        stream_write_failed(s, written);
        return false;
    }
    stream_written(s, (size_t)written);
    return true;
}

static void stream_shutdown_cb(uv_shutdown_t *req, int status)
{
    (void)status;
    kvs_free(req);
}

/* All is written: ends our direction, then waits for the peer's end, so that unread input does not
 * turn our last bytes into a reset. */
static void stream_end(struct stream *s)
{
    uv_shutdown_t *req;

    if (s->shutting_down) {
        return;
    }
    if (s->peer_has_ended) {
        stream_close(s);
        return;
    }
    s->shutting_down = true;
    req = kvs_malloc(sizeof *req);
    if (req == NULL || uv_shutdown(req, (uv_stream_t *)&s->tcp, stream_shutdown_cb) != 0) {
        kvs_free(req);
        stream_close(s);
        return;
    }
    stream_read_start(s);
}

static void stream_flush(struct stream *s)
{
    if (s->state < STREAM_HANDSHAKE || s->write_len > 0 || s->mute) {
        return;
    }
    while (stream_write_some(s)) {
    }
    if (s->state == STREAM_CLOSING || s->write_len > 0) {
        return;
    }
    if (s->state != STREAM_ENDING || stream_queued(s) > 0) {
        return;
    }
    if (s->tls != NULL && stream_tls_shutdown(s)) {
        stream_mark_dirty(s); /* the goodbye itself has to leave */
        return;
    }
    stream_end(s);
}

void loop_flush_streams(struct loop *l)
{
    struct list dirty;

    list_init(&dirty);
    list_splice_back(&dirty, &l->dirty_streams);
    if (l->workers != NULL && dirty.next != dirty.prev) {
        streams_send_in_parallel(l, &dirty);
    }
    for (struct list *node = list_pop_front(&dirty); node != NULL; node = list_pop_front(&dirty)) {
        struct stream *s = list_entry(node, struct stream, dirty);

        stream_flush(s);
        if (s->was_high && s->state == STREAM_READY && stream_queued(s) < STREAM_QUEUE_LOW) {
            s->was_high = false;
            if (s->ops->on_writable != NULL) {
                s->ops->on_writable(s->ctx);
            }
        }
    }
}

int stream_write(struct stream *s, const void *data, size_t len)
{
    int err;

    if (!stream_may_write(s)) {
        return KVS_E_CLOSED;
    }
    err = len > 0 ? stream_queue_copy(&s->out, s->loop, data, len) : 0;
    stream_mark_dirty(s);
    return err;
}

int stream_write_owned(
    struct stream *s, const void *data, size_t len, stream_release_fn release, void *owner)
{
    int err;

    if (!stream_may_write(s)) {
        return KVS_E_CLOSED;
    }
    err = stream_queue_owned(&s->out, data, len, release, owner);
    stream_mark_dirty(s);
    return err;
}

static void stream_release_rcbuf(void *owner)
{
    rcbuf_unref(owner);
}

int stream_write_ref(struct stream *s, struct rcbuf *owner, const void *data, size_t len)
{
    int err = stream_write_owned(s, data, len, stream_release_rcbuf, rcbuf_ref(owner));

    if (err != 0) {
        rcbuf_unref(owner);
    }
    return err;
}

size_t stream_queued(const struct stream *s)
{
    return s->out.bytes + (s->tls != NULL ? s->tls->cipher.len : 0);
}

/* ---- the beginning ---- */

static void stream_fill_address(struct stream *s)
{
    struct sockaddr_storage addr;
    int len = sizeof addr;
    char host[INET6_ADDRSTRLEN];

    if (uv_tcp_getpeername(&s->tcp, (struct sockaddr *)&addr, &len) != 0) {
        return;
    }
    if (addr.ss_family == AF_UNIX) {
        (void)snprintf(s->peer.address, sizeof s->peer.address, "unix");
    } else if (addr.ss_family == AF_INET6) {
        const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)&addr;
        bool mapped = IN6_IS_ADDR_V4MAPPED(&in6->sin6_addr); /* IPv4 on a socket for both */

        (void)uv_inet_ntop(mapped ? AF_INET : AF_INET6, &in6->sin6_addr.s6_addr[mapped ? 12 : 0],
                           host, sizeof host);
        (void)snprintf(s->peer.address, sizeof s->peer.address, mapped ? "%s:%u" : "[%s]:%u", host,
                       (unsigned)ntohs(in6->sin6_port));
    } else {
        const struct sockaddr_in *in = (const struct sockaddr_in *)&addr;

        (void)uv_ip4_name(in, host, sizeof host);
        (void)snprintf(s->peer.address, sizeof s->peer.address, "%s:%u", host,
                       (unsigned)ntohs(in->sin_port));
    }
}

void stream_opened(struct stream *s)
{
    s->state = STREAM_READY;
    loop_timer_stop(&s->timer);
    if (s->out.bytes > 0) {
        stream_mark_dirty(s);
    }
    if (s->ops->on_open != NULL) {
        s->ops->on_open(s->ctx);
    }
    if (s->paused && s->state == STREAM_READY) {
        stream_pause(s);
    }
}

/* Without this a peer whose machine went away is never missed by those who only listen to it. */
static void stream_keep_alive(struct stream *s)
{
    const int interval_s = 15;
    uv_os_fd_t fd;

    if (uv_tcp_keepalive(&s->tcp, 1, (unsigned)interval_s) == 0 &&
        uv_fileno((uv_handle_t *)&s->tcp, &fd) == 0) {
        (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof interval_s);
    }
}

/* The socket is connected: starts reading, and TLS if there is any. */
static void stream_begin(struct stream *s)
{
    int err;

    (void)uv_tcp_nodelay(&s->tcp, 1);
    stream_keep_alive(s);
    stream_fill_address(s);
    if (s->tls == NULL) {
        stream_opened(s);
        if (s->state == STREAM_READY && !s->paused) {
            stream_read_start(s);
        }
        return;
    }
    err = stream_tls_connected(s);
    if (err != 0) {
        stream_fail(s, err, err == KVS_E_TLS ? "the TLS server name is too long" : "out of memory");
        return;
    }
    s->state = STREAM_HANDSHAKE;
    loop_timer_init(s->loop, &s->timer, stream_timeout_cb);
    loop_timer_start(&s->timer, TLS_HANDSHAKE_TIMEOUT_MS);
    stream_read_start(s);
    if (s->state == STREAM_HANDSHAKE) {
        stream_tls_handshake(s);
    }
}

void stream_connected(struct stream *s)
{
    stream_begin(s);
}

/* The kernel would take megabytes for a client that does not read: all of it encrypted in vain, and
 * outside the owner's budgets. */
static void stream_limit_unsent(struct stream *s)
{
    const int bytes = STREAM_QUEUE_HIGH / 2;
    uv_os_fd_t fd;

    if (uv_fileno((uv_handle_t *)&s->tcp, &fd) == 0) {
        (void)setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes);
    }
}

int stream_accepted(struct stream *s, struct tls_context *tls, const char *alpn, bool clear_too)
{
    int err = 0;

    s->state = STREAM_CONNECTING;
    s->clear_too = clear_too && tls != NULL;
    if (tls != NULL) {
        stream_limit_unsent(s);
        err = stream_tls_start(s, tls, alpn, NULL);
    }
    if (err != 0) {
        stream_fail(s, err, "out of memory");
    }
    return err;
}

void stream_set_ops(struct stream *s, const struct stream_ops *ops, void *ctx)
{
    loop_assert_owner(s->loop);
    kvs_assert(s->ops == NULL && ops->on_data != NULL && ops->on_close != NULL);
    s->ops = ops;
    s->ctx = ctx;
    if (s->state != STREAM_CLOSING) {
        stream_begin(s);
    }
}

int stream_connect(struct loop *l,
                   const struct net_addr *addr,
                   struct tls_context *tls,
                   const char *alpn,
                   const struct stream_ops *ops,
                   void *ctx,
                   struct stream **ret_stream)
{
    struct stream *s;
    int err = 0;

    loop_assert_owner(l);
    kvs_assert(ops->on_data != NULL && ops->on_close != NULL);
    if (l->isolated_clock != NULL) {
        return KVS_E_CONNECT;
    }
    s = stream_alloc(l, NULL, NULL);
    if (s == NULL) {
        return KVS_E_NOMEM;
    }
    if (tls != NULL) {
        err = stream_tls_start(s, tls, alpn, addr->host);
    }
    if (err == 0) {
        err = stream_connect_start(s, addr);
    }
    if (err != 0) {
        stream_fail(s, err, "out of memory"); /* without ops: nobody is told */
        return err;
    }
    s->ops = ops;
    s->ctx = ctx;
    *ret_stream = s;
    return 0;
}

const struct stream_peer *stream_peer(const struct stream *s)
{
    return &s->peer;
}

const struct stream_totals *loop_stream_totals(const struct loop *l)
{
    return &l->totals;
}
