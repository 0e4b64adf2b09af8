/* Changes the MTU of running pods, which the CNI plugin sets only once. Pods with different MTUs
 * would silently lose each other's large datagrams. Blocking; any thread. */
#ifndef KUBE_PROXY_POD_MTU_H
#define KUBE_PROXY_POD_MTU_H

#include "kvstore/err.h"

/* For the bridge cni0 and the pods on it. A pod without a process is left as it is.
 * KVS_E_UNAVAILABLE, with a message in `error`. */
int pod_mtu_apply(unsigned mtu, struct kvs_error *error);

#endif
