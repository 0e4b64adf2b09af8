/* Kubernetes' cloud provider interface as a table of functions. Zones are part of an instance's
 * metadata; there are no functions for other clusters.
 *
 * Each function takes one call (kube/storage/client/client.h). `path` is the method, followed by a
 * slash and a subject if several calls run at once; `body` is an object with the arguments below.
 * Functions are asynchronous, so a slow cloud blocks nothing. If one returns an error, the callback
 * never runs; if it returns 0, the callback runs once, later. The response is code 200 with the
 * result in `json`, or another code with the reason in the member `message`.
 *
 * Nodes and services are Kubernetes objects without the fields that change often (objects.h). All
 * functions must be idempotent. A NULL function is not supported. Loop thread. */
#ifndef KUBE_CLOUD_PROVIDER_H
#define KUBE_CLOUD_PROVIDER_H

#include "base/attr.h"
#include "kube/storage/client/client.h"

struct cloud_provider;

typedef int cloud_fn(struct cloud_provider *p, struct kube_call *c);

struct cloud_provider_ops {
    /* {node} -> {exists}: false once the instance is gone for good */
    cloud_fn *instance_exists;
    /* {node} -> {shutdown} */
    cloud_fn *instance_is_shut_down;
    /* {node} -> {providerID, instanceType, zone, region, nodeAddresses: [{type, address}],
     * additionalLabels: {}}; null: the node is not in this cloud */
    cloud_fn *instance_metadata;

    /* {clusterName, service} -> {exists, status} */
    cloud_fn *balancer_get;
    /* {clusterName, service, nodes} -> {ingress: [{ip, hostname}]}, once it works */
    cloud_fn *balancer_ensure;
    /* {clusterName, service, nodes}: changes the nodes of an existing load balancer */
    cloud_fn *balancer_update;
    /* {clusterName, service} */
    cloud_fn *balancer_delete;

    /* {clusterName} -> {routes: [{name, targetNode, destinationCIDR, blackhole}]} */
    cloud_fn *route_list;
    /* {clusterName, nameHint, route: {targetNode, destinationCIDR, targetNodeAddresses}} */
    cloud_fn *route_create;
    /* {clusterName, route}, as it was listed */
    cloud_fn *route_delete;

    /* Pending calls end soon, each with a response or an error. Later calls fail with
     * KVS_E_CLOSED. */
    void (*cancel)(struct cloud_provider *p);
    /* Frees the provider. Call after `cancel`, when no call is pending. `done` runs once, later. */
    void (*close)(struct cloud_provider *p, void (*done)(void *ctx), void *ctx);
};

/* A provider embeds this in its own struct. */
struct cloud_provider {
    const struct cloud_provider_ops *ops;
};

/* Finds the function for the call's method: "instances.exists", "loadBalancers.ensure". For
 * control_options.consult; `provider` is a struct cloud_provider. KVS_E_UNSUPPORTED. */
KVS_MUST_USE int cloud_provider_call(void *provider, struct kube_call *c);

/* The method of a call, without its subject. Borrows from the call. */
struct kvs_view cloud_call_method(const struct kube_call *c);

#endif
