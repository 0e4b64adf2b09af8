/* What webhooks and admission policies do not apply to, and the names that are reserved for those
 * from files. Pure; any thread. */
#ifndef KUBE_KINDS_ADMISSION_SCOPE_H
#define KUBE_KINDS_ADMISSION_SCOPE_H

#include "kube/object/kinds/strategy.h"

#define ADMISSION_STATIC_SUFFIX ".static.k8s.io"

/* True for token and access reviews. Refusing them could lock everybody out of a cluster. */
bool admission_is_review(const struct kube_resource *r);

/* True for admission policies and their bindings. */
bool admission_is_policy(const struct kube_resource *r);
/* True for those, and for webhook configurations. */
bool admission_is_configuration(const struct kube_resource *r);

/* Refuses a reserved name for a new object. */
void admission_check_name(const struct kube_change *change,
                          yyjson_mut_val *object,
                          struct kube_errors *errors);

/* The warnings for webhook configurations, policies and bindings. */
void admission_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out);

#endif
