/* The cloud controller manager's controllers, for control_open. kube-controller-manager does not
 * run them. They call a provider (provider.h) through control_consult. */
#ifndef KUBE_CLOUD_H
#define KUBE_CLOUD_H

#include <stdint.h>

#include "kube/control/runner/control.h"

/* Required as struct controller.config of all cloud controllers. */
struct cloud_config {
    const char *cluster_name; /* separates the load balancers and routes of different clusters */
    const char *cluster_cidr; /* "10.244.0.0/16,fd00::/64": routes elsewhere are left alone */
    uint64_t monitor_ms;      /* how often a node that is not ready is looked up */
};

/* Initializes new nodes, and refreshes their addresses and labels every period_ms. */
extern const struct controller cloud_controller_node;
/* Deletes nodes whose instance has gone, and taints those whose instance is shut down. */
extern const struct controller cloud_controller_lifecycle;
/* Load balancers for services. */
extern const struct controller cloud_controller_service;
/* Reconciles the routes to each node's pods every period_ms. */
extern const struct controller cloud_controller_route;

#endif
