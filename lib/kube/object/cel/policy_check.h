/* Type checking of a ValidatingAdmissionPolicy against the kinds that it matches. Any thread. */
#ifndef KUBE_CEL_POLICY_CHECK_H
#define KUBE_CEL_POLICY_CHECK_H

#include "kube/object/json/edit.h"
#include "kube/object/schema/catalog.h"

/* Appends to the list `expressionWarnings` of `checking` what is wrong with the validations of
 * `spec`. As in Kubernetes, rules with wildcards, subresources and kinds beyond the first ten are
 * not checked. KVS_E_NOMEM. */
KVS_MUST_USE int kube_cel_policy_check(yyjson_mut_val *spec,
                                       const struct kube_catalog *catalog,
                                       struct kube_edit *e,
                                       yyjson_mut_val *checking);

#endif
