/* One HTTPS request to a server that is not ours, and its whole answer: webhooks and issuers. It
 * has a time limit, so whoever waits does not wait for ever, and nobody else waits at all.
 *
 *     init -> start -> ... an answer, a failure, or the time is over -> cb
 *
 * Loop thread. */
#ifndef KUBE_API_EXCHANGE_H
#define KUBE_API_EXCHANGE_H

#include "base/list.h"
#include "loop/loop.h"
#include "loop/tls.h"
#include "rpc/rpc_exchange.h"

/* Caller's storage; it stays until `cb` has run. */
struct api_exchange {
    struct list node; /* of api_exchange_options.among */
    struct rpc_exchange *connection;
    struct loop_timer timer;
    unsigned code; /* HTTP's, of the answer */
    struct buf body;
    int err; /* with a `failure` */
    /* The last use of it, but for api_exchange_fini. `failure` NULL: there is an answer. Not from
     * within api_exchange_start. */
    void (*cb)(struct api_exchange *x, const char *failure);
};

struct api_exchange_options {
    struct loop *loop;
    const struct rpc_proxy *via; /* NULL: directly */
    const struct net_addr *target;
    struct tls_context *tls; /* borrowed until `cb`; NULL: in the clear */
    struct kvs_view method;
    struct kvs_view path;  /* with its query */
    struct kvs_view field; /* further fields of the head, each ended by a line end */
    struct kvs_view body;  /* JSON; empty: none */
    uint32_t timeout_ms;
    struct list *among; /* of struct api_exchange.node, to cut them together; NULL: none */
};

void api_exchange_init(struct api_exchange *x,
                       void (*cb)(struct api_exchange *x, const char *failure));
void api_exchange_fini(struct api_exchange *x);

/* Where an https URL leads. `ret_path` borrows from it, and has its query; "/" if there is none.
 * KVS_E_INVALID. */
KVS_MUST_USE int
api_exchange_target(struct kvs_view url, struct net_addr *ret_target, struct kvs_view *ret_path);

/* Cleans a path that begins with a slash in place, as Go's clients do with a webhook's: no empty
 * segments, no "." and "..", no slash at the end. */
void api_exchange_clean_path(char *path);

/* Again after `cb`, if need be. KVS_E_INVALID: the path is none; KVS_E_NOMEM. `cb` does not run
 * then. */
KVS_MUST_USE int api_exchange_start(struct api_exchange *x,
                                    const struct api_exchange_options *options);
/* Ends it soon: `cb` follows with this reason. Harmless if it is not under way. */
void api_exchange_cut(struct api_exchange *x, const char *why);

#endif
