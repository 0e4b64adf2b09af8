/* Reading requests of the page, and complete responses to them. */
#ifndef KEELSON_DASHBOARD_REPLY_H
#define KEELSON_DASHBOARD_REPLY_H

#include "cluster/script/scratch.h"
#include "rpc/rpc_server.h"
#include "rpc/websocket.h"

/* A header's value; "" if it is absent. */
const char *request_header(struct rpc_call *call, const char *name);
/* NULL if the body is not JSON. */
yyjson_mut_val *request_json(struct rpc_call *call);
/* Whether it asks for a WebSocket, and offers this subprotocol. */
bool request_offers(struct rpc_call *call, const char *protocol);

#define STREAM_PROTOCOL "keelson.stream"

/* Accepts a WebSocket with STREAM_PROTOCOL, and sends the status. */
void reply_begin_stream(struct rpc_call *call, unsigned status, const struct rpc_stream_ops *ops);
void reply_frame(struct rpc_call *call, enum websocket_opcode opcode, struct kvs_view data);
void reply_end_stream(struct rpc_call *call, bool is_complete);

/* These complete the call. */
void reply_text(struct rpc_call *call, unsigned status, const char *type, struct kvs_view body);
/* Answers over STREAM_PROTOCOL if that is offered. */
void reply_json(struct rpc_call *call, unsigned status, yyjson_mut_val *body);

/* A Status object of Kubernetes. */
yyjson_mut_val *reply_status(unsigned status, const char *reason, const char *message);
void reply_error(struct rpc_call *call, unsigned status, const char *reason, const char *message);

#endif
