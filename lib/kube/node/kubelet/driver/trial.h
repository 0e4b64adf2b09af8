/* The part of the kubelet's start that can run beside another kubelet. */
#ifndef KUBELET_DRIVER_TRIAL_H
#define KUBELET_DRIVER_TRIAL_H

#include "kube/node/kubelet/driver/options.h"

/* Validates the directories' names, the node's addresses, the kubeconfig that a start would use and
 * the runtime's endpoint, with the errors of kubelet_run. Writes no file and connects to nobody.
 * Frees nothing: the process exits afterwards. */
KVS_MUST_USE int kubelet_check(const struct kubelet_options *options, struct kvs_error *error);

#endif
