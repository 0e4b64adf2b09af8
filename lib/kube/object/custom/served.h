/* Which built-in resources the catalog of a set of definitions serves. */
#ifndef KUBE_CUSTOM_SERVED_H
#define KUBE_CUSTOM_SERVED_H

#include <stdbool.h>

#include "base/attr.h"

struct kube_definitions;
struct kube_gates;

/* kube_catalog_hide and kube_catalog_set_gates on their catalog. */
KVS_MUST_USE int kube_definitions_hide(struct kube_definitions *d,
                                       const bool *hidden,
                                       const struct kube_gates *gates);

#endif
