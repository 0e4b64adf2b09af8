#include "link.h"

#include <errno.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/path.h"
#include "files.h"

enum { PIECE_BYTES = 2048, UNSENT_MAX = 2 * WIRE_BODY_MAX, BACKLOG = 64 };

bool link_address(const char *path, struct sockaddr_un *ret_address)
{
    *ret_address = (struct sockaddr_un){.sun_family = AF_UNIX};
    errno = EINVAL;
    return path[0] != '\0' &&
           path_format(ret_address->sun_path, sizeof ret_address->sun_path, "%s", path);
}

static int new_socket(void)
{
    return socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}

int link_connect(const char *path)
{
    struct sockaddr_un address;
    int fd = link_address(path, &address) ? new_socket() : -1;

    if (fd >= 0 && connect(fd, (struct sockaddr *)&address, sizeof address) != 0) {
        files_close(&fd);
    }
    return fd;
}

int link_listen(const char *path)
{
    struct sockaddr_un address;
    int fd = link_address(path, &address) ? new_socket() : -1;

    /* The file gets the socket's mode, so there is no moment in which others may connect. */
    if (fd >= 0 &&
        (fchmod(fd, 0600) != 0 || bind(fd, (struct sockaddr *)&address, sizeof address) != 0 ||
         listen(fd, BACKLOG) != 0)) {
        files_close(&fd);
    }
    return fd;
}

void link_end(struct link *l)
{
    (void)shutdown(l->watch.fd, SHUT_RDWR);
}

static void flush(struct link *l)
{
    ssize_t n = 0;

    while (l->out.len > 0 && (n = send(l->watch.fd, l->out.data, l->out.len, MSG_NOSIGNAL)) > 0) {
        buf_consume(&l->out, (size_t)n);
    }
    if ((n < 0 && errno != EAGAIN) || l->out.len > UNSENT_MAX) {
        link_end(l);
        l->out.len = 0;
    }
    if (l->out.len == 0) {
        buf_fini(&l->out);
        buf_init(&l->out);
    }
}

void link_send(struct link *l, const struct wire_frame *frame)
{
    wire_put_frame(&l->out, frame);
    flush(l);
}

/* False if the connection has ended, or a frame is too long. */
static bool receive(struct link *l)
{
    struct wire_frame frame;
    ssize_t n;
    int len = 0;

    while (len >= 0 && (n = read(l->watch.fd, buf_reserve(&l->in, PIECE_BYTES), PIECE_BYTES)) > 0) {
        l->in.len += (size_t)n;
        while ((len = wire_read_frame(buf_view(&l->in), &frame)) > 0) {
            l->received(l, &frame);
            buf_consume(&l->in, (size_t)len);
        }
    }
    return len >= 0 && n < 0 && errno == EAGAIN;
}

static void link_ready(struct watch *w)
{
    struct link *l = container_of(w, struct link, watch);
    bool is_open;

    flush(l);
    is_open = receive(l);
    if (!is_open || l->in.len == 0) {
        buf_fini(&l->in);
        buf_init(&l->in);
    }
    if (!is_open) {
        buf_fini(&l->out);
        buf_init(&l->out);
        watch_close(&l->watch);
        l->closed(l);
    }
}

void link_open(struct link *l, int fd)
{
    watch_open(&l->watch, fd, link_ready);
}
