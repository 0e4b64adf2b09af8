/* Runs the image credential providers, and caches their responses. Loop thread. */
#ifndef KUBELET_PROVIDERS_H
#define KUBELET_PROVIDERS_H

#include "kube/node/kubelet/driver/kubelet.h"
#include "kube/node/kubelet/images/credentials.h"

/* Caller's storage; all zero at first. */
struct providers_query {
    yyjson_mut_doc *doc; /* the caller frees it, also if it is NULL */
    struct pod *pod;     /* private from here */
    yyjson_mut_val *of_node;
    yyjson_mut_val *of_account; /* registries, from providers that got a token */
    yyjson_mut_val *account;
    void (*done)(struct providers_query *q);
    struct list node;
    const char *repository;
    size_t next; /* the provider to ask */
};

/* Asks each provider that matches `image`. One that fails is logged and skipped. `done` is called
 * once, possibly before this returns. Call after references_fetch, and hold the pod. */
void providers_ask(struct pod *p,
                   const char *image,
                   struct providers_query *q,
                   void (*done)(struct providers_query *q));

/* Adds the result of a query, which the credentials borrow from. */
void providers_append(const struct providers_query *q,
                      struct arena *arena,
                      struct kubelet_credentials *to);

/* True if a provider has tokenAttributes. Only then do pods refer to their ServiceAccount. */
bool providers_use_accounts(const struct kubelet *k);
/* NULL if it has not been fetched. */
yyjson_mut_val *providers_account(const struct pod *p);

void providers_close(struct kubelet *k);

#endif
