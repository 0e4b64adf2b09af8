/* What all unary handlers share: the call with its node request embedded, decoding, answering. */
#ifndef NODE_SERVICE_UNARY_H
#define NODE_SERVICE_UNARY_H

#include "base/buf.h"
#include "node/service.h"
#include "node/service_caller.h"
#include "rpc/etcd_pb.h"

/* Lives in the rpc call's arena, so it goes with the answer. A client that goes away does not end
 * it: the node completes the request, and the answer is dropped. */
struct service_call {
    struct service *service;
    struct rpc_call *rpc;
    struct service_login login;
    struct auth_caller caller; /* service_write's */
    uint64_t begun_ns;         /* of a range or a defragmentation */
    union {
        struct node_write write;
        struct node_read read;
        struct node_lease_op lease;
        struct node_change change;
        struct node_transfer transfer;
        struct node_shrink shrink;
        struct node_hash hash;
        struct node_auth auth;
    } u;
    void *request; /* the decoded request, where it is needed after the submit */
};

/* NULL: out of memory or no leader although the client asks for one; the call has been answered. */
struct service_call *service_call_new(struct service *s, struct rpc_call *rpc);

/* Who calls, as of now. False: the token is none, and the call has been answered. */
bool service_caller(struct service_call *c, struct auth_caller *ret_caller);

/* False: who calls may not, and has been told. Nothing is asked while authentication is off. */
bool service_permit_user(struct service_call *c); /* any user */
bool service_permit_root(struct service_call *c);
bool service_permit_read(struct service_call *c, struct kvs_view key, struct kvs_view range_end);
/* The same without ending the call: 0, or why the caller may not. */
KVS_MUST_USE int
service_check_read(struct service_call *c, struct kvs_view key, struct kvs_view range_end);

/* Answers with an error; the call is gone. */
void service_fail(struct service_call *c, int err);

/* Cluster, member and term of now; the revision stays what the operation said. */
void service_fill_header(const struct service_call *c, struct kvs_header *header);

/* The write of this call, ready to be submitted for who calls. */
struct node_write *service_write(struct service_call *c);

/* Finishes a submit: sets what the callback needs or answers with the error. The callback never
 * runs inside the submit, so setting it afterwards is in time. */
void service_write_submit(struct service_call *c, void (*cb)(struct node_write *w), int err);

/* True if the write has a result to encode; else the call has been answered. */
bool service_write_ok(struct service_call *c);

/* Begins the scan. False: it goes on, and is abandoned if the client leaves. */
bool service_scan_is_over(struct service_call *c, struct node_scan *scan, int *ret_err);

/* Moves the encoding into the answer. */
void service_reply_buf(struct service_call *c, struct buf *b);

/* service_downgrade.c */
void service_downgrade(void *ctx, struct rpc_call *rpc);

/* service_snapshot.c */
void service_snapshot(void *ctx, struct rpc_call *rpc);

/* Decodes the request message into `*ret_req`; false: malformed, and answered. */
#define SERVICE_DECODE(call, name, ret_req)                                                        \
    service_decoded((call), etcd_pb_decode_##name(rpc_call_arena((call)->rpc),                     \
                                                  rpc_call_request((call)->rpc), (ret_req)))
bool service_decoded(struct service_call *c, int err);

#define SERVICE_REPLY(call, name, resp)                                                            \
    do {                                                                                           \
        struct buf reply_;                                                                         \
        buf_init(&reply_);                                                                         \
        etcd_pb_encode_##name(&reply_, (resp));                                                    \
        service_reply_buf((call), &reply_);                                                        \
    } while (0)

#endif
