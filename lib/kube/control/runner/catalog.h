/* For controllers that need the schemas of resources. Loop thread. */
#ifndef KUBE_CONTROL_CATALOG_H
#define KUBE_CONTROL_CATALOG_H

#include "kube/control/runner/control.h"

/* All resources in all versions, custom ones included. Valid until the sync is over. */
const struct kube_catalog *control_catalog(struct control *c);

#endif
