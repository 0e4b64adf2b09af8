/* The pods API at ROOT/pods-api/pods-api.sock: the node's pods, with the kubelet's own status. Loop
 * thread. */
#ifndef KUBELET_PODS_API_H
#define KUBELET_PODS_API_H

#include "kube/node/kubelet/driver/kubelet.h"

/* Adds the methods to the server of the local sockets. */
KVS_MUST_USE int pods_api_serve(struct kubelet *k);

/* Tells the watchers, if there are any, that the pod is new, has changed or is gone. Call before
 * the worker's status is reported. */
void pods_api_follow(struct pod *p);

#endif
