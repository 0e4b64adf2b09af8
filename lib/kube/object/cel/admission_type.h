/* The types of `request` and `namespaceObject` when admission expressions are submitted. They have
 * fewer fields than the API types of these names. Constant; any thread. */
#ifndef KUBE_CEL_ADMISSION_TYPE_H
#define KUBE_CEL_ADMISSION_TYPE_H

#include "cel/type.h"

const struct cel_type *kube_cel_request_type(void);
const struct cel_type *kube_cel_namespace_type(void);

#endif
