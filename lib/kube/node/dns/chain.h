/* From a question to its answer: the plugins of a server block, in CoreDNS' order, whatever the
 * order in the file.
 *
 *     rewrite --> autopath --> acl --> template --> hosts --> kubernetes --> cache --> forward
 *                                          ^                      |
 *                                          `---- the target of an alias is the next question
 *
 * What other servers have to say is asked for by whoever calls this, and handed in when it is
 * there. Nothing here opens a socket or reads a clock. */
#ifndef KUBE_DNS_CHAIN_H
#define KUBE_DNS_CHAIN_H

#include "kube/node/dns/cache.h"
#include "kube/node/dns/hosts.h"

/* A server block at work. */
struct dns_site {
    const struct dns_block *block;
    struct dns_hosts hosts;
    struct dns_cache cache;
};

/* What answers are made from. */
struct dns_world {
    const struct dns_cluster *cluster;
    struct dns_self self;
    struct rng rng;
    uint64_t now_s; /* of a clock that never goes back */
};

enum dns_next {
    DNS_NEXT_ANSWER,  /* the answer is complete */
    DNS_NEXT_DROP,    /* there is to be none */
    DNS_NEXT_FORWARD, /* `forward` says whom to ask for `query` */
    DNS_NEXT_ALIAS,   /* `query` is for an alias' target now: ask the server block of that name */
};

/* One question on its way. The writer's bytes are the caller's. */
struct dns_ask {
    struct dns_query query; /* as it is asked now: rewritten, or an alias' target */
    struct dns_writer writer;
    struct dns_rewritten rewritten;
    const struct dns_forward_options *forward;
    unsigned n_aliases;
    bool is_searched; /* for another name than the client's: a denial is one of the latter */
};

/* Answers as far as it can. `ask` holds the question as it was read, and a writer that has begun;
 * the rest of it is zero. `client` is who asks. */
enum dns_next dns_chain_ask(struct dns_site *site,
                            struct dns_world *world,
                            const struct kube_ip *client,
                            struct dns_ask *ask);

/* Takes the answer that was asked for. */
void dns_chain_take(struct dns_site *site,
                    struct dns_world *world,
                    struct dns_ask *ask,
                    struct kvs_view message);

/* Nobody answered: an expired answer, if there is one, or SERVFAIL. */
void dns_chain_give_up(struct dns_site *site, struct dns_world *world, struct dns_ask *ask);

/* The length of the complete answer: order and times of its records are as the block wants them. */
size_t dns_chain_finish(const struct dns_site *site, struct dns_world *world, struct dns_ask *ask);

#endif
