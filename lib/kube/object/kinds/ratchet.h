/* Objects that an earlier release has stored may be invalid today. An update that leaves the
 * invalid part alone must still succeed, or finalizers could never be removed. Any thread that owns
 * the objects. */
#ifndef KUBE_KINDS_RATCHET_H
#define KUBE_KINDS_RATCHET_H

#include "kube/object/kinds/strategy.h"
#include "kube/object/meta/meta_validate.h"

/* Removes from the errors of an update those that `old` also has, with the same message. For
 * built-in kinds. Sets `errors->failed` if out of memory. */
void kube_ratchet(const struct kube_change *change,
                  const struct kube_meta_rules *meta,
                  yyjson_mut_val *old,
                  struct kube_errors *errors);

/* Removes from `errors` those that are in `known`, which gets sorted. Removes nothing from a full
 * list, since that may lack errors that are new. */
void kube_ratchet_known(struct kube_errors *errors, struct kube_errors *known);

#endif
