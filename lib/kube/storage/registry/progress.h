/* May the store be believed when it is asked how far its watch is? etcd before 3.4.25 and 3.5.8
 * answers ahead of events that it still has to send, so its version decides. Loop thread. */
#ifndef KUBE_PROGRESS_H
#define KUBE_PROGRESS_H

#include "kube/storage/registry/store.h"

struct kube_progress {
    struct kube_store *store;            /* in */
    void (*cb)(struct kube_progress *t); /* in: there is an answer, or none to come */
    bool is_given;                       /* out; false until the store has told its version */
    bool is_asking;
    bool is_new_enough; /* the answer, on its way to the loop */
    struct kube_store_message message;
};

/* The watch has got to a member of the store, perhaps another one than before. */
void kube_progress_ask(struct kube_progress *t);

/* "3.5.8" */
bool kube_progress_version(const char *version);

#endif
