/* The store's metrics: the duration of requests, and the database size. */
#ifndef KUBE_STORE_METRICS_H
#define KUBE_STORE_METRICS_H

#include "kube/storage/registry/store.h"

/* Times requests by operation and resource. Loop thread. */
struct kube_store_meter;

/* NULL: out of memory. Free it only after all requests have been delivered. */
struct kube_store_meter *kube_store_meter_new(void);
void kube_store_meter_free(struct kube_store_meter *m); /* NULL is allowed */
struct kube_store_meter *kube_store_meter(struct kube_store *s);

/* Sets the length of the prefix of all keys ("/registry/"). The resource is read from the rest. */
void kube_store_meter_set_prefix(struct kube_store_meter *m, size_t len);
/* Appends etcd_request_duration_seconds. */
void kube_store_meter_write(struct kube_store_meter *m, struct buf *to);
/* Removes the series of a custom resource, such as "widgets.example.com". */
void kube_store_meter_forget(struct kube_store_meter *m, const char *type);

/* The client's default timeout is shorter than one sync of a slow disk. */
#define KUBE_STORE_WRITE_OPTIONS                                                                   \
    (&(const struct kvs_call_options){.size = sizeof(struct kvs_call_options), .timeout_ms = 16000})

/* kvs_range and kvs_txn on the store's client, timed. `operation` ("create") is static. */
KVS_MUST_USE int
kube_store_range(struct kube_store *s, const struct kvs_range_req *req, kvs_range_cb cb, void *ctx);
KVS_MUST_USE int kube_store_txn(struct kube_store *s,
                                const char *operation,
                                struct kvs_view key,
                                const struct kvs_txn_req *req,
                                kvs_txn_cb cb,
                                void *ctx);

/* Gets the database size of whichever member responds. A request like those in store.h. */
struct kube_store_size {
    void (*cb)(struct kube_store_size *z); /* in */
    int64_t bytes;                         /* out; -1: no answer */
    struct kube_store_message message;     /* this and the rest are the store's */
    struct kube_store *store;
};

KVS_MUST_USE int
kube_store_size(struct kube_store *s, uint32_t timeout_ms, struct kube_store_size *z);

#endif
