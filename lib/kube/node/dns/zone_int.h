/* Shared by the zone's files: zone_find.c looks a name up, and zone.c writes its records. */
#ifndef KUBE_DNS_ZONE_INT_H
#define KUBE_DNS_ZONE_INT_H

#include "kube/node/dns/zone.h"

enum found_kind {
    FOUND_NOTHING, /* no such name */
    FOUND_NAME,    /* it exists, and has no records */
    FOUND_POD,     /* `ip` */
    FOUND_SERVICE, /* its cluster IPs */
    FOUND_ENDPOINTS,
    FOUND_ALIAS,
    FOUND_VERSION, /* dns-version */
    FOUND_SERVER,  /* ns.dns */
};

struct found {
    enum found_kind kind;
    const struct dns_service *service;
    struct kvs_view host; /* only endpoints with this name; empty: all */
    struct kvs_view port; /* ports of this name and protocol; empty: all */
    struct kvs_view protocol;
    bool pod_names; /* endpoints may be named after their pods */
    uint8_t ip[KUBE_IP_BYTES];
};

void zone_find(const struct dns_zone_options *o,
               const struct dns_cluster *c,
               const struct dns_name *zone,
               const struct dns_name *name,
               struct found *ret_found);

bool zone_shows(const struct dns_zone_options *o,
                const struct dns_cluster *c,
                struct kvs_view namespace);

bool found_has_port(const struct found *f, const struct dns_port *port);
/* True if one of the ports matches, or if there are none and the query names none. */
bool found_has_ports(const struct found *f, const struct dns_port *ports, unsigned n);

/* Iterates over the matching endpoints, each once, starting at `begin` and wrapping around. */
struct found_walk {
    const struct dns_slice *slice;
    unsigned at;
    uint32_t left;
};

void found_begin(const struct found *f, uint32_t begin, struct found_walk *w);
const struct dns_address *found_next(const struct found *f, struct found_walk *w);

/* An endpoint's own label: its hostname, its pod's name, or its address with dashes. */
enum { ENDPOINT_LABEL_MAX = KUBE_IP_TEXT_MAX + 1 };
struct kvs_view
endpoint_label(const struct dns_address *a, bool pod_names, char text[ENDPOINT_LABEL_MAX]);

#endif
