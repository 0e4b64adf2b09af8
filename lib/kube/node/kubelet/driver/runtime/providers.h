/* Runs the image credential providers, and caches their responses. Loop thread. */
#ifndef KUBELET_PROVIDERS_H
#define KUBELET_PROVIDERS_H

#include "kube/node/kubelet/driver/kubelet.h"

/* Caller's storage; all zero at first. */
struct providers_query {
    yyjson_mut_doc *doc;        /* the caller frees it, also if it is NULL */
    yyjson_mut_val *registries; /* the result, for kubelet_credentials_append; may be NULL */
    struct kubelet *kubelet;    /* private from here */
    void (*done)(struct providers_query *q);
    struct list node;
    const char *repository;
    size_t next; /* the provider to ask */
};

/* Asks each provider that matches `image`. One that fails is logged and skipped. `done` is called
 * once, possibly before this returns. */
void providers_ask(struct kubelet *k,
                   const char *image,
                   struct providers_query *q,
                   void (*done)(struct providers_query *q));

void providers_close(struct kubelet *k);

#endif
