/* The messages between the two processes of front.h. `id` names a call. A message for a call that
 * has ended is ignored. */
#ifndef RPC_FRONT_WIRE_H
#define RPC_FRONT_WIRE_H

#include "loop/channel.h"
#include "rpc/rpc_call_int.h"

enum front_type {
    /* In both directions. A call's next FRONT_DATA waits for FRONT_TAKEN. */
    FRONT_DATA,
    FRONT_TAKEN,
    /* From the child. */
    FRONT_REQUEST, /* number: the port; bytes: front_request_write */
    FRONT_GONE,    /* the client has left; bytes: its last data */
    /* From the parent. A text ends with a NUL. */
    FRONT_TLS,      /* three texts: certificate, key and CA */
    FRONT_LISTEN,   /* with a socket; id: the port; number: 1 for TLS */
    FRONT_UNLISTEN, /* id: the port */
    FRONT_REPLY,    /* number: the status; texts: the type, names and values, ""; then the body */
    FRONT_BEGIN,    /* the same without a body; 101 changes the protocol */
    FRONT_END,
    FRONT_ABORT,
};

enum {
    FRONT_BYTES_MAX = 1 << 20, /* from the child: the query of an exec holds the whole command */
    FRONT_FIELDS_MAX = 64,
    FRONT_GROUPS_MAX = 256,
};

/* Borrows from a message. */
struct front_request {
    struct kvs_view method;
    struct kvs_view target;
    struct kvs_view address;
    struct kvs_view fingerprint; /* `data` is NULL if there is none; likewise the next */
    struct kvs_view common_name;
    bool is_verified;
    bool may_upgrade;
    size_t n_groups;
    size_t n_fields;
    struct kvs_view groups[FRONT_GROUPS_MAX];
    struct call_field fields[FRONT_FIELDS_MAX];
};

void front_request_write(struct rpc_call *c, struct buf *to);

/* False if a part is missing, unknown or too long, or has a byte that it must not have. */
bool front_request_read(struct kvs_view bytes, struct front_request *ret_request);

#endif
