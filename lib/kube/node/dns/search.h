/* The search path of a pod, walked here instead of by the pod: the plugin `autopath`. A pod that
 * looks for "web.example.org" asks for that name in its namespace first. If neither the cluster nor
 * anybody else has it there, it is told at once what is behind the name itself. */
#ifndef KUBE_DNS_SEARCH_H
#define KUBE_DNS_SEARCH_H

#include "kube/node/dns/zone.h"

enum dns_search {
    DNS_SEARCH_NONE,    /* the question is what it says */
    DNS_SEARCH_CLUSTER, /* the cluster has the name further up the path */
    DNS_SEARCH_OUTSIDE, /* it has not: the name stands for itself */
};

/* `client` is who asks: a pod of the cluster, else nothing is searched. */
enum dns_search dns_search(const struct dns_zone_options *o,
                           const struct dns_cluster *c,
                           const struct kube_ip *client,
                           const struct dns_name *name,
                           struct dns_name *ret_target);

#endif
