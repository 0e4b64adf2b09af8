#include "loop/stream_pair.h"

#include <sys/socket.h>
#include <unistd.h>

#include "loop/stream_int.h"

int stream_await(struct loop *l,
                 const char *host,
                 struct tls_context *tls,
                 const char *alpn,
                 const struct stream_ops *ops,
                 void *ctx,
                 struct stream **ret_stream)
{
    struct stream *s = stream_alloc(l, NULL, NULL);
    int err;

    if (s == NULL) {
        return KVS_E_NOMEM;
    }
    s->state = STREAM_CONNECTING;
    err = tls == NULL ? 0 : stream_tls_start(s, tls, alpn, host);
    if (err != 0) {
        stream_fail(s, err, "out of memory"); /* it has no callbacks yet */
        return err;
    }
    s->ops = ops;
    s->ctx = ctx;
    *ret_stream = s;
    return 0;
}

/* Takes `fd` over, also on failure. */
static bool stream_adopt(struct stream *s, int fd)
{
    if (stream_take_socket(s, fd) != 0) {
        return false;
    }
    return true;
}

static bool streams_join(struct stream *a, struct stream *b)
{
    int fds[2];
    bool first;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) != 0) {
        return false;
    }
    first = stream_adopt(a, fds[0]);
    return stream_adopt(b, fds[1]) && first;
}

int stream_pair(struct stream *waiting,
                const struct stream_ops *ops,
                void *ctx,
                struct stream **ret_carrier)
{
    struct stream *carrier = stream_alloc(waiting->loop, NULL, NULL);

    if (carrier == NULL) {
        return KVS_E_NOMEM;
    }
    carrier->state = STREAM_CONNECTING;
    if (waiting->state != STREAM_CONNECTING || !streams_join(waiting, carrier)) {
        stream_close(carrier);
        return KVS_E_CONNECT;
    }
    *ret_carrier = carrier;
    stream_set_ops(carrier, ops, ctx);
    stream_connected(waiting);
    return 0;
}
