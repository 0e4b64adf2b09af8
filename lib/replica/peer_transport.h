/* The transport over sockets: TCP or TLS streams of lib/loop between the members of one cluster.
 *
 *   A --- raft connection, dialled by A ---------> B     frames A -> B; B answers only pings
 *   A <-- raft connection, dialled by B ---------- B
 *   A --- snapshot connection, while one is sent -> B
 *
 * The dialling side sends HELLO, the accepting side answers WELCOME or REFUSED; no frame is
 * delivered and none is sent before that. Whoever dials, writes: a connection that breaks loses
 * frames of one direction only. Queues are bounded; a connection that was lost is dialled again
 * after 100 ms to 2 s (doubling, with jitter), each URL in turn. Loop thread only. */
#ifndef REPLICA_PEER_TRANSPORT_H
#define REPLICA_PEER_TRANSPORT_H

#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"
#include "loop/addr.h"
#include "loop/loop.h"
#include "loop/tls.h"
#include "replica/transport.h"

struct log;
struct peer_question;
struct peer_transport;

struct peer_transport_options {
    struct loop *loop;
    uint64_t cluster_id; /* 0: none yet; only `join` is served */
    uint64_t member_id;
    struct log *log; /* may be NULL */
    uint64_t seed;
    const struct net_addr *listen; /* copied; .tls picks TLS */
    size_t n_listen;
    struct tls_context *server_tls; /* borrowed; needed if a listen address has tls; with */
    struct tls_context *client_tls; /* require_peer_cert the authentication is mutual */
    bool check_address;             /* refuse a certificate that names other addresses */
    size_t queue_bytes_max;         /* per peer and stream; 0: 128 MiB */
    unsigned ping_ms;               /* 0: 1,000; without an answer for five of them: reconnect */
    unsigned handshake_ms;          /* 0: 5,000; for a connection to say who it is */
    /* A process wants to join and asks about the cluster: to be answered once, now or later, and
     * before the transport is closed. May be NULL. */
    void (*describe)(void *ctx, struct peer_question *question);
    /* The member `from` asks for the hash of the data as of `revision`; likewise. */
    void (*hash)(void *ctx, struct peer_question *question, uint64_t from, kvs_revision revision);
    /* `from` asks for a copy of the store as of `index_min` or later (0: for no file); likewise.
     * It may be a guest: the owner checks that it is a member. */
    void (*copy)(void *ctx, struct peer_question *question, uint64_t from, uint64_t index_min);
    /* A process asks to become the member `id` at `url` (borrowed); likewise. To be set only if
     * all listeners authenticate. */
    void (*join)(void *ctx, struct peer_question *question, uint64_t id, struct kvs_view url);
    /* A process of this cluster, whose id may be unknown here or our own, asks who is at this
     * address; likewise. `url` (borrowed, may be empty) is where it says that it is. */
    void (*locate)(void *ctx, struct peer_question *question, uint64_t from, struct kvs_view url);
    /* The outgoing Raft connection to `peer` is up at `addr` (borrowed), or down (NULL). May come
     * from inside a call into the transport, and must not make one. May be NULL. */
    void (*link)(void *ctx, uint64_t peer, const struct net_addr *addr);
    void *ctx;
};

/* Listens at once and refuses everybody until set_peers. `error` (may be NULL) says what failed.
 * KVS_E_ADDRESS, KVS_E_INVALID, KVS_E_NOMEM. */
KVS_MUST_USE int peer_transport_new(const struct peer_transport_options *options,
                                    struct peer_transport **ret_transport,
                                    struct kvs_error *error);

/* The vtable's side. Borrowed; dies with the transport. */
struct transport *peer_transport_base(struct peer_transport *p);

/* The port of the first listener: for tests that listen on port 0. */
uint16_t peer_transport_port(const struct peer_transport *p);

/* Where the outgoing Raft connection to `id` is up; NULL: it is not. Borrowed for this turn. */
const struct net_addr *peer_transport_linked(struct peer_transport *p, uint64_t id);

typedef void (*peer_transport_close_cb)(void *ctx);

/* Closes listeners and connections, frees `p`, then calls `cb`: later, once. No events come any
 * more. */
void peer_transport_close(struct peer_transport *p, peer_transport_close_cb cb, void *ctx);

/* Sends `info` (bytes of the owner; `info.data` NULL: no answer, let it ask somebody else) and
 * frees `question`. */
void peer_question_answer(struct peer_question *question, struct kvs_view info);

/* False once the asking side has hung up. */
bool peer_question_is_awaited(const struct peer_question *question);

struct peer_file {
    int fd;
    uint64_t size_bytes;
    /* Gives `fd` back, once: maybe inside peer_question_send, or after the transport has closed. */
    void (*release)(void *ctx, int fd);
    void *ctx;
};

/* As peer_question_answer, for a question for a copy: `file` (copied) follows `info`, in bounded
 * memory. A receiver that takes nothing for 30 s is cut off. */
void peer_question_send(struct peer_question *question,
                        struct kvs_view info,
                        const struct peer_file *file);

/* ---- asking a member of an existing cluster, before one has an identity ---- */

struct peer_info_request;
typedef void (*peer_info_cb)(struct peer_info_request *request);

/* Caller-allocated; not touched until `cb` has run. */
struct peer_info_request {
    peer_info_cb cb;      /* in: runs once, later */
    int status;           /* out: 0, KVS_E_CONNECT, KVS_E_TLS, KVS_E_TIMEOUT, KVS_E_MALFORMED */
    uint64_t cluster_id;  /* out */
    uint64_t member_id;   /* out: whom we spoke to */
    struct kvs_view info; /* out: what its owner answered; dies with the callback */
    char text[128];       /* out: of an error */
    bool hung_up;         /* out: the question was sent, and the connection closed without a word */
    bool removed;         /* out: refused, because the asking member was removed */
    void *state;          /* the transport's */
};

/* Asks the member at `addr` for its cluster's description. `tls` for an address with tls; borrowed
 * until `cb`. KVS_E_NOMEM. */
KVS_MUST_USE int peer_info_fetch(struct loop *loop,
                                 const struct net_addr *addr,
                                 struct tls_context *tls,
                                 unsigned timeout_ms,
                                 struct peer_info_request *request);

struct peer_join_question {
    uint64_t id;
    const char *url; /* shorter than NET_TEXT_MAX; borrowed until `cb` */
};

/* As peer_info_fetch; asks to be added to the cluster. */
KVS_MUST_USE int peer_join_fetch(struct loop *loop,
                                 const struct net_addr *addr,
                                 struct tls_context *tls,
                                 unsigned timeout_ms,
                                 const struct peer_join_question *question,
                                 struct peer_info_request *request);

struct peer_locate_question {
    uint64_t cluster_id;
    uint64_t from;
    struct kvs_view url; /* may be empty; borrowed until `cb` */
};

/* As peer_info_fetch; asks which member of the cluster is at `addr`. */
KVS_MUST_USE int peer_locate_fetch(struct loop *loop,
                                   const struct net_addr *addr,
                                   struct tls_context *tls,
                                   unsigned timeout_ms,
                                   const struct peer_locate_question *question,
                                   struct peer_info_request *request);

/* How long a member may take to hash its data. */
enum { PEER_HASH_MS = 30000 };

struct peer_hash_question {
    uint64_t cluster_id;
    uint64_t from; /* who asks: a member that the other one knows */
    uint64_t to;
    kvs_revision revision;
};

/* As peer_info_fetch; asks for the hash of the member's data. `timeout_ms` is for the connection.
 */
KVS_MUST_USE int peer_hash_fetch(struct loop *loop,
                                 const struct net_addr *addr,
                                 struct tls_context *tls,
                                 unsigned timeout_ms,
                                 const struct peer_hash_question *question,
                                 struct peer_info_request *request);

struct peer_copy_question {
    uint64_t cluster_id;
    uint64_t from;
    uint64_t index_min;
    /* Gets the file's `size_bytes` in order, checksums verified; `data` is borrowed. Anything but 0
     * ends the request with that status. */
    int (*write)(void *ctx, uint64_t size_bytes, struct kvs_view data);
    void *ctx;
};

/* As peer_info_fetch; asks whichever member is at `addr` for a copy of its store. With status 0 the
 * file is complete, if the answer had one. `timeout_ms` is the longest silence before the answer.
 */
KVS_MUST_USE int peer_copy_fetch(struct loop *loop,
                                 const struct net_addr *addr,
                                 struct tls_context *tls,
                                 unsigned timeout_ms,
                                 const struct peer_copy_question *question,
                                 struct peer_info_request *request);

/* Nobody waits for the answer any more: `cb` runs soon, with KVS_E_CANCELED unless it is there. */
void peer_info_cancel(struct peer_info_request *request);

#endif
