/* Which built-in resources the catalog of a set of definitions serves. */
#ifndef KUBE_CUSTOM_SERVED_H
#define KUBE_CUSTOM_SERVED_H

#include <stdbool.h>

#include "base/attr.h"

struct kube_definitions;

/* kube_catalog_hide on their catalog. */
KVS_MUST_USE int kube_definitions_hide(struct kube_definitions *d, const bool *hidden);

#endif
