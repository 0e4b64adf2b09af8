/* The `autopath` plugin: walks a pod's search path on the server. A pod that resolves
 * "web.example.org" first queries that name in its namespace. If it does not exist along the path,
 * the pod gets the records of the plain name immediately. */
#ifndef KUBE_DNS_SEARCH_H
#define KUBE_DNS_SEARCH_H

#include "kube/node/dns/zone.h"

enum dns_search {
    DNS_SEARCH_NONE,    /* resolve the query as it is */
    DNS_SEARCH_CLUSTER, /* the cluster has the name later in the path */
    DNS_SEARCH_OUTSIDE, /* it does not: resolve the plain name */
};

/* `client` is the source address. Only queries from the cluster's pods are searched. */
enum dns_search dns_search(const struct dns_zone_options *o,
                           const struct dns_cluster *c,
                           const struct kube_ip *client,
                           const struct dns_name *name,
                           struct dns_name *ret_target);

#endif
