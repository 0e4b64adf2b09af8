/* The controllers of dynamic resource allocation. */
#ifndef KUBE_CONTROLLERS_RESOURCE_CLAIM_H
#define KUBE_CONTROLLERS_RESOURCE_CLAIM_H

#include "base/search.h"
#include "base/view.h"
#include "kube/control/runner/control.h"

/* Creates claims from templates, and releases the claims of pods that have ended. */
extern const struct controller controller_resource_claim;
/* Deletes the pods that use a device with a NoExecute taint. */
extern const struct controller controller_device_eviction;

/* Saves parsing objects that cannot matter. `item` may be NULL. */
static inline bool item_mentions(const struct kube_item *item, struct kvs_view text)
{
    return item != NULL && text.len > 0 && view_search(kube_item_json(item), text) != NULL;
}

#endif
