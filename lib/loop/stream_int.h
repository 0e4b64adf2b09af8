/* The inside of a stream, shared by stream*.c and listener.c. */
#ifndef LOOP_STREAM_INT_H
#define LOOP_STREAM_INT_H

#include <netinet/in.h>
#include <time.h>

#include "base/buf.h"
#include "loop/loop_int.h"
#include "loop/workers.h"

typedef struct ssl_st SSL;
typedef struct bio_st BIO;
typedef struct bio_method_st BIO_METHOD;

enum {
    CHUNK_BYTES = 16 * 1024 - 32,
    FREE_CHUNKS_MAX = 128,
    FREE_CHUNKS_MS = 20000, /* how long those of a burst are kept */
    FLUSH_BUFS_MAX = 64,
    CONNECT_ADDRS_MAX = 8,
    TLS_HANDSHAKE_TIMEOUT_MS = 10000,
    CLOSE_FLUSH_TIMEOUT_MS = 5000,
    TLS_FIRST_BYTE = 0x16,
};

/* Where small writes are copied to; shared by the segments that lie in it. */
struct chunk {
    struct chunk *next; /* in the free list */
    struct loop *loop;
    unsigned refs;
    uint32_t len;
    uint8_t data[CHUNK_BYTES];
};

struct segment {
    const uint8_t *data;
    size_t len;
    stream_release_fn release;
    void *owner;
};

/* Bytes on their way out: a ring of segments. */
struct stream_queue {
    struct segment *ring;
    unsigned capacity; /* power of two or 0 */
    unsigned head;
    unsigned count;
    size_t bytes;
    struct chunk *tail; /* the chunk that takes the next copied bytes; NULL */
};

void stream_queue_fini(struct stream_queue *q);
KVS_MUST_USE int
stream_queue_copy(struct stream_queue *q, struct loop *l, const uint8_t *data, size_t len);
KVS_MUST_USE int stream_queue_owned(struct stream_queue *q,
                                    const uint8_t *data,
                                    size_t len,
                                    stream_release_fn release,
                                    void *owner);

/* Describes the first bytes in at most `max` pieces; returns how many. */
unsigned stream_queue_peek(const struct stream_queue *q, uv_buf_t *bufs, unsigned max);

/* Up to `max` bytes from `offset` on. They are gathered in `to`, unless they are contiguous. */
struct kvs_view
stream_queue_read(const struct stream_queue *q, size_t offset, uint8_t *to, size_t max);

/* Removes the first `len` bytes and releases owners. */
void stream_queue_consume(struct stream_queue *q, size_t len);

/* A stream's life. READY is the only state with data in both directions.
 *
 *   RESOLVING -> CONNECTING -> HANDSHAKE -> READY -> ENDING -> CLOSING (uv_close called) -> freed
 *        accepted: ------------^ (TLS) ------^ (clear)
 */
enum stream_state {
    STREAM_RESOLVING,
    STREAM_CONNECTING,
    STREAM_HANDSHAKE,
    STREAM_READY,
    STREAM_ENDING, /* close_flush: what is queued still leaves */
    STREAM_CLOSING,
};

struct stream_connect; /* what is needed only until connected */

struct stream {
    uv_tcp_t tcp;
    struct loop *loop;
    const struct stream_ops *ops; /* NULL until set */
    void *ctx;
    enum stream_state state;
    struct list dirty; /* in loop->dirty_streams */

    struct stream_queue out;
    uv_write_t write; /* used when the kernel took less than all */
    size_t write_len; /* bytes of the pending uv_write; 0: none */
    bool was_high;
    bool reading;
    bool paused;
    bool shutting_down;
    bool patient; /* stream_close_taken */
    bool hears_out;
    bool mute; /* a write has failed, and it hears out */
    bool peer_has_ended;
    void (*on_peer_end)(void *ctx); /* NULL: the peer's end closes the stream */

    struct tls_session *tls; /* NULL: in the clear */
    bool clear_too;          /* until the first byte says which it is */
    struct stream_connect *connect;
    struct loop_timer timer; /* handshake, close_flush */

    int err;
    char text[176];
    struct stream_peer peer;
};

struct stream *stream_alloc(struct loop *l, const struct stream_ops *ops, void *ctx);

/* An accepted socket is in s->tcp: address, TLS if asked for. Closes on failure. */
KVS_MUST_USE int
stream_accepted(struct stream *s, struct tls_context *tls, const char *alpn, bool clear_too);

void stream_mark_dirty(struct stream *s);

/* Closes with a reason; the first one counts. */
void stream_fail(struct stream *s, int err, const char *text);

/* Takes `fd`, also if it fails. Returns libuv's code. */
int stream_take_socket(struct stream *s, int fd);

/* A read has returned libuv's error `err`. */
void stream_read_failed(struct stream *s, int err);

/* The bytes may flow: tells the owner. */
void stream_opened(struct stream *s);

/* connect.c: resolves and connects; ends in stream_connected or stream_fail. */
KVS_MUST_USE int stream_connect_start(struct stream *s, const struct net_addr *addr);
void stream_connect_cancel(struct stream *s);
void stream_connected(struct stream *s);

/* stream_tls.c: everything that knows OpenSSL's stream side. */
enum { TLS_KEPT_BYTES = 4096 }; /* an empty buffer that is larger is freed */

struct tls_session {
    struct stream *stream;
    SSL *ssl;                    /* NULL until the socket is connected */
    char *host;                  /* that a client expects; NULL: server */
    struct tls_context *context; /* a reference */
    const char *refusal;         /* what is wrong with the peer's certificate; NULL */
    struct loop_timer expiry;    /* of a client's certificate */
    time_t expires_at;           /* wall clock */
    BIO *in;                     /* ciphertext from the peer; owned by ssl */
    BIO_METHOD *sink; /* of the BIO into which ssl writes: to `cipher` while that is filled ... */
    struct buf aside; /* ... else here: answers to what came in, until the next flush */
    bool filling;
    struct loop_job job; /* works on the input */
    int why;             /* OpenSSL's result of that; the text of a failure is in the stream */
    struct buf plain;    /* decrypted by it */
    int received;        /* by it from the socket: bytes, or libuv's error */
    bool is_bulk;        /* the last read filled its buffer */
    uint8_t head[9]; /* the first bytes from a client: the headers of a record and a ClientHello */
    uint8_t head_len;
    struct buf cipher;  /* for the peer, being written; not moved while a write is pending */
    char alpn_wire[64]; /* length-prefixed names */
    unsigned alpn_wire_len;
    char alpn[16];        /* what was negotiated */
    char fingerprint[65]; /* of the peer's certificate */
    char *common_name;
    char *uid;
    char **organizations;
    char **dns_names;
};

KVS_MUST_USE int stream_tls_start(struct stream *s,
                                  struct tls_context *t,
                                  const char *alpn,
                                  const char *host); /* NULL: server */
/* Makes OpenSSL's session, which a refused connection does not need. KVS_E_NOMEM. */
KVS_MUST_USE int stream_tls_connected(struct stream *s);
void stream_tls_free(struct stream *s);
/* `node` is that of any loop_job. */
bool stream_tls_job_is_handshake(const struct list *node);

/* Goes on with the handshake. */
void stream_tls_handshake(struct stream *s);

/* Bytes from the network. */
void stream_tls_input(struct stream *s, const uint8_t *data, size_t len);

/* Encrypts queued bytes into `cipher` (while no write of it is pending). False on failure. */
bool stream_tls_fill(struct stream *s);

/* The same from `*offset` of the queue, which stays as it is. Touches only the stream. */
bool stream_tls_encrypt(struct stream *s, size_t *offset);

/* The socket is readable. True if the turn's batch will read it. */
bool stream_tls_defer_read(struct stream *s);

/* Handles input that waits for the turn's batch now. */
void stream_tls_catch_up(struct stream *s);

/* stream_batch.c: `dirty` has struct stream.dirty, and keeps them. */
void streams_send_in_parallel(struct loop *l, struct list *dirty);

/* Says goodbye (close_notify) into the output. False if that was done before. */
bool stream_tls_shutdown(struct stream *s);

#endif
