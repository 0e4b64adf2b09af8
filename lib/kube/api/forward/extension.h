/* Extension API servers: whoever an APIService names serves a version of a group in our place.
 * Requests for it are forwarded with the user's name in their headers, which the front proxy's
 * certificate vouches for; discovery tells of what it serves. Loop thread. */
#ifndef KUBE_API_EXTENSION_H
#define KUBE_API_EXTENSION_H

#include "kube/api/api_int.h"
#include "kube/object/openapi/foreign.h"

struct api_extensions;

/* `options` has the certificate to show. KVS_E_NOMEM. */
KVS_MUST_USE int api_extensions_new(struct kube_api *api,
                                    const struct kube_api_options *options,
                                    struct api_extensions **ret_extensions);
/* Nobody is asked any more, and nothing written. */
void api_extensions_stop(struct api_extensions *x);
/* No check and no write is under way: it may be freed. */
bool api_extensions_are_idle(const struct api_extensions *x);
void api_extensions_free(struct api_extensions *x); /* NULL is allowed */

/* True if another server serves the call's path, and the call is taken; its user may do that. */
bool api_extension(struct api_call *c);

/* Adds what extension servers serve to a document of discovery: an APIGroupList, or an
 * APIGroupDiscoveryList. KVS_E_NOMEM. */
KVS_MUST_USE int api_extensions_tell(struct api_extensions *x, struct buf *json);

/* What they say of their kinds, for our OpenAPI documents. The list is the caller's to free; what
 * it names lives until the loop's turn ends. KVS_E_NOMEM. */
KVS_MUST_USE int api_extensions_describe(struct api_extensions *x,
                                         struct kube_foreigns *ret_foreigns);
/* Another number when that has changed. */
uint64_t api_extensions_documents(const struct api_extensions *x);

/* Appends the availability of APIServices to /metrics. */
void api_extensions_metrics(const struct api_extensions *x, struct buf *to);

#endif
