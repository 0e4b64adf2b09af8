/* API fields that Keelson's own programs ignore. They are still stored, since Kubernetes' kubelets
 * and controllers may also use this API server. Any thread. */
#ifndef KUBE_KINDS_UNSUPPORTED_H
#define KUBE_KINDS_UNSUPPORTED_H

#include "base/buf.h"
#include "kube/object/json/json.h"
#include "kube/object/schema/resource.h"

/* Appends a warning (warn.h) for each such field that `object` sets to other than its default.
 * `old` is what it replaces, or NULL: a write that leaves the spec as it is brings no warning.
 * Without `has_nodes` nothing is said about kubelets: test suites run an API server alone. */
void kube_warn_unsupported(const struct kube_resource *resource,
                           yyjson_mut_val *object,
                           yyjson_mut_val *old,
                           bool has_nodes,
                           struct buf *out);

#endif
