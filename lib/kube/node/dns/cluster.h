/* The cluster's services, endpoints, namespaces and pods, reduced to what DNS responses need.
 *
 *     services by "namespace/name" <---- slices of endpoints
 *           ^                               ^
 *           `---- addresses: cluster IPs, endpoints, pods, by IP
 *
 * A relist begins with dns_cluster_begin_list. The previous objects are served until it is
 * complete. One thread. */
#ifndef KUBE_DNS_CLUSTER_H
#define KUBE_DNS_CLUSTER_H

#include "base/map.h"
#include "kube/node/dns/name.h"
#include "kube/object/json/json.h"

enum dns_kind {
    DNS_SERVICES,
    DNS_SLICES,
    DNS_NAMESPACES,
    DNS_PODS,
    DNS_KIND_COUNT,
};

struct dns_port {
    const char *name;     /* "" if it has none */
    const char *protocol; /* "tcp" */
    uint16_t number;      /* 0: none */
};

enum dns_address_kind { DNS_CLUSTER_IP, DNS_ENDPOINT, DNS_POD };

struct dns_address {
    struct dns_address *next; /* of the same hash */
    void *owner;              /* struct dns_service, dns_slice or dns_pod */
    uint32_t name_at;         /* of an endpoint, in its slice's text; 0: none */
    bool is_pod_name;         /* the name is the pod's, not a hostname */
    uint8_t kind;             /* enum dns_address_kind */
    uint8_t ip[KUBE_IP_BYTES];
};

/* An object, in the map of its kind. */
struct dns_object {
    struct dns_object *next; /* of the same hash */
    uint32_t list;           /* the last list that contained it */
    uint16_t key_len;
    const char *key; /* "namespace/name", or "name" */
};

enum dns_service_type {
    DNS_SERVICE_ABSENT,
    DNS_SERVICE_IP,
    DNS_SERVICE_HEADLESS,
    DNS_SERVICE_CNAME
};

/* The fields of a Service, in one allocation. */
struct dns_service_spec {
    const char *external_name;
    const struct dns_port *ports;
    struct dns_address *ips;
    unsigned n_ports;
    unsigned n_ips;
};

/* Exists as long as the Service or one of its slices does. */
struct dns_service {
    struct dns_object object;
    enum dns_service_type type;
    uint32_t n_endpoints; /* of all slices */
    struct dns_service_spec *spec;
    struct dns_slice *slices;
};

struct dns_slice {
    struct dns_object object;
    struct dns_service *service; /* NULL: it names none */
    struct dns_slice *next_of_service;
    const char *text;
    const struct dns_port *ports;
    struct dns_address *endpoints; /* the ready ones */
    unsigned n_ports;
    unsigned n_endpoints;
};

struct dns_pod {
    struct dns_object object;
    unsigned n_ips;
    struct dns_address ips[];
};

struct dns_cluster {
    struct map objects[DNS_KIND_COUNT];
    struct map addresses;
    uint32_t list[DNS_KIND_COUNT]; /* counts lists */
    bool loaded[DNS_KIND_COUNT];
    uint32_t serial;     /* of the zone: time of the last change, in seconds since 1970 */
    bool keep_pod_names; /* of endpoints; set before the first list */
};

/* False until a list of each kind has ended. */
bool dns_cluster_is_loaded(const struct dns_cluster *c);

void dns_cluster_init(struct dns_cluster *c);
void dns_cluster_fini(struct dns_cluster *c);

/* A list of all objects follows, then dns_cluster_end_list, which drops those that were not in it.
 */
void dns_cluster_begin_list(struct dns_cluster *c, enum dns_kind kind);
void dns_cluster_end_list(struct dns_cluster *c, enum dns_kind kind);

/* Adds or updates the object at `key` ("namespace/name", or "name"). Fields of the wrong type count
 * as absent. */
void dns_cluster_put(struct dns_cluster *c,
                     enum dns_kind kind,
                     struct kvs_view key,
                     yyjson_val *object);
void dns_cluster_remove(struct dns_cluster *c, enum dns_kind kind, struct kvs_view key);

/* NULL if there is no such service (there may be slices that name one). */
const struct dns_service *
dns_cluster_service(const struct dns_cluster *c, struct kvs_view namespace, struct kvs_view name);
bool dns_cluster_has_namespace(const struct dns_cluster *c, struct kvs_view name);

/* The first entry with this IP, and further ones starting at `next`; NULL at the end. */
const struct dns_address *dns_cluster_address(const struct dns_cluster *c,
                                              const uint8_t ip[KUBE_IP_BYTES]);
const struct dns_address *dns_cluster_same_address(const struct dns_address *next,
                                                   const uint8_t ip[KUBE_IP_BYTES]);

/* The parts of the key before and after the slash. */
struct kvs_view dns_object_namespace(const struct dns_object *o);
struct kvs_view dns_object_name(const struct dns_object *o);

#endif
