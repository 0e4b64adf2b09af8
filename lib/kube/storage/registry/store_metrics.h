/* What /metrics tells of the store: how long its requests take, and its size. */
#ifndef KUBE_STORE_METRICS_H
#define KUBE_STORE_METRICS_H

#include "kube/storage/registry/store.h"

/* Times requests by operation and resource. Loop thread. */
struct kube_store_meter;

/* NULL: out of memory. It is freed when all requests have been delivered. */
struct kube_store_meter *kube_store_meter_new(void);
void kube_store_meter_free(struct kube_store_meter *m); /* NULL is allowed */
struct kube_store_meter *kube_store_meter(struct kube_store *s);

/* How long the prefix of all keys is ("/registry/"): the resource is read from what follows. */
void kube_store_meter_set_prefix(struct kube_store_meter *m, size_t len);
/* Appends etcd_request_duration_seconds. */
void kube_store_meter_write(struct kube_store_meter *m, struct buf *to);

/* kvs_range and kvs_txn on the store's client, timed. `operation` ("create") is static. */
KVS_MUST_USE int
kube_store_range(struct kube_store *s, const struct kvs_range_req *req, kvs_range_cb cb, void *ctx);
KVS_MUST_USE int kube_store_txn(struct kube_store *s,
                                const char *operation,
                                struct kvs_view key,
                                const struct kvs_txn_req *req,
                                kvs_txn_cb cb,
                                void *ctx);

/* The size of the database of whichever member answers. A request as those of store.h. */
struct kube_store_size {
    void (*cb)(struct kube_store_size *z); /* in */
    int64_t bytes;                         /* out; -1: no answer */
    struct kube_store_message message;     /* the store's, from here on */
    struct kube_store *store;
};

KVS_MUST_USE int
kube_store_size(struct kube_store *s, uint32_t timeout_ms, struct kube_store_size *z);

#endif
