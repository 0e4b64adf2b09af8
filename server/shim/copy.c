#include "copy.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "files.h"

enum { PIECE_BYTES = 16 * 1024, PIECES_AT_ONCE = 8, PAUSE_MAX_MS = 1000, LINGER_MAX_MS = 100 };

static void pump(struct copy *c);

void copy_init(struct copy *c, void (*ended)(struct copy *c), void *owner)
{
    *c = (struct copy){.own_reader = -1, .ended = ended, .owner = owner};
}

void copy_stop(struct copy *c)
{
    watch_close(&c->from);
    watch_close(&c->to);
    files_close(&c->own_reader);
    timer_stop(&c->timer);
    buf_fini(&c->unwritten);
    buf_init(&c->unwritten);
}

/* The number of bytes that need not be written again. */
static size_t write_some(const struct copy *c, const void *data, size_t len)
{
    ssize_t n = watch_is_open(&c->to) ? write(c->to.fd, data, len) : (ssize_t)len;

    return n >= 0 ? (size_t)n : errno == EAGAIN ? 0 : len;
}

/* Even a write that fails makes a terminal report its state again, so it must not just be tried. */
static bool has_room(const struct copy *c)
{
    struct pollfd to = {.fd = c->to.fd, .events = POLLOUT};

    return !watch_is_open(&c->to) || poll(&to, 1, 0) < 0 || (to.revents & (POLLOUT | POLLERR)) != 0;
}

static bool flush(struct copy *c)
{
    size_t n = 1;

    while (c->unwritten.len > 0 && n > 0) {
        n = has_room(c) ? write_some(c, c->unwritten.data, c->unwritten.len) : 0;
        buf_consume(&c->unwritten, n);
    }
    if (n > 0) {
        buf_fini(&c->unwritten);
        buf_init(&c->unwritten);
    }
    return n > 0;
}

static void pump_due(struct timer *t)
{
    pump(container_of(t, struct copy, timer));
}

static uint64_t waiting_in(int fd)
{
    int n = 0;

    return ioctl(fd, FIONREAD, &n) == 0 ? (uint64_t)n : 0;
}

/* A FIFO loses its data with its last descriptor, and containerd may be down. No event tells that
 * a FIFO has become empty. */
static void end_once_read(struct copy *c)
{
    if (!c->is_hurried && waiting_in(c->own_reader) > 0) {
        c->pause_ms = c->pause_ms < LINGER_MAX_MS / 2 ? 2 * c->pause_ms + 1 : LINGER_MAX_MS;
        timer_start(&c->timer, c->pause_ms, pump_due);
        return;
    }
    copy_stop(c);
    c->ended(c);
}

/* A terminal answers EIO while no process has it open, but one may open it again. */
static void pump(struct copy *c)
{
    uint8_t piece[PIECE_BYTES];

    for (int i = 0; i < PIECES_AT_ONCE; i++) {
        ssize_t n;
        size_t written;

        if (c->fifo != NULL || !flush(c)) {
            return;
        }
        n = read(c->from.fd, piece, sizeof piece);
        if (n < 0 && (errno == EAGAIN || errno == EIO) && !c->ends_when_empty) {
            return;
        }
        if (n <= 0) {
            end_once_read(c);
            return;
        }
        c->n_read += (uint64_t)n;
        written = write_some(c, piece, (size_t)n);
        if (written < (size_t)n) {
            buf_append(&c->unwritten, piece + written, (size_t)n - written);
        }
    }
    timer_start(&c->timer, 0, pump_due); /* other streams and calls get their turn first */
}

static void from_ready(struct watch *w)
{
    pump(container_of(w, struct copy, from));
}

static void to_ready(struct watch *w)
{
    pump(container_of(w, struct copy, to));
}

void copy_start(struct copy *c, int from, int to)
{
    watch_open(&c->from, from, from_ready);
    watch_open(&c->to, to, to_ready);
    timer_start(&c->timer, 0, pump_due);
}

/* containerd opens its end at its own pace. Data would be lost if the FIFO were written and closed
 * before that. If it has been removed, the output is dropped. */
static void open_fifo(struct timer *t)
{
    struct copy *c = container_of(t, struct copy, timer);
    int fd = open(c->fifo, O_WRONLY | O_NONBLOCK | O_CLOEXEC);

    if (fd < 0 && errno != ENOENT) {
        c->pause_ms = c->pause_ms < PAUSE_MAX_MS ? 2 * c->pause_ms + 1 : c->pause_ms;
        timer_start(t, c->pause_ms, open_fifo);
        return;
    }
    if (fd >= 0) {
        watch_open(&c->to, fd, to_ready);
        c->own_reader = open(c->fifo, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    }
    c->fifo = NULL;
    c->pause_ms = 0;
    timer_start(t, 0, pump_due);
}

void copy_start_to_fifo(struct copy *c, int from, const char *fifo)
{
    c->fifo = fifo;
    watch_open(&c->from, from, from_ready);
    open_fifo(&c->timer);
}

void copy_finish(struct copy *c)
{
    c->ends_when_empty = true;
    if (copy_runs(c) && c->fifo == NULL) {
        timer_start(&c->timer, 0, pump_due);
    }
}

uint64_t copy_produced(const struct copy *c)
{
    return c->n_read + (copy_runs(c) ? waiting_in(c->from.fd) : 0);
}

uint64_t copy_delivered(const struct copy *c, const char *fifo)
{
    int fd = open(fifo, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    uint64_t held = c->unwritten.len + waiting_in(fd);

    files_close(&fd);
    return c->n_read > held ? c->n_read - held : 0; /* two copies may share the FIFO */
}
