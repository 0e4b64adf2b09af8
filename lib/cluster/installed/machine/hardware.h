/* What tells this machine from one that runs a copy of its disk. As JSON in scratch memory:
 *
 *     firmware   the UUID or serial number that the firmware reports; "" if there is none
 *     cards      the lasting MAC addresses of the network cards
 *     system     /etc/machine-id, which counts only without the other two */
#ifndef CLUSTER_INSTALLED_HARDWARE_H
#define CLUSTER_INSTALLED_HARDWARE_H

#include "cluster/script/scratch.h"

yyjson_mut_val *hardware_describe(void);
/* How this machine differs from an earlier description, as a clause. NULL if it does not, or if
 * `earlier` is NULL. One of the earlier cards is enough. */
const char *hardware_difference(yyjson_mut_val *earlier);

#endif
