/* What expressions in Kubernetes may use: the functions of 1.32, and their costs. */
#ifndef KUBE_CEL_ENVIRONMENT_H
#define KUBE_CEL_ENVIRONMENT_H

#include "cel/env.h"

/* Cost limits: for one call, and for all calls on one object or binding. */
#define KUBE_CEL_CALL_COST_MAX   1000000
#define KUBE_CEL_OBJECT_COST_MAX 10000000

/* The base environment, without variables; each caller extends it. NULL if out of memory. Any
 * thread. */
struct cel_env *kube_cel_env_new(void);
/* The same for expressions that are being submitted. It lacks two functions that Kubernetes 1.32
 * does not have; expressions stored by earlier releases may use them. */
struct cel_env *kube_cel_env_new_strict(void);

#endif
