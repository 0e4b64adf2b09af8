/* Programs that a cluster works with and that are not ours: a cloud, the controller side of a CSI
 * driver, and a scheduler extender. */
#ifndef SIM_CLUSTER_NEIGHBOURS_H
#define SIM_CLUSTER_NEIGHBOURS_H

#include "kube/control/cloud/provider.h"

struct cloud_provider *cloud_provider(void);
/* Reports missing and leftover load balancers and routes with `unsettled`. */
void cloud_check(void);

void csi_sidecars_start(void);

#endif
