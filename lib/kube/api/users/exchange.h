/* One HTTPS request to an external server, such as a webhook or an issuer, with a timeout. The
 * whole response is buffered.
 *
 *     init -> start -> ... a response, a failure or a timeout -> cb
 *
 * Loop thread. */
#ifndef KUBE_API_EXCHANGE_H
#define KUBE_API_EXCHANGE_H

#include "base/list.h"
#include "loop/loop.h"
#include "loop/tls.h"
#include "rpc/rpc_exchange.h"

/* Allocated by the caller; must live until `cb` has run. */
struct api_exchange {
    struct list node; /* of api_exchange_options.among */
    struct rpc_exchange *connection;
    struct loop_timer timer;
    unsigned code; /* HTTP status of the response */
    struct buf body;
    int err; /* with a `failure` */
    /* The last use of the struct, apart from api_exchange_fini. `failure` is NULL if there is a
     * response. Never runs inside api_exchange_start. */
    void (*cb)(struct api_exchange *x, const char *failure);
};

struct api_exchange_options {
    struct loop *loop;
    const struct rpc_proxy *via; /* NULL: directly */
    const struct net_addr *target;
    struct tls_context *tls; /* borrowed until `cb`; NULL: no TLS */
    struct kvs_view method;
    struct kvs_view path;  /* with its query */
    struct kvs_view field; /* extra header lines, each with its line end */
    struct kvs_view body;  /* JSON; empty: none */
    uint32_t timeout_ms;
    struct list *among; /* of struct api_exchange.node, to cancel them together; NULL: none */
};

void api_exchange_init(struct api_exchange *x,
                       void (*cb)(struct api_exchange *x, const char *failure));
void api_exchange_fini(struct api_exchange *x);

/* Parses an https URL. `ret_path` borrows from it and includes the query; "/" if the URL has no
 * path. KVS_E_INVALID. */
KVS_MUST_USE int
api_exchange_target(struct kvs_view url, struct net_addr *ret_target, struct kvs_view *ret_path);

/* Cleans a path that begins with a slash in place, as Go's clients do with a webhook's: no empty
 * segments, no "." and "..", no slash at the end. */
void api_exchange_clean_path(char *path);

/* May be called again after `cb`. KVS_E_INVALID: invalid path; KVS_E_NOMEM. `cb` does not run
 * then. */
KVS_MUST_USE int api_exchange_start(struct api_exchange *x,
                                    const struct api_exchange_options *options);
/* Cancels the request: `cb` follows with this reason. Harmless if none is in progress. */
void api_exchange_cut(struct api_exchange *x, const char *why);

#endif
