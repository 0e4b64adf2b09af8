/* Whether the store's replies to watch progress requests can be trusted. etcd before 3.4.25 and
 * 3.5.8 replies ahead of events that it still has to send, so the version decides. Loop thread. */
#ifndef KUBE_PROGRESS_H
#define KUBE_PROGRESS_H

#include "kube/storage/registry/store.h"

struct kube_progress {
    struct kube_store *store;            /* in */
    void (*cb)(struct kube_progress *t); /* in: the version request has ended */
    bool is_given;                       /* out: trusted; false until the version is known */
    bool is_asking;
    bool is_new_enough; /* the result, on its way to the loop */
    struct kube_store_message message;
};

/* Requests the version. Call it when the watch has connected, perhaps to another member. */
void kube_progress_ask(struct kube_progress *t);

/* True if this version, such as "3.5.8", can be trusted. */
bool kube_progress_version(const char *version);

#endif
