/* What the settings demand of the machine, and what they change in the kubelet's own process. At
 * start-up. */
#ifndef KUBELET_HOST_H
#define KUBELET_HOST_H

#include "settings.h"

/* Checks protectKernelDefaults, failSwapOn and failCgroupV1, then applies
 * makeIPTablesUtilChains, oomScoreAdj and maxOpenFiles. KVS_E_INVALID, in words in `error`: the
 * machine is not as demanded, or that cannot be found out. What the process may not set is a
 * warning on standard error. */
KVS_MUST_USE int host_prepare(const struct kubelet_settings *s, struct kvs_error *error);

#endif
