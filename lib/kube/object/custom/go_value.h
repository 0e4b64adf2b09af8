/* Values of unstructured objects as Go prints them: errors about custom resources quote them. */
#ifndef KUBE_GO_VALUE_H
#define KUBE_GO_VALUE_H

#include "kube/object/json/json.h"
#include "kube/object/meta/field_error.h"

/* Appends a value as %#v prints it: map[string]interface {}{"a":1}. Members keep their order, which
 * is by name in normal form. Any thread that owns the tree, like everything in this file. */
void kube_go_value(struct buf *to, yyjson_mut_val *value);

/* Appends a float64 as %v prints it: 1.5, 1e+06. */
void kube_go_real(struct buf *to, double number);

/* The value for an error. Lists and maps are printed into `scratch`, which has to live until the
 * error is added. NULL stands for null. */
struct kube_bad_value kube_go_bad_value(struct buf *scratch, yyjson_mut_val *value);

#endif
