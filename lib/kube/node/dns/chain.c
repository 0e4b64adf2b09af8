#include "kube/node/dns/chain.h"

#include "kube/node/dns/search.h"

enum { ALIASES_MAX = 8 };

/* --- acl -------------------------------------------------------------------------------------- */

static bool
acl_fits(const struct dns_acl_rule *rule, const struct dns_query *q, const struct kube_ip *client)
{
    bool type_fits = rule->n_types == 0;
    bool net_fits = rule->n_nets == 0;

    for (size_t i = 0; i < rule->n_types && !type_fits; i++) {
        type_fits = rule->types[i] == q->type;
    }
    for (size_t i = 0; i < rule->n_nets && type_fits && !net_fits; i++) {
        net_fits = kube_ip_range_has(&rule->nets[i], client);
    }
    return type_fits && net_fits && dns_zones_match(&rule->zones, &q->name) != NULL;
}

static enum dns_acl_action
acl_judge(const struct dns_block *b, const struct dns_query *q, const struct kube_ip *client)
{
    for (size_t i = 0; i < b->n_acls; i++) {
        if (acl_fits(&b->acls[i], q, client)) {
            return b->acls[i].action;
        }
    }
    return DNS_ACL_ALLOW;
}

/* --- upstream responses ----------------------------------------------------------------------- */

static struct dns_cache *chain_cache(struct dns_site *site, const struct dns_query *q)
{
    const struct dns_cache_options *o = &site->block->cache;

    return o->is_on && q->class == DNS_CLASS_IN &&
                   (o->zones.n == 0 || dns_zones_match(&o->zones, &q->name) != NULL)
               ? &site->cache
               : NULL;
}

/* The name that autopath tried does not exist: responds with NXDOMAIN for the original name. */
static void chain_deny(struct dns_site *site, struct dns_world *world, struct dns_ask *ask)
{
    const struct dns_zone_options *o = site->block->kubernetes;
    struct dns_writer *w = &ask->writer;
    size_t size = w->capacity + (w->has_edns ? DNS_EDNS_BYTES : 0);

    dns_write_begin(w, w->data, size, &ask->query);
    w->rcode = DNS_NAME_ERROR;
    w->flags |= DNS_FLAG_AUTHORITY | DNS_FLAG_RECURSION;
    dns_write_soa(w, DNS_AUTHORITY, &o->primary, o->ttl, world->cluster->serial);
}

static void chain_write(struct dns_site *site,
                        struct dns_world *world,
                        struct dns_ask *ask,
                        struct kvs_view message,
                        uint32_t ttl)
{
    bool keeps = site->block->cache.keep_ttl || ttl == 0;

    if (ask->is_searched && message.len >= DNS_HEADER_BYTES &&
        (dns_get16((const uint8_t *)message.data + 2) & DNS_FLAG_RCODE) == DNS_NAME_ERROR) {
        chain_deny(site, world, ask);
        return;
    }
    dns_write_answer(&ask->writer, message, &ask->query.name, keeps ? DNS_TTL_KEEP : ttl);
}

void dns_chain_take(struct dns_site *site,
                    struct dns_world *world,
                    struct dns_ask *ask,
                    struct kvs_view message)
{
    struct dns_cache *cache = chain_cache(site, &ask->query);
    uint32_t ttl = cache != NULL ? dns_cache_put(cache, &ask->query, message, world->now_s) : 0;

    chain_write(site, world, ask, message, ttl);
}

void dns_chain_give_up(struct dns_site *site, struct dns_world *world, struct dns_ask *ask)
{
    struct dns_cache *cache = chain_cache(site, &ask->query);
    struct kvs_view kept = view_make(NULL, 0);
    uint32_t ttl;

    if (cache != NULL && cache->options->stale_s > 0) {
        kept = dns_cache_get(cache, &ask->query, world->now_s, true, &ttl);
    }
    if (kept.len > 0) {
        /* TTL 0 on all records, so that the client asks again soon. */
        dns_write_answer(&ask->writer, kept, &ask->query.name, 0);
    } else {
        ask->writer.rcode = DNS_SERVER_FAILURE;
    }
}

static const struct dns_forward_options *forward_for(const struct dns_block *b,
                                                     const struct dns_name *name)
{
    const struct dns_forward_options *best = NULL;

    for (size_t i = 0; i < b->n_forwards; i++) {
        const struct dns_forward_options *f = &b->forwards[i];

        if ((best == NULL || f->from.len > best->from.len) && dns_name_is_in(name, &f->from) &&
            dns_zones_match(&f->except, name) == NULL) {
            best = f;
        }
    }
    return best;
}

static enum dns_next
chain_forward(struct dns_site *site, struct dns_world *world, struct dns_ask *ask)
{
    struct dns_cache *cache = chain_cache(site, &ask->query);
    struct kvs_view kept = view_make(NULL, 0);
    uint32_t ttl = 0;

    ask->forward = forward_for(site->block, &ask->query.name);
    if (ask->forward == NULL) {
        if (ask->is_searched) {
            chain_deny(site, world, ask);
        } else if (ask->writer.counts[DNS_ANSWER] == 0) {
            ask->writer.rcode = DNS_SERVER_FAILURE;
        }
        return DNS_NEXT_ANSWER;
    }
    if (cache != NULL) {
        kept = dns_cache_get(cache, &ask->query, world->now_s, false, &ttl);
    }
    if (kept.len == 0) {
        return DNS_NEXT_FORWARD;
    }
    chain_write(site, world, ask, kept, ttl);
    return DNS_NEXT_ANSWER;
}

/* --- local responses -------------------------------------------------------------------------- */

static enum dns_result chain_local(struct dns_site *site,
                                   struct dns_world *world,
                                   struct dns_ask *ask,
                                   struct dns_name *target)
{
    const struct dns_block *b = site->block;
    enum dns_result result = DNS_RESULT_NEXT;

    if (b->n_templates > 0) {
        result =
            dns_template_answer(b->templates, b->n_templates, &ask->query, &ask->writer, target);
    }
    if (result == DNS_RESULT_NEXT && b->hosts.is_on) {
        result = dns_hosts_answer(&site->hosts, &b->hosts, &ask->query, &ask->writer);
    }
    if (result == DNS_RESULT_NEXT && b->kubernetes != NULL) {
        result = dns_zone_answer(b->kubernetes, world->cluster, &world->self, &ask->query,
                                 &world->rng, &ask->writer, target);
    }
    return result;
}

/* Continues with the target of the CNAME that was just written. */
static void chain_turn(struct dns_ask *ask, const struct dns_name *target)
{
    ask->query.name = *target;
    ask->query.is_other = true;
    ask->writer.owner = *target;
}

enum dns_next dns_chain_ask(struct dns_site *site,
                            struct dns_world *world,
                            const struct kube_ip *client,
                            struct dns_ask *ask)
{
    const struct dns_block *b = site->block;
    struct dns_query *q = &ask->query;
    struct dns_name target;
    enum dns_search search;
    enum dns_result result;

    if (b->n_forwards > 0) {
        ask->writer.flags |= DNS_FLAG_RECURSION;
    }
    if (b->n_rewrites > 0) {
        dns_rewrite_apply(b->rewrites, b->n_rewrites, q, &ask->rewritten);
    }
    search = b->autopath && ask->n_aliases == 0
                 ? dns_search(b->kubernetes, world->cluster, client, &q->name, &target)
                 : DNS_SEARCH_NONE;
    if (search != DNS_SEARCH_NONE) {
        dns_write_target(&ask->writer, DNS_ANSWER, NULL, DNS_TYPE_CNAME, b->kubernetes->ttl,
                         &target);
        ask->is_searched = search == DNS_SEARCH_OUTSIDE;
        chain_turn(ask, &target);
    }
    switch (b->n_acls > 0 ? acl_judge(b, q, client) : DNS_ACL_ALLOW) {
    case DNS_ACL_BLOCK:
        ask->writer.rcode = ask->n_aliases == 0 ? DNS_REFUSED : DNS_OK;
        return DNS_NEXT_ANSWER;
    case DNS_ACL_FILTER:
        return DNS_NEXT_ANSWER;
    case DNS_ACL_DROP:
        return DNS_NEXT_DROP;
    case DNS_ACL_ALLOW:
        break;
    }
    result = chain_local(site, world, ask, &target);
    if (result == DNS_RESULT_NEXT) {
        return chain_forward(site, world, ask);
    }
    if (result == DNS_RESULT_DONE || ++ask->n_aliases > ALIASES_MAX) {
        return DNS_NEXT_ANSWER;
    }
    chain_turn(ask, &target);
    return DNS_NEXT_ALIAS;
}

size_t dns_chain_finish(const struct dns_site *site, struct dns_world *world, struct dns_ask *ask)
{
    if (ask->rewritten.ttl) {
        dns_write_limit_ttl(&ask->writer, ask->rewritten.ttl_min, ask->rewritten.ttl_max);
    }
    if (site->block->loadbalance) {
        dns_write_shuffle(&ask->writer, &world->rng);
    }
    return dns_write_end(&ask->writer);
}
