/* CustomResourceDefinitions as objects: what a client may leave out, and what makes one valid.
 * Objects are in normal form. Signatures as in kinds/strategy.h; any thread that owns the tree. */
#ifndef KUBE_DEFINITION_H
#define KUBE_DEFINITION_H

#include "kube/object/json/edit.h"
#include "kube/object/meta/field_error.h"

/* Fills names and the conversion strategy. */
void kube_definition_default(struct kube_edit *e, yyjson_mut_val *object);

/* `object` is about to be stored, its status being the stored one or empty: the version in which
 * objects are written from now on joins `status.storedVersions`. */
void kube_definition_prepare(struct kube_edit *e, yyjson_mut_val *object);

/* Adds what is wrong with a new definition or, if `old` is not NULL, with a change of it; of the
 * metadata only whether the name fits. Expressions of rules are not compiled. */
void kube_definition_validate(yyjson_mut_val *object,
                              yyjson_mut_val *old,
                              struct kube_errors *errors);

#endif
