/* Checks of the machine, and changes to the kubelet's own process, at start-up. */
#ifndef KUBELET_HOST_H
#define KUBELET_HOST_H

#include "settings.h"

/* Only the checks of host_prepare. */
KVS_MUST_USE int host_check(const struct kubelet_settings *s, struct kvs_error *error);

/* Checks protectKernelDefaults, failSwapOn and failCgroupV1, then applies makeIPTablesUtilChains,
 * oomScoreAdj and maxOpenFiles. KVS_E_INVALID if a check fails or cannot be made; sets `error`. A
 * setting that the process may not apply causes a warning on standard error. */
KVS_MUST_USE int host_prepare(const struct kubelet_settings *s, struct kvs_error *error);

#endif
