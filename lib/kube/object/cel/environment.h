/* What expressions in Kubernetes may use: the functions and their costs. */
#ifndef KUBE_CEL_ENVIRONMENT_H
#define KUBE_CEL_ENVIRONMENT_H

#include "cel/env.h"

/* Cost limits: for one call, and for all calls on one object or binding. */
#define KUBE_CEL_CALL_COST_MAX   1000000
#define KUBE_CEL_OBJECT_COST_MAX 10000000

/* The base environment, without variables; each caller extends it. NULL if out of memory. Any
 * thread. */
struct cel_env *kube_cel_env_new(void);
/* The same for expressions that were accepted with more types than they run with. The items of a
 * literal may differ in type, because some of them are now dyn. */
struct cel_env *kube_cel_env_new_untyped(void);
/* The same for expressions that are being submitted. It has what Kubernetes 1.`minor` accepts in
 * new expressions; stored ones may use more. */
struct cel_env *kube_cel_env_new_strict(unsigned minor);

#endif
