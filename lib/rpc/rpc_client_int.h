/* The inside of the client: the connection (rpc_client.c) and calls (rpc_client_call.c). */
#ifndef RPC_RPC_CLIENT_INT_H
#define RPC_RPC_CLIENT_INT_H

#include "base/arena.h"
#include "base/rand.h"
#include "rpc/h2_wire.h"
#include "rpc/rpc_client.h"
#include "rpc/rpc_text.h"

enum {
    CLIENT_FIELDS_MAX = 32,
    CLIENT_STREAMS_UNSETTLED = 100,
    CLIENT_STABLE_MS = 1000, /* a connection that lasted so long is worth an immediate new one */
};

struct client_field {
    struct kvs_view name;
    struct kvs_view value; /* as it goes over the wire */
};

struct client_fields {
    struct client_field at[CLIENT_FIELDS_MAX];
    size_t n;
};

struct rpc_client {
    struct loop *loop;
    struct rpc_client_options options;
    char authority[NET_TEXT_MAX];
    enum rpc_client_state state;
    char last_error[200];

    struct stream *stream; /* NULL: not connected, nor trying */
    bool never_dials;      /* rpc_client_use_socket */
    struct h2_wire wire;
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *option;
    struct rpc_pool *pool;
    bool settled; /* the server's SETTINGS came: it speaks HTTP/2 */
    bool goaway;  /* no new calls on this connection */
    bool renewed; /* it is left for another one, by the owner's wish */
    bool closing; /* stream_close was called */
    bool freed;
    unsigned refs; /* the owner's, the stream's, the hook's while it runs */

    struct list waiting;   /* calls for the next connection */
    struct list active;    /* calls on the wire */
    struct list lingering; /* calls off the wire with messages that wait for a resume */
    struct list finished;  /* on_done is due */
    struct list ready;     /* on_writable or a resumed backlog is due */
    unsigned n_active;
    bool dirty;
    struct loop_hook flush;

    struct loop_timer connect_timer; /* connecting takes too long; backoff is over */
    struct loop_timer keepalive;
    struct loop_task begin;
    bool ping_waiting;
    uint64_t opened_at_ms;
    uint64_t received_at_ms;
    unsigned backoff_ms;
    bool retry_at_once; /* BACKOFF is a formality: the server asked us to reconnect */
    struct rng rng;

    struct arena metadata_arena;
    struct client_fields metadata;
};

struct rpc_client_stream;

/* What differs between a gRPC call (rpc_client_call.c) and a plain request (rpc_client_http.c). */
struct client_protocol {
    /* Adds the request's own fields behind those of HTTP/2. Returns how many. */
    size_t (*fields)(struct rpc_client_stream *s, nghttp2_nv *to);
    void (*header)(struct rpc_client_stream *s, struct kvs_view name, struct kvs_view value);
    /* Uses bytes from the front of `data` as long as it is neither paused nor over. */
    void (*feed)(struct rpc_client_stream *s, struct kvs_view *data);
    /* The wire is done with it: decides the result. */
    void (*conclude)(struct rpc_client_stream *s, uint32_t error);
};

/* Freed when it is off the wire and on_done has run. */
struct rpc_client_stream {
    const struct client_protocol *protocol;
    struct h2_flow flow;
    struct list node;  /* in one of the client's first three lists */
    struct list done;  /* in client->finished */
    struct list ready; /* in client->ready */
    struct rpc_client *client;
    struct rpc_client_call *call; /* NULL: on_done has run */
    struct arena arena;
    const char *path;
    const char *method;           /* of a plain request */
    uint64_t began_ns;            /* likewise */
    struct client_fields *fields; /* NULL: none */
    struct loop_timer deadline;
    uint64_t deadline_ms;               /* 0: none */
    char timeout[RPC_TIMEOUT_TEXT_MAX]; /* the same in gRPC's words, while it is submitted */

    bool unary;
    bool patient;   /* waits in BACKOFF, too */
    bool bodiless;  /* the request is its head */
    bool ended;     /* the answer came to its end */
    bool over;      /* status decided */
    bool submitted; /* on the wire */
    bool reset;     /* RST_STREAM was asked for */
    bool paused;
    bool in_feed;
    bool was_high;
    bool has_status; /* grpc-status was seen */
    bool wants_writable;
    bool close_waits; /* off the wire, but the backlog is to be delivered first */
    size_t consumed_bytes;
    uint32_t close_error;
    unsigned http_status;

    struct rpc_in in;
    struct buf backlog;
    struct buf response; /* unary: the message */
    bool got_message;
    enum rpc_status status;
    struct buf text;
};

/* ---- rpc_client_call.c ---- */

/* NULL if out of memory. `path` is copied. */
KVS_MUST_USE struct rpc_client_stream *client_stream_new(struct rpc_client *c,
                                                         struct rpc_client_call *call,
                                                         const struct client_protocol *protocol,
                                                         struct kvs_view path,
                                                         unsigned timeout_ms);

/* Frees one that was not launched. */
void client_stream_drop(struct rpc_client_stream *s);

/* Copies fields that go with this request only. KVS_E_NOMEM, KVS_E_TOO_LONG. */
KVS_MUST_USE int client_stream_set_fields(struct rpc_client_stream *s,
                                          const struct rpc_metadata *fields,
                                          size_t n_fields);

/* From here the call belongs to us and on_done will run. */
void client_stream_launch(struct rpc_client_stream *s);

/* The call has failed on our side: takes it off the wire, too. */
void client_stream_fail(struct rpc_client_stream *s, enum rpc_status status, const char *text);

/* What HTTP/2's error codes mean. */
enum rpc_status client_status_of_reset(uint32_t error);

/* Submits to the session; if that fails, so has the call. */
void client_stream_submit(struct rpc_client_stream *s);

/* Decides the result; on_done follows from the hook. Off the wire it goes by itself. */
void client_stream_finish(struct rpc_client_stream *s, enum rpc_status status, const char *text);

void client_stream_header(struct rpc_client_stream *s, struct kvs_view name, struct kvs_view value);
void client_stream_data(struct rpc_client_stream *s, struct kvs_view data);

/* The wire is done with it; `error` is the HTTP/2 error code. */
void client_stream_closed(struct rpc_client_stream *s, uint32_t error);

/* Takes a call off the wire whose connection broke. */
void client_stream_lost(struct rpc_client_stream *s, const char *text);

/* Runs on_writable, resumed backlogs, on_done of all that are due. */
void client_run_ready(struct rpc_client *c);
void client_run_finished(struct rpc_client *c);

/* ---- rpc_client.c ---- */

void client_mark_dirty(struct rpc_client *c);
void client_flush_soon(struct rpc_client *c);

/* A new call wants a connection. */
void client_want(struct rpc_client *c);

/* Copies and encodes fields. KVS_E_NOMEM, KVS_E_TOO_LONG (more than CLIENT_FIELDS_MAX). */
KVS_MUST_USE int client_fields_copy(struct client_fields *to,
                                    struct arena *arena,
                                    const struct rpc_metadata *fields,
                                    size_t n_fields);

#endif
