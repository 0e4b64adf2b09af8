#include "loop/channel.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/must.h"
#include "base/view.h"
#include "loop/loop_int.h"

enum { FULL_BYTES = 8 << 20, FULL_FDS = 1024, KEPT_BYTES = 16 * 1024, SHRINK_MS = 1000 };

struct head {
    uint16_t type;
    uint16_t has_fd;
    uint32_t number;
    uint64_t id;
    uint64_t len;
};

/* A descriptor travels with the first byte of its message, or earlier. */
struct enclosure {
    uint64_t at; /* of that byte, among all that are ever sent */
    int fd;
};

union control {
    struct cmsghdr head;
    char room[CMSG_SPACE(sizeof(int))];
};

struct channel {
    uv_poll_t poll;
    int events;
    int socket;
    struct loop *loop;
    struct channel_owner owner;
    size_t bytes_max;
    bool is_parent;
    bool is_over;
    struct loop_hook flush;
    struct loop_timer shrink;
    struct buf in;
    struct buf out;
    size_t out_at;
    uint64_t sent_bytes;
    struct buf fds; /* struct enclosure: those to send in a parent, those received in a child */
};

static size_t channel_queued(const struct channel *c)
{
    return c->out.len - c->out_at;
}

static size_t channel_count_fds(const struct channel *c)
{
    return c->fds.len / sizeof(struct enclosure);
}

static const struct enclosure *channel_fds(const struct channel *c)
{
    return (const void *)c->fds.data;
}

static int channel_pop_fd(struct channel *c)
{
    int fd = channel_fds(c)->fd;

    buf_consume(&c->fds, sizeof(struct enclosure));
    return fd;
}

bool channel_is_full(const struct channel *c)
{
    return channel_queued(c) >= FULL_BYTES || channel_count_fds(c) >= FULL_FDS;
}

static bool channel_reads(const struct channel *c)
{
    return !c->is_over && !(c->is_parent && channel_is_full(c));
}

static void channel_lose(struct channel *c, const char *why)
{
    if (!c->is_over) {
        c->is_over = true;
        (void)uv_poll_stop(&c->poll);
        c->owner.on_lost(c->owner.ctx, why);
    }
}

/* ---- receiving ---- */

static void channel_deliver(struct channel *c)
{
    struct head h;
    size_t at = 0;

    while (channel_reads(c) && c->in.len - at >= sizeof h) {
        struct channel_message m;

        memcpy(&h, c->in.data + at, sizeof h);
        if (h.len > c->bytes_max || (h.has_fd != 0 && c->is_parent)) {
            channel_lose(c, "has sent an invalid message");
            break;
        }
        if (h.len > c->in.len - at - sizeof h) {
            break;
        }
        m = (struct channel_message){h.type, h.number, h.id, {c->in.data + at + sizeof h, h.len}};
        at += sizeof h + h.len;
        if (!c->owner.on_message(c->owner.ctx, &m, h.has_fd != 0 ? channel_pop_fd(c) : -1)) {
            channel_lose(c, "has sent an invalid message");
        }
    }
    if (at > 0) {
        buf_consume(&c->in, at);
    }
}

/* A parent leaves no room for descriptors, so the kernel discards them. */
static void channel_read(struct channel *c)
{
    union control control = {.room = {0}};
    struct iovec room = {loop_read_begin(c->loop), READ_BUFFER_BYTES};
    struct msghdr m = {.msg_iov = &room,
                       .msg_iovlen = 1,
                       .msg_control = c->is_parent ? NULL : &control,
                       .msg_controllen = c->is_parent ? 0 : sizeof control};
    ssize_t n = recvmsg(c->socket, &m, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    struct enclosure got = {.fd = -1};

    if (n <= 0) {
        if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
            channel_lose(c, "has ended");
        }
        return;
    }
    if (m.msg_controllen >= CMSG_LEN(sizeof got.fd)) {
        memcpy(&got.fd, control.room + CMSG_LEN(0), sizeof got.fd);
    }
    if (!c->is_parent && (got.fd >= 0 || (m.msg_flags & MSG_CTRUNC) != 0)) {
        buf_append(&c->fds, &got, sizeof got);
    }
    buf_append(&c->in, room.iov_base, (size_t)n);
    loop_read_limit(c->loop, 0);
}

/* ---- sending ---- */

static bool channel_write_some(struct channel *c)
{
    size_t n_fds = c->is_parent ? channel_count_fds(c) : 0;
    union control control = {.room = {0}};
    struct iovec bytes = {c->out.data + c->out_at,
                          n_fds > 1 ? channel_fds(c)[1].at - c->sent_bytes : channel_queued(c)};
    struct msghdr m = {.msg_iov = &bytes, .msg_iovlen = 1};
    ssize_t n;

    if (n_fds > 0) {
        control.head.cmsg_len = CMSG_LEN(sizeof(int));
        control.head.cmsg_level = SOL_SOCKET;
        control.head.cmsg_type = SCM_RIGHTS;
        memcpy(control.room + CMSG_LEN(0), &channel_fds(c)->fd, sizeof(int));
        m.msg_control = &control;
        m.msg_controllen = sizeof control;
    }
    n = sendmsg(c->socket, &m, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (n < 0) {
        if (errno != EAGAIN && errno != EINTR) {
            channel_lose(c, errno == EPIPE ? "has ended" : "cannot be written to");
        }
        return false;
    }
    if (n_fds > 0) {
        (void)close(channel_pop_fd(c));
    }
    c->out_at += (size_t)n;
    c->sent_bytes += (size_t)n;
    if (c->out_at > c->out.len / 2) {
        buf_consume(&c->out, c->out_at);
        c->out_at = 0;
    }
    return true;
}

void channel_send(struct channel *c, struct channel_message m, int fd)
{
    const struct head h = {(uint16_t)m.type, fd >= 0, m.number, m.id, m.bytes.len};
    const struct enclosure enclosure = {c->sent_bytes + channel_queued(c), fd};

    kvs_assert(fd < 0 || c->is_parent);
    if (c->is_over) {
        if (fd >= 0) {
            (void)close(fd);
        }
        return;
    }
    if (fd >= 0) {
        buf_append(&c->fds, &enclosure, sizeof enclosure);
    }
    buf_append(&c->out, &h, sizeof h);
    buf_append_view(&c->out, m.bytes);
    loop_hook_mark(&c->flush);
}

/* ---- turns ---- */

static void channel_ready_cb(uv_poll_t *poll, int status, int events)
{
    struct channel *c = container_of(poll, struct channel, poll);

    loop_hook_mark(&c->flush);
    if (status != 0) {
        channel_lose(c, "has ended");
    } else if ((events & UV_READABLE) != 0 && channel_reads(c)) {
        channel_read(c);
        channel_deliver(c);
    }
}

static void channel_flush(struct loop_hook *hook)
{
    struct channel *c = container_of(hook, struct channel, flush);
    int events;

    while (!c->is_over && channel_queued(c) > 0 && channel_write_some(c)) {
    }
    channel_deliver(c);
    if (c->is_over) {
        return;
    }
    events = (channel_reads(c) ? UV_READABLE : 0) | (channel_queued(c) > 0 ? UV_WRITABLE : 0);
    if (events != c->events) {
        c->events = events;
        (void)uv_poll_start(&c->poll, events, channel_ready_cb); /* cannot fail after init */
    }
    if (!c->shrink.active && c->in.capacity + c->out.capacity > KEPT_BYTES) {
        loop_timer_start(&c->shrink, SHRINK_MS);
    }
}

static void channel_shrink(struct loop_timer *t)
{
    struct channel *c = container_of(t, struct channel, shrink);

    if (c->in.len == 0 && c->out.len == 0) {
        kvs_free(buf_take(&c->in).data);
        kvs_free(buf_take(&c->out).data);
    }
}

/* ---- life ---- */

struct channel *channel_to_parent(struct loop *l, int socket, struct channel_owner owner)
{
    struct channel *c = kvs_malloc(sizeof *c);

    *c = (struct channel){.socket = socket, .loop = l, .owner = owner, .bytes_max = SIZE_MAX};
    must(uv_poll_init(&l->uv, &c->poll, socket));
    loop_timer_init(l, &c->shrink, channel_shrink);
    loop_hook_init(l, &c->flush, LOOP_PHASE_FLUSH, channel_flush);
    loop_hook_mark(&c->flush);
    return c;
}

struct channel *
channel_to_child(struct loop *l, int socket, size_t bytes_max, struct channel_owner owner)
{
    struct channel *c = channel_to_parent(l, socket, owner);

    c->is_parent = true;
    c->bytes_max = bytes_max;
    return c;
}

static void channel_closed_cb(uv_handle_t *handle)
{
    struct channel *c = container_of((uv_poll_t *)handle, struct channel, poll);

    while (c->fds.len > 0) {
        (void)close(channel_pop_fd(c));
    }
    buf_fini(&c->fds);
    buf_fini(&c->in);
    buf_fini(&c->out);
    kvs_free(c);
}

void channel_close(struct channel *c)
{
    c->is_over = true;
    loop_hook_fini(&c->flush);
    loop_timer_stop(&c->shrink);
    uv_close((uv_handle_t *)&c->poll, channel_closed_cb);
    (void)shutdown(c->socket, SHUT_RDWR);
}
