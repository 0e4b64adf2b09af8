/* The gRPC services and HTTP endpoints of a node: each file decodes a request, calls node.h, and
 * encodes the answer. Nothing is decided here.
 *
 * One `struct service` per rpc_server; it outlives the server. Loop thread. */
#ifndef NODE_SERVICE_H
#define NODE_SERVICE_H

#include "base/list.h"
#include "loop/loop.h"
#include "node/node.h"
#include "node/service_times.h"
#include "rpc/rpc_server.h"

/* What a call says of its caller: see service_caller.h. */
struct service_login {
    struct kvs_view token; /* empty: none */
    struct kvs_view name;  /* of the certificate, where such names count; else empty */
};

/* What a call does while the member has not caught up after a crash (node_is_current). */
enum service_lag {
    SERVICE_LAG_WAITS,    /* and fails if that takes too long */
    SERVICE_LAG_DELAYS,   /* it waits likewise, but is then answered from what there is */
    SERVICE_LAG_HARMLESS, /* it is answered at once */
};

struct service_method {
    struct service *service;
    rpc_handler handler;
    enum rpc_kind kind;
    bool is_for_readers; /* service_reader.h */
    enum service_lag lag;
};

enum { SERVICE_METHODS_MAX = 80 };

struct service {
    struct node *node;
    struct loop *loop;
    struct rpc_server *rpc;
    struct list streams;         /* of struct service_stream: long-lived ones, ended at shutdown */
    struct list contenders;      /* of struct contender: who wait for a lock or an election */
    struct list ranges;          /* of struct range_stream: long answers, which hold a view */
    struct list backups;         /* of struct snapshot_stream: those that do so, too */
    uint64_t no_leader_since_ms; /* 0: there is one */
    struct service_method methods[SERVICE_METHODS_MAX];
    size_t n_methods;
    struct service_times times;
    bool initial_corrupt_check;
    struct list held;         /* calls for which this member is not far enough yet */
    struct list held_streams; /* likewise; of struct service_stream */
    bool ending;
    uint64_t n_repairs;     /* by this process, before the service began */
    const char *origins;    /* of web pages that are served, with commas; NULL: all */
    bool extensive_metrics; /* how long calls take, too */
    const char *hosts;      /* that requests without TLS may name; NULL: all */
    const char *damage;     /* why `node` is NULL: see service_repair_register */
};

/* The tag (rpc_listen) of ports that need no certificate: they show figures and health only. */
enum { SERVICE_METRICS_PORT = 1 };

/* Embedded in each long-lived stream. */
struct service_stream {
    struct list link;
    struct rpc_call *call;
    bool require_leader; /* metadata "hasleader: true": ended when there is no leader for long */
    struct service_login login; /* its bytes are the stream's */
    struct list held;           /* in service->held_streams: it gets no message meanwhile */
};

/* Registers every service on `rpc`. KVS_E_NOMEM. */
KVS_MUST_USE int
service_init(struct service *s, struct node *node, struct loop *loop, struct rpc_server *rpc);

/* Ends all streams with `err`'s text: shutdown, or no leader. */
void service_end_streams(struct service *s, int err, bool only_require_leader);

/* Long answers to Range: cuts those that have made no progress since `before_ms`. The node cannot
 * close while there are any (UINT64_MAX: all). */
void service_end_ranges(struct service *s, uint64_t before_ms);

/* Backups likewise; the node closes all the same. */
void service_end_backups(struct service *s, uint64_t before_ms);

/* Each tick: streams that require a leader end after three election timeouts without one. */
void service_tick(struct service *s);

/* Each turn of the loop: calls that had to wait for entries to be applied go on. */
void service_turn(struct service *s);

/* Serves a method. KVS_E_NOMEM. */
KVS_MUST_USE int
service_method(struct service *s, const char *path, enum rpc_kind kind, rpc_handler handler);

/* The parts, called by service_init. */
KVS_MUST_USE int service_kv_register(struct service *s);
KVS_MUST_USE int service_watch_register(struct service *s);
KVS_MUST_USE int service_lease_register(struct service *s);
KVS_MUST_USE int service_cluster_register(struct service *s);
KVS_MUST_USE int service_maintenance_register(struct service *s);
KVS_MUST_USE int service_auth_register(struct service *s);
KVS_MUST_USE int service_list_register(struct service *s);
KVS_MUST_USE int service_recipe_register(struct service *s);
KVS_MUST_USE int service_limits_register(struct service *s);
KVS_MUST_USE int service_health_register(struct service *s);
void service_http_register(struct service *s);

/* Instead of service_init, while the node is down for a repair. */
void service_repair_register(struct service *s);

/* Answers health probes and /metrics once damage is found. False: not answered. */
bool service_repair_handle(struct service *s, struct rpc_call *rpc);

/* Answers 405; `allowed`: the method that it should have been. */
void service_http_not_allowed(struct rpc_call *rpc, const char *allowed);

/* Whose HTTP requests are served, and what web pages are told of that. False: answered. */
bool service_http_admit(struct service *s, struct rpc_call *rpc);

/* Carries out an HTTP request of the JSON gateway; false: it is none, or the gateway is off. */
bool service_gateway_handle(struct service *s, struct rpc_call *rpc);

/* Adds and removes a stream; start reads the metadata. False: refused (no leader), and ended. */
bool service_stream_start(struct service *s,
                          struct service_stream *stream,
                          struct rpc_call *call,
                          const struct rpc_stream_ops *ops);
void service_stream_end(struct service_stream *stream);

/* 0, or KVS_E_NO_LEADER for a call with "hasleader: true" while there is none. */
KVS_MUST_USE int service_check_leader(struct service *s, struct rpc_call *call);

/* As rpc_fail_err, with the status that the caller's version of etcd's client expects, and one that
 * sends it to another member if this one has found damage. */
void service_fail_rpc(struct rpc_call *call, int err);

#endif
