/* Conversions of custom objects that need their definition's webhook (kube_convert_item returns
 * KUBE_CONVERT_ASKS). The API server calls the webhook; a registry without an API server rejects
 * the request. Loop thread. */
#ifndef KUBE_CONVERSION_H
#define KUBE_CONVERSION_H

#include "base/list.h"
#include "kube/object/cache/item.h"
#include "kube/object/rest/status.h"

struct kube_registry;

struct kube_conversion {
    void (*cb)(struct kube_conversion *c); /* in: once, later; kube_convert_item has the results */
    const struct kube_resource *to;        /* in */
    struct kube_item *const *items;        /* in: not used after the start */
    size_t n;                              /* in: at least one */
    struct kube_status *status;            /* in: initialised; out: .code 0, or why it failed */

    struct list node; /* used by the converter */
};

/* Calls conversion webhooks. */
struct kube_converter {
    int (*convert)(struct kube_converter *self, struct kube_conversion *c);
};

/* Call it before the first request. Borrows the converter. */
void kube_registry_set_converter(struct kube_registry *r, struct kube_converter *converter);

/* KVS_E_INVALID with the status set, KVS_E_NOMEM: the callback never runs. */
KVS_MUST_USE int kube_registry_convert(struct kube_registry *r, struct kube_conversion *c);

/* Cancels the callback. Call it only after a successful start; twice is harmless. */
void kube_conversion_cancel(struct kube_conversion *c);

#endif
