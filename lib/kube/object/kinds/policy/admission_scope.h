/* What webhooks and admission policies do not apply to. Pure; any thread. */
#ifndef KUBE_KINDS_ADMISSION_SCOPE_H
#define KUBE_KINDS_ADMISSION_SCOPE_H

#include "kube/object/kinds/strategy.h"

/* True for token and access reviews. Refusing them could lock everybody out of a cluster. */
bool admission_is_review(const struct kube_resource *r);

/* The warnings for webhook configurations, policies and bindings. */
void admission_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out);

#endif
