/* Equality and addition of lists whose x-kubernetes-list-type is set or map. Both are members of a
 * cel_class: `a` is such a list, with its struct kube_node as context, and `b` is any list. */
#ifndef KUBE_CEL_UNORDERED_H
#define KUBE_CEL_UNORDERED_H

#include "cel/function.h"

bool kube_cel_unordered_equal(struct cel_run *run,
                              const struct cel_value *a,
                              const struct cel_value *b);

/* The items of `b` replace those of `a` that have their keys; the others are appended. The sum has
 * the list type of `a`. */
struct cel_value
kube_cel_unordered_add(struct cel_run *run, const struct cel_value *a, const struct cel_value *b);

#endif
