/* Between call.c (the wire's side) and rpc_call.c, rpc_http.c (the handler's side). */
#ifndef RPC_RPC_CALL_INT_H
#define RPC_RPC_CALL_INT_H

#include "rpc/rpc_server_int.h"

/* The figures of c->method, which count the calls of JSON clients, too. */
void call_count_started(struct rpc_call *c);
void call_count_received(struct rpc_call *c, size_t len);
void call_count_sent(struct rpc_call *c, size_t len);
void call_count_handled(struct rpc_call *c);

/* Fixes status and text, once; counts it. */
void call_decide(struct rpc_call *c, enum rpc_status status, const char *text);

/* gRPC response headers, once; with the status in them if there is no message to come. */
void call_send_headers(struct rpc_call *c);

/* Nothing more will be queued: headers, rest, trailers. */
void call_send_end(struct rpc_call *c);

/* The reply cannot be completed: resets the stream, visibly to the client. */
void call_abort(struct rpc_call *c);

/* on_writable in a later turn. */
void call_want_writable(struct rpc_call *c);

/* Tells the handler's side that nobody waits any more. May free `c`. */
void call_notify_canceled(struct rpc_call *c);

/* The handler's side has completed a unary or HTTP call. May free `c`. */
void call_complete(struct rpc_call *c);

/* An HTTP response begins whose headers come with its first bytes, or its end. */
void http_start(struct rpc_call *c, const struct rpc_stream_ops *ops);

/* rpc_fail for an HTTP request. */
void http_fail(struct rpc_call *c, enum rpc_status status, const char *text);

#define RPC_JSON_MALFORMED  "the request body is not valid JSON for this method"
#define RPC_TOO_MANY_UNREAD "too many unread responses on this connection"

/* ---- rpc_translate.c: what the functions for gRPC calls do if an HTTP client made the call ----
 */

/* Completes the call with one message. */
void translate_reply(struct rpc_call *c, struct kvs_view message);
void translate_start(struct rpc_call *c, const struct rpc_stream_ops *ops);
/* One message, in two pieces. As rpc_stream_send. */
KVS_MUST_USE int translate_send(struct rpc_call *c, struct kvs_view head, struct kvs_view rest);
void translate_finish(struct rpc_call *c, enum rpc_status status, const char *text);

/* ---- rpc_translate_long.c ---- */

enum { LONG_JSON_BYTES = 256 * 1024 }; /* of protobuf; a shorter answer is translated at once */

/* Queues a piece of rpc_reply_write. KVS_E_NOMEM, KVS_E_INTERNAL. */
KVS_MUST_USE int long_json_write(struct rpc_call *c, struct kvs_view fields);
/* As rpc_reply. While there is more, long_json_go_on is due whenever the queue has drained. */
void long_json_reply(struct rpc_call *c, struct kvs_blob message);
bool long_json_has_more(const struct rpc_call *c);
void long_json_go_on(struct rpc_call *c);
/* Before the call leaves the wire. */
void long_json_free(struct rpc_call *c);

/* ---- rpc_socket.c: the same for a client with a WebSocket ---- */

/* NULL if out of memory. */
KVS_MUST_USE struct rpc_socket *socket_new(void);
/* The call has its place: 101, and its messages are awaited. */
void socket_open(struct rpc_call *c);
/* The method's handler has started its stream. */
void socket_start(struct rpc_call *c, const struct rpc_stream_ops *ops);
/* One line as one message, without its end. As rpc_stream_send. */
KVS_MUST_USE int socket_send(struct rpc_call *c, struct kvs_view line);
/* Queues the close frame. */
void socket_write_close(struct rpc_call *c);

#endif
