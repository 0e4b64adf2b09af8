/* Topology aware routing, for services with the annotation service.kubernetes.io/topology-mode:
 * Auto. Each zone gets a share of the ready endpoints that matches its share of the allocatable
 * CPU. If that would overload an endpoint by more than a fifth, there are no hints. */
#ifndef KUBE_CONTROLLERS_ZONE_HINTS_H
#define KUBE_CONTROLLERS_ZONE_HINTS_H

#include "base/map.h"
#include "kube/control/controllers/network/endpoint.h"

#define ZONE_LABEL "topology.kubernetes.io/zone"

/* The key that zone_hints_map_node queues; its sync calls zone_hints_queue. */
#define ZONE_HINTS_KEY "~zones"

/* Part of the controller's memory; all zero at first. */
struct zone_hints {
    struct zone_share *zones; /* of the ready worker nodes; none if one lacks its zone or CPU */
    size_t n_zones;
    bool is_current;   /* `zones` is up to date */
    struct map hinted; /* services that have hints, by text_id of uid and address type */
};

void zone_hints_fini(struct zone_hints *h);

/* True if the service's annotations ask for hints. They take precedence over trafficDistribution.
 */
bool zone_hints_are_wanted(yyjson_mut_val *service);

/* The zone that each endpoint should serve, empty if it is not ready; in the arena. NULL if the
 * service does not ask for hints or cannot have any. Records events when hints are enabled or
 * disabled. */
struct kvs_view *zone_hints_assign(struct control_sync *s,
                                   struct zone_hints *h,
                                   const struct service *service,
                                   const char *address_type,
                                   const struct endpoint *endpoints,
                                   size_t n);

/* Call when the service is deleted. */
void zone_hints_forget(struct zone_hints *h, struct kvs_view uid);

/* For the watch of nodes. */
void zone_hints_map_node(struct control_map *m,
                         struct zone_hints *h,
                         const struct kube_item *old,
                         const struct kube_item *now);

/* Queues the services that may ask for hints. */
void zone_hints_queue(struct control_sync *s);

#endif
