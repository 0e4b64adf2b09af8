/* Type-checks each generation of a ValidatingAdmissionPolicy and writes the result to its status.
 */
#ifndef KUBE_CONTROLLERS_POLICY_STATUS_H
#define KUBE_CONTROLLERS_POLICY_STATUS_H

#include "kube/control/runner/control.h"

extern const struct controller controller_policy_status;

#endif
