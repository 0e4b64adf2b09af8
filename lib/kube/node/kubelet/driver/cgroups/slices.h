/* Cgroups that systemd owns (cgroupDriver: systemd): transient slice units. Each call talks to
 * systemd on its private socket, which needs root but no message bus. Blocking, for a worker. */
#ifndef KUBELET_SLICES_H
#define KUBELET_SLICES_H

#include "kube/node/kubelet/resources.h"

/* Starts the slice `unit` with these limits, or changes those of one that exists. `version` is that
 * of the machine's cgroups. KVS_E_IO, in words in `error`. */
KVS_MUST_USE int slices_apply(const char *unit,
                              const struct kubelet_resources *limits,
                              int version,
                              struct kvs_error *error);

/* Stops it, if there is one. Errors likewise. */
KVS_MUST_USE int slices_stop(const char *unit, struct kvs_error *error);

#endif
