/* Objects of custom resources in versions that only their definition's webhook can make (where
 * kube_convert_item says KUBE_CONVERT_ASKS). The API server around a registry asks it; a registry
 * without one refuses. Loop thread. */
#ifndef KUBE_CONVERSION_H
#define KUBE_CONVERSION_H

#include "base/list.h"
#include "kube/object/cache/item.h"
#include "kube/object/rest/status.h"

struct kube_registry;

struct kube_conversion {
    void (*cb)(struct kube_conversion *c); /* in: once, later: kube_convert_item has them now */
    const struct kube_resource *to;        /* in */
    struct kube_item *const *items;        /* in: not used after the start */
    size_t n;                              /* in: at least one */
    struct kube_status *status;            /* in: initialised; out: .code 0, or why it failed */

    struct list node; /* whoever asks has it */
};

/* Who asks webhooks. */
struct kube_converter {
    int (*convert)(struct kube_converter *self, struct kube_conversion *c);
};

/* Before the first request; borrowed. */
void kube_registry_set_converter(struct kube_registry *r, struct kube_converter *converter);

/* KVS_E_INVALID with the status set, KVS_E_NOMEM: the callback never runs. */
KVS_MUST_USE int kube_registry_convert(struct kube_registry *r, struct kube_conversion *c);

/* The callback will not run any more. Only after a start that did not fail; twice is harmless. */
void kube_conversion_cancel(struct kube_conversion *c);

#endif
