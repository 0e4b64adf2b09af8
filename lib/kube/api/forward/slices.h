/* Finds an address of a Service in its EndpointSlices. Loop thread. */
#ifndef KUBE_API_FORWARD_SLICES_H
#define KUBE_API_FORWARD_SLICES_H

#include "kube/api/api_int.h"
#include "kube/api/relay/proxy.h"

struct api_slice_search {
    struct kvs_view namespace;
    const struct relay_name *service;
    struct kvs_view port; /* its name */
    uint64_t chance;
    relay_is_pods_fn is_pods; /* NULL: an address need not be a pod's */
    void *ctx;
    unsigned n_pod_checks; /* starts at 0 */
};

/* A ready address, of the cluster's primary family if there is one. False: there is none, or no
 * memory. The caller checks the host. */
bool api_slices_find(struct kube_api *api, struct api_slice_search *s, struct net_addr *ret_target);

#endif
