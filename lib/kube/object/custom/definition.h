/* Defaults and validation of CustomResourceDefinitions. Objects are in normal form. Signatures as
 * in kinds/strategy.h; any thread that owns the tree. */
#ifndef KUBE_DEFINITION_H
#define KUBE_DEFINITION_H

#include "kube/object/json/edit.h"
#include "kube/object/meta/field_error.h"

/* Fills names and the conversion strategy. */
void kube_definition_default(struct kube_edit *e, yyjson_mut_val *object);

/* Adds the storage version to `status.storedVersions` before `object` is stored. Its status must be
 * the stored one or empty. */
void kube_definition_prepare(struct kube_edit *e, yyjson_mut_val *object);

/* Validates a new definition or, if `old` is not NULL, an update. Of the metadata, only the name is
 * checked. The expressions of rules are not compiled. */
void kube_definition_validate(yyjson_mut_val *object,
                              yyjson_mut_val *old,
                              struct kube_errors *errors);

#endif
