/* Resolves a query with the plugins of a server block. They run in CoreDNS' order, whatever the
 * order in the file.
 *
 *     rewrite --> autopath --> acl --> template --> hosts --> kubernetes --> cache --> forward
 *                                          ^                      |
 *                                          `---- the target of an alias is the next query
 *
 * The caller sends upstream queries and passes the responses in. Nothing here opens a socket or
 * reads a clock. */
#ifndef KUBE_DNS_CHAIN_H
#define KUBE_DNS_CHAIN_H

#include "kube/node/dns/cache.h"
#include "kube/node/dns/hosts.h"

/* The runtime state of a server block. */
struct dns_site {
    const struct dns_block *block;
    struct dns_hosts hosts;
    struct dns_cache cache;
};

/* The inputs for responses. */
struct dns_world {
    const struct dns_cluster *cluster;
    struct dns_self self;
    struct rng rng;
    uint64_t now_s; /* monotonic clock */
};

enum dns_next {
    DNS_NEXT_ANSWER,  /* the answer is complete */
    DNS_NEXT_DROP,    /* send no response */
    DNS_NEXT_FORWARD, /* send `query` to the upstreams in `forward` */
    DNS_NEXT_ALIAS,   /* `query` is now a CNAME target: pass it to that name's server block */
};

/* A query in progress. The caller owns the writer's buffer. */
struct dns_ask {
    struct dns_query query; /* the current one: rewritten, or a CNAME target */
    struct dns_writer writer;
    struct dns_rewritten rewritten;
    const struct dns_forward_options *forward;
    unsigned n_aliases;
    bool is_searched; /* autopath changed the name; NXDOMAIN applies to the original */
};

/* Answers as far as possible. `ask` holds the parsed query and a started writer; the rest of it is
 * zero. `client` is the source address. */
enum dns_next dns_chain_ask(struct dns_site *site,
                            struct dns_world *world,
                            const struct kube_ip *client,
                            struct dns_ask *ask);

/* Passes in the upstream response. */
void dns_chain_take(struct dns_site *site,
                    struct dns_world *world,
                    struct dns_ask *ask,
                    struct kvs_view message);

/* No upstream responded: writes a stale response if there is one, or SERVFAIL. */
void dns_chain_give_up(struct dns_site *site, struct dns_world *world, struct dns_ask *ask);

/* Applies the block's record order and TTL limits, and returns the length of the response. */
size_t dns_chain_finish(const struct dns_site *site, struct dns_world *world, struct dns_ask *ask);

#endif
