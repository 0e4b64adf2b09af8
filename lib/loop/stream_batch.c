/* Encrypts and sends for many streams in parallel. Whatever is unusual, such as a full socket or a
 * failed write, is left to the flush that follows on the loop. */
#include <sys/socket.h>

#include "loop/stream_int.h"
#include "base/unzeroed.h"

enum { STREAMS_MAX = 256, SEND_US = 12, BYTES_PER_US = 1024 };

struct sending {
    struct stream *stream;
    uv_os_fd_t fd;
    bool ok;
    size_t n_encrypted; /* of the queue, whose owners are released on the loop */
    size_t n_sent;
};

static bool is_usual(const struct stream *s)
{
    return s->tls != NULL && s->state == STREAM_READY && s->out.bytes > 0 && s->write_len == 0 &&
           !s->mute && s->tls->cipher.len == 0 && s->tls->aside.len == 0;
}

static void send_one(void *ctx, size_t i)
{
    struct sending *x = (struct sending *)ctx + i;
    struct buf *cipher = &x->stream->tls->cipher;

    while (x->ok && cipher->len == 0 && x->n_encrypted < x->stream->out.bytes) {
        ssize_t n;

        x->ok = stream_tls_encrypt(x->stream, &x->n_encrypted);
        n = x->ok ? send(x->fd, cipher->data, cipher->len, MSG_DONTWAIT | MSG_NOSIGNAL) : 0;
        if (n > 0) {
            buf_consume(cipher, (size_t)n);
            x->n_sent += (size_t)n;
        }
    }
    if (cipher->len == 0) {
        buf_fini(cipher);
    }
}

static void send_done(const struct sending *x)
{
    struct stream *s = x->stream;

    s->was_high = s->was_high || s->out.bytes >= STREAM_QUEUE_HIGH;
    s->loop->totals.n_writes++;
    s->loop->totals.sent_bytes += x->n_sent;
    stream_queue_consume(&s->out, x->n_encrypted);
    if (!x->ok) {
        stream_fail(s, KVS_E_TLS, "TLS: cannot encrypt");
    }
}

void streams_send_in_parallel(struct loop *l, struct list *dirty)
{
    KVS_UNZEROED struct sending all[STREAMS_MAX];
    struct list left;

    list_init(&left);
    list_splice_back(&left, dirty);
    while (!list_empty(&left)) {
        uint64_t cost_us = 0;
        size_t n = 0;

        while (n < STREAMS_MAX && !list_empty(&left)) {
            struct stream *s = list_entry(list_pop_front(&left), struct stream, dirty);

            list_push_back(dirty, &s->dirty);
            all[n] = (struct sending){.stream = s, .ok = true};
            if (is_usual(s) && uv_fileno((uv_handle_t *)&s->tcp, &all[n].fd) == 0) {
                cost_us += SEND_US + s->out.bytes / BYTES_PER_US;
                n++;
            }
        }
        loop_parallel(l, n, cost_us, send_one, all);
        for (size_t i = 0; i < n; i++) {
            send_done(&all[i]);
        }
    }
}
