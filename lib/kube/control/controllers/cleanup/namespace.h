/* Namespaces as other controllers see them. */
#ifndef KUBE_CONTROLLERS_NAMESPACE_H
#define KUBE_CONTROLLERS_NAMESPACE_H

#include <stdbool.h>

#include "kube/control/runner/control.h"

/* It exists and things may be made in it. */
bool namespace_is_active(struct control *c, struct kvs_view namespace);

#endif
