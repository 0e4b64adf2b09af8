/* Validation by the markers of the Go types (+k8s:required, minimum, maxItems, maxLength, maxBytes,
 * immutable, and the formats of names), which tools/kube-schema turns into table entries. It covers
 * fields that have no hand-written validation. */
#ifndef KUBE_KINDS_MARKERS_H
#define KUBE_KINDS_MARKERS_H

#include "kube/object/kinds/strategy.h"

/* Does nothing if there are errors already: the hand-written rules repeat most markers, with
 * Kubernetes' wording. Skips values that are the same in `change->old`. */
void markers_validate(const struct kube_change *change,
                      yyjson_mut_val *object,
                      struct kube_errors *errors);

#endif
