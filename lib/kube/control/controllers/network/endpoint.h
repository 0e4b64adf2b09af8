/* What stands behind a service: its pods with an address, and the ports that they listen on. Both
 * forms of this, Endpoints and EndpointSlices, are made from it.
 *
 * Most of it stands in the cache's items. Ports that a service names by their names have to be read
 * from the pod; they cannot change there, so that is done once for each pod and remembered. */
#ifndef KUBE_CONTROLLERS_ENDPOINT_H
#define KUBE_CONTROLLERS_ENDPOINT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kube/control/controllers/network/service_pods.h"

/* Memory of a controller of endpoints. */
struct endpoint_state {
    struct service_selectors selectors; /* first: service_pods.h */
    struct endpoint_port *ports;        /* lossy: the last of those that meet in a slot */
    size_t n_ports;                     /* a power of two, or 0 */
    struct endpoint_pod *pods;          /* likewise */
    size_t n_pods;
    struct map triggers; /* service's key -> struct endpoint_trigger */
    bool has_swept;      /* Endpoints without a service have been looked for */
};

void endpoint_state_fini(void *state);

struct service {
    yyjson_mut_val *object;
    yyjson_mut_val *spec;
    struct kvs_view namespace;
    struct kvs_view name;
    struct kvs_view uid;
    bool is_headless;
    bool is_ipv6; /* first of all */
    bool publishes_not_ready;
};

struct endpoint {
    const struct kube_item *pod;
    struct kvs_view ip;
    struct kvs_view node;     /* empty: none */
    struct kvs_view hostname; /* by which the service's domain has it; empty: none */
    const int32_t *ports;     /* of each port of the service; 0: the pod has none of that name */
    uint64_t id;              /* slice_endpoint_id */
    uint64_t node_id;         /* text_id of the node */
    uint64_t sum;             /* of the pod's name and node */
};

/* False if it does not exist, or if nobody looks for its pods: then somebody else says where it
 * leads. */
bool service_read(struct control_sync *s, struct kvs_view key, struct service *ret);

/* Its ports, as many as `ports` in each endpoint. */
size_t service_port_count(const struct service *service);

/* In the order of the pods' names; in the arena. `with_terminating`: pods that are being deleted,
 * too. */
size_t endpoints_find(struct control_sync *s,
                      const struct service *service,
                      bool ipv6,
                      bool with_terminating,
                      struct endpoint **ret);

/* When that happened which the endpoints are written for: what measures how long a change takes to
 * reach the nodes counts from there. The earliest of what is new since the last call for this
 * service: the service itself, or pods that have become ready or not. 0: nothing of that. */
int64_t endpoints_trigger_s(struct control_sync *s,
                            const struct service *service,
                            const struct endpoint *endpoints,
                            size_t n);
/* The service has gone. */
void endpoints_trigger_forget(struct control_sync *s, struct kvs_view key);

/* The pod of an endpoint as a reference. */
yyjson_mut_val *endpoint_target(struct control_sync *s, const struct endpoint *e);

/* A port of the service as endpoints have it: name, port, protocol, appProtocol. */
yyjson_mut_val *
endpoint_port(struct control_sync *s, yyjson_mut_val *service_port, int32_t number, bool keep_name);

/* The canonical spelling of an address, which validation asks for: `ip` itself, or in the arena. */
struct kvs_view endpoint_canonical_ip(struct control_sync *s, struct kvs_view ip);

#endif
