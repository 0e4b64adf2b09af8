/* The controllers of a cluster in a cloud, for control_open: what kube-controller-manager leaves to
 * the cloud controller manager. They ask a provider (provider.h) through control_consult. */
#ifndef KUBE_CLOUD_H
#define KUBE_CLOUD_H

#include <stdint.h>

#include "kube/control/runner/control.h"

/* struct controller.config of all of them, required. */
struct cloud_config {
    const char *cluster_name; /* tells load balancers and routes of several clusters apart */
    const char *cluster_cidr; /* "10.244.0.0/16,fd00::/64": routes elsewhere are left alone */
    uint64_t monitor_ms;      /* how often a node that is not ready is looked up */
};

/* Completes nodes that wait for it, and keeps their addresses and labels up to date: each
 * period_ms. */
extern const struct controller cloud_controller_node;
/* Deletes nodes whose instance has gone, and taints those whose instance is shut down. */
extern const struct controller cloud_controller_lifecycle;
/* Load balancers for services. */
extern const struct controller cloud_controller_service;
/* Routes to the pods of each node: each period_ms. */
extern const struct controller cloud_controller_route;

#endif
