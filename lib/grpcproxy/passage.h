/* Calls that go to a member as they are, and whose answers come back likewise; with --namespace,
 * their keys change on the way. */
#ifndef GRPCPROXY_PASSAGE_H
#define GRPCPROXY_PASSAGE_H

#include "grpcproxy/space.h"
#include "grpcproxy/upstream.h"

/* What all calls share. Outlives them. */
struct passage_way {
    struct loop *loop;
    struct log *log; /* may be NULL */
    struct upstream *upstream;
    struct space space;
    struct list streams; /* struct passage_stream, for the end */
};

struct passage_method {
    const char *path;
    enum rpc_kind kind;
    /* Another member may be asked if the first goes away: to ask twice does no harm. Of a stream
     * that goes both ways, each request has one answer then. */
    bool repeatable;
    const struct space_rule *rule; /* NULL: it names no keys */
};

/* A call of the method and its way: `ctx` of both handlers. */
struct passage_route {
    struct passage_way *way;
    const struct passage_method *method;
};

void passage_unary(void *ctx, struct rpc_call *call);

/* Server streams, and those that go both ways. */
void passage_stream(void *ctx, struct rpc_call *call);

/* Logs the call's method and client, at the level debug. */
void passage_log(const struct passage_route *route, const struct rpc_call *call);

/* Ends all streams with UNAVAILABLE. */
void passage_end_streams(struct passage_way *way);

/* Milliseconds that the client still waits; 0: for ever. */
unsigned passage_time_left(const struct passage_way *way, const struct rpc_call *call);

/* True if the member has gone, or is about to: another may do better. What one says that stays is
 * passed on. */
bool passage_was_cut(const struct rpc_client_call *call, enum rpc_status status);

#endif
