/* The `hosts` plugin: names and addresses in the format of /etc/hosts. */
#ifndef KUBE_DNS_HOSTS_H
#define KUBE_DNS_HOSTS_H

#include "base/arena.h"
#include "base/map.h"
#include "kube/node/dns/config.h"

struct dns_hosts {
    struct arena arena;
    struct map names;
    struct map ips;
    size_t n; /* number of names */
};

void dns_hosts_init(struct dns_hosts *h);
void dns_hosts_fini(struct dns_hosts *h);

/* Adds the lines "ADDRESS NAME..." of a text. Skips invalid lines, as other resolvers do. */
void dns_hosts_add(struct dns_hosts *h, struct kvs_view text);

/* As dns_zone_answer; DNS_RESULT_CHASE does not occur. */
enum dns_result dns_hosts_answer(const struct dns_hosts *h,
                                 const struct dns_hosts_options *o,
                                 const struct dns_query *q,
                                 struct dns_writer *w);

#endif
