/* A client without a thread: it runs on its host's loop, and the host keeps the keys. It offers
 * what Kubernetes' registry needs: ranges, transactions, watches, the status, and leases that never
 * expire. A watch needs a start revision and no prev_kv, or it ends as compacted. Blocking calls
 * cannot be used. For programs that call kvs_alloc_exit_on_failure. */
#ifndef CLIENT_HOSTED_H
#define CLIENT_HOSTED_H

#include "base/arena.h"
#include "base/buf.h"
#include "kvstore/client.h"
#include "loop/loop.h"

/* Results may borrow from the host and from `a`; they are copied at once. */
struct client_host {
    kvs_revision revision;
    int (*range)(struct client_host *h,
                 const struct kvs_range_req *req,
                 struct arena *a,
                 struct kvs_range_resp *resp);
    int (*txn)(struct client_host *h,
               const struct kvs_txn_req *req,
               struct arena *a,
               struct kvs_txn_resp *resp);
    /* Appends each struct kvs_event from a revision on. False if some are forgotten. */
    bool (*recall)(struct client_host *h, kvs_revision from, struct buf *to);
};

/* Borrows both. All watches must have ended before kvs_client_close. */
struct kvs_client *client_hosted_open(struct loop *l, struct client_host *host);

/* Passes all events of the newest revision to the watches. */
void client_hosted_publish(struct kvs_client *c, const struct kvs_event *events, size_t n);

#endif
