/* Inside of the API server. */
#ifndef KUBE_API_INT_H
#define KUBE_API_INT_H

#include "base/list.h"
#include "base/rand.h"
#include "kube/api/api.h"
#include "kube/api/api_metrics.h"
#include "kube/access/flow/flow.h"
#include "kube/object/json/json_indent.h"
#include "kube/storage/registry/loading.h"
#include "kube/storage/registry/scan.h"
#include "kube/api/relay/relay.h"
#include "kube/api/upkeep/follow.h"
#include "kube/object/rest/list.h"
#include "kube/object/rest/user.h"
#include "loop/tls.h"
#include "rpc/rpc_server.h"

enum { API_BODY_MAX = 3 << 20 }; /* bytes of a request, as kube-apiserver takes them */

/* What a function says that has to be run again: c->go_on follows (users/reviewer.h). */
enum { API_WAITS = 1 };

/* How this server speaks to others. */
struct api_kubelets {
    struct tls_context *tls;            /* to kubelets, with a certificate */
    struct tls_context *any_tls;        /* to whoever is behind a proxy */
    struct tls_context *unverified_tls; /* `tls` without its CA; NULL: that has none */
    const char *address_types;          /* in order of preference; borrowed from the options */
};

/* Requests that are over soon, and how many of them there may be at once. */
struct api_limit {
    unsigned n;
    unsigned max; /* 0: any number */
};

/* api_loading.h */
enum api_hold { API_HOLD_PLAIN, API_HOLD_BODY, API_HOLD_OF_NODE, API_HOLDS };

struct api_loading {
    struct list held;     /* struct api_wait.node */
    struct list of_nodes; /* the same for API_HOLD_OF_NODE */
    size_t n_held[API_HOLDS];
    struct kube_loading_wait more;
    struct loop_timer timer;
    void (*go)(struct api_call *c);
    bool is_early;
};

/* api_sealed.h */
struct api_removals {
    struct kube_store_read read;
    struct list waiting; /* struct api_wait.node; not empty while the read is under way */
    uint64_t due_ms;
    bool has_failed;    /* the store has not answered */
    bool is_unreadable; /* it has, but the list cannot be decrypted or decoded */
};

struct kube_api {
    struct loop *loop;
    struct kube_audit audit;
    struct rng audit_ids;
    struct kube_registry *registry;
    struct log *log;
    struct rpc_server *server;
    struct tls_context *tls;
    struct api_auth *auth; /* api_auth.h */
    char address[300];     /* host:port, as discovery tells it */
    uint16_t port;
    struct net_addr self; /* where it reaches itself */
    struct list watches;  /* struct api_watch.node */
    struct api_follow definitions;
    struct api_loading loading;
    struct api_removals removals;
    struct kube_health_ports health_ports;
    const char *version; /* as in the options */
    struct api_openapi *openapi;
    struct static_folders *static_folders; /* hooks/static_folders.h; NULL: none */
    struct api_metrics metrics;
    struct api_kubelets kubelets;
    struct rpc_proxy *cluster_proxy; /* NULL: connections are direct */
    struct relay_set relays;
    struct api_usage *usage;           /* forward/usage_ask.h */
    struct api_hooks *hooks;           /* hooks/hook.h */
    struct api_converter *converter;   /* hooks/convert.h */
    struct api_policies *policies;     /* hooks/policy.h */
    struct api_browsers *browsers;     /* browsers.h; NULL: no headers for them */
    struct api_tracer *tracer;         /* tracing.h; NULL: none */
    struct api_extensions *extensions; /* forward/extension.h */
    struct api_peers *peers;           /* forward/peers.h; NULL: none is asked */
    struct api_plugins *plugins;       /* api_plugins.h; NULL: none */
    const char *const *flags;          /* as in struct kube_zpages */
    const char *started_file;     /* the start counts as done only while it exists; may be NULL */
    const char *disabled_metrics; /* with commas; NULL: none */
    const char *download_dir;     /* api_downloads.h; NULL: none */
    struct list downloads;        /* calls that wait to read from it */
    bool reads_download;          /* a worker reads for one call */
    unsigned watch_timeout_s;     /* 0: the default */
    struct list asks;             /* questions about users: struct http_fetch.node */
    unsigned n_waiting;           /* calls that wait for such an answer, or for a worker */
    uint64_t n_reviewers;         /* that there have been */
    struct api_flow *flow;        /* api_flow.h; NULL: the limits hold instead */
    struct api_shares *shares;    /* api_share.h */
    struct api_limit limits[2];   /* of reads, of writes */
    uint32_t request_timeout_ms;  /* 0: none */
    bool retiring;                /* serves, and tells balancers to look for another server */
    bool is_started;
    bool closing;
    bool drained; /* no connection is left, and perhaps calls that wait for the store */
    struct loop_task closed;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

#define API_PROTO_TYPE "application/vnd.kubernetes.protobuf"
#define API_YAML_TYPE  "application/yaml"

enum api_format {
    API_JSON,
    API_PROTO,
    API_TABLE,
    API_AGGREGATED_V2,
    API_AGGREGATED_V2BETA1,
};

/* How an answer is written that is not protobuf. */
enum api_text {
    API_COMPACT,
    API_INDENTED, /* JSON for people */
    API_YAML,
};

/* What an endpoint makes of its objects besides the objects themselves. */
enum api_form {
    API_FORM_TABLE = 1u << 0,
    API_FORM_METADATA = 1u << 1,
    API_FORM_STREAM = 1u << 2,     /* events of a watch */
    API_FORM_AGGREGATED = 1u << 3, /* discovery of everything at once */
    API_FORM_JSON_ONLY = 1u << 4,
    API_FORM_CUSTOM = 1u << 5, /* only the metadata of the objects exists as protobuf */
};

/* Calls `cb` when the cache has seen everything that was acknowledged before; `status` 0 or
 * KVS_E_*. For reads that ask for "now", and for those that ask for at least a revision. */
struct api_fresh {
    struct kube_store_barrier barrier;
    struct kube_cache_wait wait;
    struct loop_timer timer; /* ends the wait for a revision that may never come */
    struct kube_registry *registry;
    struct kube_cache *cache;
    int status;
    void (*cb)(struct api_fresh *f);
};

/* What a call has been told about its user, and where it waits for more (users/wait.h). */
struct api_wait {
    struct list node;
    struct api_heard *heard; /* the last answer; NULL: none */
    bool failed;             /* out of memory: one is missing */
};

/* What api_plugins.h keeps of a call. */
struct api_plugin_state {
    struct kube_request *request;
    int (*next)(struct kube_request *q, enum kube_hook_stage stage); /* NULL: none */
    bool is_counted;
    bool is_provisioned;
};

/* One call, in its own arena. */
struct api_call {
    struct kube_api *api;
    struct rpc_call *call;
    struct arena *arena;
    struct kube_user user;
    struct kube_access access;
    enum api_format format;
    enum api_text text;
    bool is_partial;      /* of objects only the metadata ... */
    bool is_partial_list; /* ... and the client expects a list of them */
    bool is_beta;         /* that, and tables, as v1beta1 of their group */
    struct kube_route route;
    const struct kube_resource *held; /* that of the route, until the call is counted */
    struct kube_query query;
    const struct kube_printer *printer; /* of tables; NULL: not yet */
    struct api_fresh definitions;       /* may have one for the path */
    struct api_wait wait;
    enum api_hold hold; /* while it waits for the caches */
    struct api_plugin_state plugins;
    void (*go_on)(struct api_call *c); /* after a wait; NULL: it cannot wait now */
    void *go_on_ctx;                   /* its own */
    bool is_known;                     /* who sent it, before they speak for somebody else */
    const char *failure; /* why nobody could decide about it, for an answer in plain text; NULL */
    const char *warning; /* about its credentials, as a header's value; static; NULL: none */
    uint64_t begun_ns;
    struct api_timing timing;
    const char *audit_id;
    struct api_audit *audit; /* api_audit.h; NULL: the call is not recorded */
    struct api_limit *limit; /* counts this call; NULL: none does */
    struct api_turn *turn;   /* api_share.h; NULL: it has none */
    uint64_t client;         /* likewise */
    bool is_exempt;          /* likewise */
    struct kube_flow_request flow;
    struct loop_timer timeout; /* of its wait, then of all of it */
    bool has_begun;            /* api_begin */
    bool is_late;              /* api_give_up: what comes now, nobody hears */
    unsigned *inflight;        /* counts this call; NULL: not yet, or no more */
    struct buf *encoded; /* the response in YAML or protobuf, if a worker has made it; else NULL */
    /* Of an answer in pieces: */
    const char *subprotocol; /* of its WebSocket, or ""; NULL: it is plain HTTP */
    struct kube_json_indent indent;
    struct buf indented;
    struct gzip *gzip; /* NULL: as it is */
    struct buf coded;
    bool has_members; /* a watch that writes members of gzip itself */
};

/* `revision` 0: now; else: at least that. */
void api_fresh_start(struct api_fresh *f,
                     struct kube_registry *registry,
                     struct kube_cache *cache,
                     uint64_t revision,
                     void (*cb)(struct api_fresh *f));

/* --- answers; each completes the call --------------------------------------------------------- */

/* JSON that is no object of the API: as it is, whatever the client prefers. */
void api_reply_plain(struct api_call *c, unsigned code, struct buf *json);
/* Any other, as the client takes it. */
void api_reply_json(struct api_call *c, unsigned code, struct buf *json);
void api_reply_status(struct api_call *c, struct kube_status *status);

/* Every answer but the pieces of a stream goes through here: compressed if it is large and the
 * client takes that, and counted. Moves `body`; out of memory in it is an answer, too. */
void api_reply(struct api_call *c,
               unsigned code,
               const char *type,
               const struct rpc_http_field *fields,
               size_t n_fields,
               struct buf *body);

bool api_takes_gzip(struct api_call *c);

/* There is no memory for any other answer. */
void api_fail(struct api_call *c);
/* The client has gone before there was an answer. */
void api_drop(struct api_call *c);

/* Where a request has done something and there is no object to show, the answer is a Status, and no
 * table or the like is made of it. */
bool api_is_status(const struct buf *json);

/* An object in JSON, in the form that the client takes. Otherwise as api_reply. */
void api_reply_object(struct api_call *c,
                      unsigned code,
                      const struct rpc_http_field *fields,
                      size_t n_fields,
                      struct buf *json);

/* A Table of one object's JSON. */
void api_reply_table(struct api_call *c, unsigned code, struct kvs_view object);
/* What came of a request to the registry, a refusal too. The request is still the caller's. */
void api_reply_request(struct api_call *c, struct kube_request *q);

/* An answer in pieces of some `bytes` together (0: a watch): as rpc_http_begin, write, end.
 * on_closed calls api_closed. */
void api_begin(struct api_call *c,
               const char *type,
               uint64_t bytes,
               const struct rpc_stream_ops *ops);
KVS_MUST_USE int api_write(struct api_call *c, struct kvs_view data);
/* `head`, then `payload` behind its first `skip` bytes, without a copy if it goes out as it is. */
KVS_MUST_USE int
api_write_rcbuf(struct api_call *c, struct kvs_view head, struct rcbuf *payload, size_t skip);
void api_end(struct api_call *c);
void api_closed(struct api_call *c);
/* The call may not take longer than the client or the server allows: api_late.c. */
void api_late_start(struct api_call *c);
/* True if the call was refused, because its ?timeout= is no duration. */
bool api_late_refuse(struct api_call *c);
/* When that is over, from its beginning; 0: never. */
uint64_t api_late_after_ms(const struct api_call *c);
/* The client gets `status` now, or sees its answer cut short if that has begun. Whoever works on
 * the call goes on, and completes it as any other; that may happen within. */
void api_give_up(struct api_call *c, struct kube_status *status);

/* An answer that went out by itself is complete. */
void api_count(struct api_call *c, unsigned code);
bool api_is_read(const struct api_call *c);
/* False: there are too many requests, and the call is complete. */
bool api_limit_enter(struct api_call *c);
void api_limit_leave(struct api_call *c);
/* Completes the call with 429. */
void api_limit_refuse(struct api_call *c);
void api_limit_refuse_for(struct api_call *c, unsigned retry_after_s);
/* The call's route is known: it counts as in flight. */
void api_routed(struct api_call *c);
/* After each call that has ended: the last one lets the server go. */
void api_close_if_unused(struct kube_api *api);

/* --- protobuf: api_proto.c -------------------------------------------------------------------- */

/* False if the object does not fit its type, or there is no memory. */
bool api_proto_object(struct kvs_view json, struct buf *to);
bool api_proto_event(const char *type, struct kvs_view json, struct buf *to);
/* The same for an item of `r`, which is encoded once for all watches. */
bool api_proto_item_event(const char *type,
                          const struct kube_resource *r,
                          struct kube_item *item,
                          struct buf *to);
/* A list: its beginning, told the sum of its items' bytes; then each item's head and message; then
 * kube_proto_end. KVS_E_NOMEM. */
KVS_MUST_USE int api_proto_list_begin(const struct kube_resource *r,
                                      const struct kube_list_facts *facts,
                                      size_t items_bytes,
                                      struct buf *to);
size_t api_proto_item_bytes(const struct kube_item *item);
void api_proto_item_head(const struct kube_item *item, struct buf *to);

/* False if it is to be a Table with something in its rows that there is not: `status` is set. */
bool api_table_check(const struct api_call *c, struct kube_status *status);
/* A Table of one object's JSON. */
void api_table_object(struct api_call *c, struct kvs_view object, struct buf *to);
/* A Table in pieces: its beginning, a row for each item with commas between them, "]}". */
void api_table_begin(struct api_call *c, const struct kube_list_facts *facts, struct buf *to);
void api_table_row(struct api_call *c, struct kvs_view object, struct buf *to);
/* The same, cached in the item. */
void api_table_item(struct api_call *c, struct kube_item *item, struct buf *to);
void api_table_write(struct api_call *c,
                     struct kube_item *const *items,
                     size_t n,
                     const struct kube_list_facts *facts,
                     struct buf *to);

/* Sets what the client prefers of the forms (bits of enum api_form) that there are. False: it takes
 * none, and is told so in JSON. */
bool api_accept(struct api_call *c, unsigned forms);
/* The same for the call's route, which is known. False: `status` is set. */
bool api_negotiate(struct api_call *c, struct kube_status *status);

/* --- what is shown of an object: api_shape.c -------------------------------------------------- */

/* Group, version and kind of what the client gets. */
const struct kube_resource *api_shape_resource(const struct api_call *c);
/* A reference of the caller's: the item itself, or what the client gets of it. KVS_E_MALFORMED,
 * KVS_E_NOMEM. */
KVS_MUST_USE int
api_shape_item(const struct api_call *c, struct kube_item *item, struct kube_item **ret_item);
/* False if there is no memory, or the JSON is none. */
bool api_shape_metadata(const struct api_call *c, struct kvs_view json, struct buf *to);
/* "meta.k8s.io/v1", or v1beta1 if the client asks for that. */
const char *api_shape_version(const struct api_call *c);

/* --- YAML: api_yaml.c ------------------------------------------------------------------------- */

/* Appends the object. Out of memory marks the buffer. */
void api_yaml(struct kvs_view json, struct buf *to);
/* A list in pieces: `head` is its JSON up to the items. Members are in order of their names, so
 * some of them stand behind the items: `tail` gets those. Out of memory marks the buffers. */
void api_yaml_list(struct kvs_view head, bool is_empty, struct buf *to, struct buf *tail);
/* One of the items; `is_typed`: it says of which kind it is. */
void api_yaml_item(struct kvs_view json, bool is_typed, struct buf *to);

/* --- handlers --------------------------------------------------------------------------------- */

void api_discovery(struct api_call *c);
/* For pages that can only be read: true if the method is another than GET, and the call complete.
 */
bool api_refuse_method(struct api_call *c);
/* /version, /healthz, ...: true if the path is one of them, and the call is complete. */
bool api_open_path(struct api_call *c);
/* /metrics: likewise. */
bool api_metrics_page(struct api_call *c);
/* /livez, /readyz, /healthz: likewise. */
bool api_health(struct api_call *c);
/* Writes the path of check number `i` of those; false behind the last. */
bool api_health_path(const struct kube_api *api, size_t i, char *to, size_t size);
/* What there is, at the root: likewise. */
bool api_index(struct api_call *c);
/* /openapi/...: true if there is such a document, and the call is complete. */
bool api_openapi(struct api_call *c);
/* componentstatuses: likewise. */
bool api_component(struct api_call *c);
/* Nodes and pods of metrics.k8s.io: likewise. */
bool api_usage(struct api_call *c);
void api_object(struct api_call *c);
/* A request for the registry as the call has it; ended with kube_request_fini. */
void api_request_init(struct api_call *c, struct kube_request *q);
void api_list(struct api_call *c);
/* Logs, exec and the like, proxies: likewise. */
bool api_relay(struct api_call *c);
/* The last connection to somebody else has gone. */
void api_relays_idle(struct relay_set *set);
void api_watch(struct api_call *c);
/* All watches end. */
void api_watch_stop(struct kube_api *api);
/* Lets the watches of deleted custom resources end. */
void api_watch_end_deleted(struct kube_api *api);

/* The OpenAPI documents that are kept, none yet. KVS_E_NOMEM. */
KVS_MUST_USE int api_openapi_new(struct loop *loop, struct api_openapi **ret_openapi);
void api_openapi_free(struct api_openapi *a); /* NULL is allowed */

static inline bool api_has_plugin(const struct kube_api *api, enum kube_plugin plugin)
{
    return (kube_registry_plugins(api->registry) & KUBE_PLUGIN_BIT(plugin)) != 0;
}

#endif
