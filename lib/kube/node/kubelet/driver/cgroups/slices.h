/* Cgroups that systemd manages (cgroupDriver: systemd), as transient slice units. Each call uses
 * systemd's private socket, which needs root but no message bus. Blocking; for a worker thread. */
#ifndef KUBELET_SLICES_H
#define KUBELET_SLICES_H

#include "kube/node/kubelet/resources/resources.h"

/* Starts the slice `unit` with these limits, or updates the limits if it exists. `version` is the
 * machine's cgroup version. KVS_E_IO; sets `error`. */
KVS_MUST_USE int slices_apply(const char *unit,
                              const struct kubelet_resources *limits,
                              int version,
                              struct kvs_error *error);

/* Stops the slice if it exists. Errors as slices_apply. */
KVS_MUST_USE int slices_stop(const char *unit, struct kvs_error *error);

#endif
