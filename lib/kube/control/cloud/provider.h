/* What a cloud can do for a cluster, as a table of functions: Kubernetes' cloud provider interface.
 * Zones come with an instance's metadata; other clusters are nobody's business here.
 *
 * A function gets one call (kube/storage/client/client.h): `path` is the method, with a subject
 * behind a slash if several are asked at once; `body` is an object with the arguments below. It
 * submits: an error, and the callback never runs; or 0, and it runs once, later. So a slow cloud
 * holds up nobody. The answer is code 200 with the result in `json`; or a refusal: another code,
 * with the reason in the member `message`.
 *
 * Nodes and services are shown as Kubernetes' objects have them, without what changes often
 * (objects.h). All functions may be called again with the same arguments: what is there already is
 * no mistake. A function that is NULL is not supported. Loop thread. */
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
     * additionalLabels: {}}; null: the node is not this cloud's */
    cloud_fn *instance_metadata;

    /* {clusterName, service} -> {exists, status} */
    cloud_fn *balancer_get;
    /* {clusterName, service, nodes} -> {ingress: [{ip, hostname}]}, once it works */
    cloud_fn *balancer_ensure;
    /* {clusterName, service, nodes}: other nodes for one that exists */
    cloud_fn *balancer_update;
    /* {clusterName, service} */
    cloud_fn *balancer_delete;

    /* {clusterName} -> {routes: [{name, targetNode, destinationCIDR, blackhole}]} */
    cloud_fn *route_list;
    /* {clusterName, nameHint, route: {targetNode, destinationCIDR, targetNodeAddresses}} */
    cloud_fn *route_create;
    /* {clusterName, route}, as it was listed */
    cloud_fn *route_delete;

    /* Calls under way end soon, each with an answer or an error; further ones are refused with
     * KVS_E_CLOSED. */
    void (*cancel)(struct cloud_provider *p);
    /* After that, when no call is under way: frees it. `done` runs once, later. */
    void (*close)(struct cloud_provider *p, void (*done)(void *ctx), void *ctx);
};

/* A provider has its own struct around this one. */
struct cloud_provider {
    const struct cloud_provider_ops *ops;
};

/* Finds the function for the call's method: "instances.exists", "loadBalancers.ensure". For
 * control_options.consult; `provider` is a struct cloud_provider. KVS_E_UNSUPPORTED. */
KVS_MUST_USE int cloud_provider_call(void *provider, struct kube_call *c);

/* The method of a call, without its subject. Borrows from the call. */
struct kvs_view cloud_call_method(const struct kube_call *c);

#endif
