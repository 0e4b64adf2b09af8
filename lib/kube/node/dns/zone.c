/* Writes the records for a lookup result, and those of the zone itself. */
#include "kube/node/dns/zone.h"

#include <string.h>

#include "kube/node/dns/zone_int.h"

enum { VERSION_TTL_S = 28800, WEIGHT_OF_ALL = 100 };

static const char dns_version[] = "1.1.0";

const struct dns_name *dns_zones_match(const struct dns_zones *zones, const struct dns_name *name)
{
    const struct dns_name *best = NULL;

    for (size_t i = 0; i < zones->n; i++) {
        const struct dns_name *zone = &zones->names[i];

        if ((best == NULL || zone->len > best->len) && dns_name_is_in(name, zone)) {
            best = zone;
        }
    }
    return best;
}

bool dns_falls_through(const struct dns_fallthrough *f, const struct dns_name *name)
{
    return f->is_on && (f->zones.n == 0 || dns_zones_match(&f->zones, name) != NULL);
}

/* A response being written. */
struct answer {
    const struct dns_zone_options *o;
    const struct dns_cluster *c;
    const struct dns_self *self;
    const struct dns_query *q;
    struct dns_writer *w;
    struct rng *rng;
    struct dns_name zone; /* in the query's case */
};

/* --- service names ---------------------------------------------------------------------------- */

static bool service_name(const struct dns_service *s,
                         const struct dns_name *zone,
                         struct kvs_view host,
                         struct dns_name *ret_name)
{
    ret_name->len = 0;
    return (host.len == 0 || dns_name_add_label(ret_name, host)) &&
           dns_name_add_label(ret_name, dns_object_name(&s->object)) &&
           dns_name_add_label(ret_name, dns_object_namespace(&s->object)) &&
           dns_name_add_label(ret_name, VIEW_LITERAL("svc")) && dns_name_add(ret_name, zone);
}

/* --- addresses -------------------------------------------------------------------------------- */

static bool type_fits(unsigned type, const uint8_t ip[KUBE_IP_BYTES])
{
    return type == (dns_ip_is_four(ip) ? DNS_TYPE_A : DNS_TYPE_AAAA);
}

static void answer_address(struct answer *a, const uint8_t ip[KUBE_IP_BYTES])
{
    if (type_fits(a->q->type, ip)) {
        dns_write_address(a->w, DNS_ANSWER, NULL, a->o->ttl, ip);
    }
}

static void answer_addresses(struct answer *a, const struct found *f)
{
    const struct dns_service_spec *spec = f->service != NULL ? f->service->spec : NULL;
    const struct dns_address *e;
    struct found_walk walk;

    if (f->kind == FOUND_POD) {
        answer_address(a, f->ip);
    } else if (f->kind == FOUND_SERVICE) {
        for (unsigned i = 0; i < spec->n_ips; i++) {
            answer_address(a, spec->ips[i].ip);
        }
    } else if (f->kind == FOUND_ENDPOINTS) {
        uint32_t n = f->service->n_endpoints;

        found_begin(f, n > 1 ? (uint32_t)rng_below(a->rng, n) : 0, &walk);
        while ((e = found_next(f, &walk)) != NULL && !a->w->is_full) {
            answer_address(a, e->ip);
        }
    }
}

/* --- SRV -------------------------------------------------------------------------------------- */

static void answer_service_ports(struct answer *a, const struct found *f)
{
    const struct dns_service_spec *spec = f->service->spec;
    struct dns_name target;
    unsigned n = 0;

    for (unsigned i = 0; i < spec->n_ports; i++) {
        n += found_has_port(f, &spec->ports[i]) ? spec->n_ips : 0;
    }
    if (n == 0 || !service_name(f->service, &a->zone, view_make(NULL, 0), &target)) {
        return;
    }
    for (unsigned i = 0; i < spec->n_ports; i++) {
        if (found_has_port(f, &spec->ports[i])) {
            dns_write_srv(a->w, a->o->ttl, n < WEIGHT_OF_ALL ? WEIGHT_OF_ALL / n : 1,
                          spec->ports[i].number, &target);
        }
    }
    for (unsigned i = 0; i < spec->n_ips; i++) {
        dns_write_address(a->w, DNS_ADDITIONAL, &target, a->o->ttl, spec->ips[i].ip);
    }
}

/* Endpoints of one hostname are one target with several addresses. */
static bool endpoint_name_is_repeated(const struct found *f, const struct dns_address *e)
{
    const struct dns_slice *slice = e->owner;
    const struct dns_address *other;
    struct found_walk walk;

    if (e->name_at == 0 || (e->is_pod_name && !f->pod_names)) {
        return false;
    }
    found_begin(f, 0, &walk);
    while ((other = found_next(f, &walk)) != e && other != NULL) {
        const struct dns_slice *its = other->owner;

        if (other->name_at != 0 &&
            strcmp(its->text + other->name_at, slice->text + e->name_at) == 0) {
            return true;
        }
    }
    return false;
}

static void answer_endpoint_ports(struct answer *a, const struct found *f)
{
    char text[ENDPOINT_LABEL_MAX];
    const struct dns_address *e;
    struct found_walk walk;
    struct dns_name target;
    unsigned n = 0;

    found_begin(f, 0, &walk);
    while ((e = found_next(f, &walk)) != NULL) {
        const struct dns_slice *slice = e->owner;

        for (unsigned i = 0; i < slice->n_ports; i++) {
            n += found_has_port(f, &slice->ports[i]) ? 1 : 0;
        }
    }
    found_begin(f, 0, &walk);
    while ((e = found_next(f, &walk)) != NULL && !a->w->is_full) {
        const struct dns_slice *slice = e->owner;

        if (!service_name(f->service, &a->zone, endpoint_label(e, f->pod_names, text), &target) ||
            endpoint_name_is_repeated(f, e)) {
            continue;
        }
        for (unsigned i = 0; i < slice->n_ports; i++) {
            if (found_has_port(f, &slice->ports[i]) && slice->ports[i].number != 0) {
                dns_write_srv(a->w, a->o->ttl, n < WEIGHT_OF_ALL ? WEIGHT_OF_ALL / n : 1,
                              slice->ports[i].number, &target);
            }
        }
    }
    found_begin(f, 0, &walk);
    while (a->w->counts[DNS_ANSWER] > 0 && (e = found_next(f, &walk)) != NULL && !a->w->is_full) {
        if (service_name(f->service, &a->zone, endpoint_label(e, f->pod_names, text), &target)) {
            dns_write_address(a->w, DNS_ADDITIONAL, &target, a->o->ttl, e->ip);
        }
    }
}

/* --- PTR -------------------------------------------------------------------------------------- */

static void answer_name_of(struct answer *a, const struct dns_service *s, struct kvs_view host)
{
    struct dns_name target;

    if (zone_shows(a->o, a->c, dns_object_namespace(&s->object)) &&
        service_name(s, &a->o->primary, host, &target)) {
        dns_write_target(a->w, DNS_ANSWER, NULL, DNS_TYPE_PTR, a->o->ttl, &target);
    }
}

/* The service of a cluster IP; else each service that the address is an endpoint of. */
static void answer_reverse(struct answer *a, const uint8_t ip[KUBE_IP_BYTES])
{
    const struct dns_address *first = dns_cluster_address(a->c, ip);
    char text[ENDPOINT_LABEL_MAX];

    for (const struct dns_address *at = first; at != NULL;
         at = dns_cluster_same_address(at->next, ip)) {
        if (at->kind == DNS_CLUSTER_IP && a->w->counts[DNS_ANSWER] == 0) {
            answer_name_of(a, at->owner, view_make(NULL, 0));
        }
    }
    if (a->w->counts[DNS_ANSWER] > 0 || a->o->no_endpoints) {
        return;
    }
    for (const struct dns_address *at = first; at != NULL;
         at = dns_cluster_same_address(at->next, ip)) {
        const struct dns_slice *slice = at->owner;
        const struct dns_address *other = at;
        bool is_repeated = false;

        if (at->kind != DNS_ENDPOINT || slice->service == NULL || slice->service->spec == NULL) {
            continue;
        }
        while (!is_repeated && (other = dns_cluster_same_address(other->next, ip)) != NULL) {
            is_repeated = other->kind == DNS_ENDPOINT &&
                          ((const struct dns_slice *)other->owner)->service == slice->service;
        }
        if (!is_repeated) {
            answer_name_of(a, slice->service, endpoint_label(at, a->o->endpoint_pod_names, text));
        }
    }
}

/* --- NS --------------------------------------------------------------------------------------- */

/* Writes the services that have this server as an endpoint, or else its own addresses as ns.dns.
 * `with_names`: the records for an NS query, else only the addresses. */
static void answer_server(struct answer *a, bool with_names)
{
    struct dns_name name = {7, "\2ns\3dns"};
    const struct dns_service *seen = NULL;

    for (size_t i = 0; i < a->self->n_ips; i++) {
        const uint8_t *ip = a->self->ips[i].bytes;
        const struct dns_address *at = dns_cluster_address(a->c, ip);

        for (; at != NULL; at = dns_cluster_same_address(at->next, ip)) {
            const struct dns_service *s =
                at->kind == DNS_ENDPOINT ? ((const struct dns_slice *)at->owner)->service : NULL;

            if (s == NULL || s == seen || s->type != DNS_SERVICE_IP ||
                !service_name(s, &a->zone, view_make(NULL, 0), &name)) {
                continue;
            }
            seen = s;
            if (with_names) {
                dns_write_target(a->w, DNS_ANSWER, NULL, DNS_TYPE_NS, a->o->ttl, &name);
                dns_write_address(a->w, DNS_ADDITIONAL, &name, a->o->ttl, s->spec->ips[0].ip);
            } else {
                answer_address(a, s->spec->ips[0].ip);
            }
        }
    }
    if (seen != NULL || !dns_name_add(&name, &a->zone)) {
        return;
    }
    if (with_names) {
        dns_write_target(a->w, DNS_ANSWER, NULL, DNS_TYPE_NS, a->o->ttl, &name);
    }
    for (size_t i = 0; i < a->self->n_ips; i++) {
        if (with_names) {
            dns_write_address(a->w, DNS_ADDITIONAL, &name, a->o->ttl, a->self->ips[i].bytes);
        } else {
            answer_address(a, a->self->ips[i].bytes);
        }
    }
}

/* --- the response ----------------------------------------------------------------------------- */

/* Writes a negative response, except after a CNAME, where the client already has an answer. */
static void answer_none(struct answer *a, enum dns_rcode rcode)
{
    if (a->w->counts[DNS_ANSWER] > 0) {
        return;
    }
    a->w->rcode = rcode;
    if (rcode == DNS_OK || rcode == DNS_NAME_ERROR) {
        dns_write_soa(a->w, DNS_AUTHORITY, &a->zone, a->o->ttl, a->c->serial);
    }
}

/* The records at the zone apex. */
static void answer_apex(struct answer *a)
{
    if (a->q->type == DNS_TYPE_SOA) {
        dns_write_soa(a->w, DNS_ANSWER, &a->zone, a->o->ttl, a->c->serial);
    } else if (a->q->type == DNS_TYPE_NS) {
        answer_server(a, true);
    }
}

static enum dns_result
answer_alias(struct answer *a, const struct found *f, struct dns_name *ret_target)
{
    unsigned type = a->q->type;

    if ((type != DNS_TYPE_A && type != DNS_TYPE_AAAA && type != DNS_TYPE_CNAME) ||
        dns_name_parse(view_str(f->service->spec->external_name), ret_target) != 0) {
        return DNS_RESULT_DONE;
    }
    dns_write_target(a->w, DNS_ANSWER, NULL, DNS_TYPE_CNAME, a->o->ttl, ret_target);
    return type == DNS_TYPE_CNAME ? DNS_RESULT_DONE : DNS_RESULT_CHASE;
}

static enum dns_result
answer_found(struct answer *a, const struct found *f, struct dns_name *ret_target)
{
    switch (f->kind) {
    case FOUND_ALIAS:
        return answer_alias(a, f, ret_target);
    case FOUND_VERSION:
        if (a->q->type == DNS_TYPE_TXT) {
            dns_write_txt(a->w, VERSION_TTL_S, view_str(dns_version));
        }
        break;
    case FOUND_SERVER:
        answer_server(a, false);
        break;
    case FOUND_POD:
    case FOUND_SERVICE:
    case FOUND_ENDPOINTS:
        if (a->q->type == DNS_TYPE_A || a->q->type == DNS_TYPE_AAAA) {
            answer_addresses(a, f);
        } else if (a->q->type == DNS_TYPE_SRV && f->kind == FOUND_SERVICE) {
            answer_service_ports(a, f);
        } else if (a->q->type == DNS_TYPE_SRV && f->kind == FOUND_ENDPOINTS) {
            answer_endpoint_ports(a, f);
        }
        break;
    case FOUND_NOTHING:
    case FOUND_NAME:
        break;
    }
    return DNS_RESULT_DONE;
}

static bool zone_is_reverse(const struct dns_name *zone)
{
    static const struct dns_name arpa = {6, "\4arpa"};

    return dns_name_is_in(zone, &arpa);
}

/* Uses the client's spelling of the zone, unless the query was changed. */
static void answer_set_zone(struct answer *a, const struct dns_name *zone)
{
    const uint8_t *asked = a->q->question.data;

    a->zone = *zone;
    if (!a->q->is_other) {
        memcpy(a->zone.wire, asked + a->q->name.len - zone->len, zone->len);
    }
}

enum dns_result dns_zone_answer(const struct dns_zone_options *o,
                                const struct dns_cluster *c,
                                const struct dns_self *self,
                                const struct dns_query *q,
                                struct rng *rng,
                                struct dns_writer *w,
                                struct dns_name *ret_target)
{
    const struct dns_name *zone = dns_zones_match(&o->zones, &q->name);
    struct answer a = {.o = o, .c = c, .self = self, .q = q, .w = w, .rng = rng};
    enum dns_result result = DNS_RESULT_DONE;
    unsigned n_before = w->counts[DNS_ANSWER]; /* CNAMEs that led here */
    struct found f;
    struct kube_ip ip;

    if (zone == NULL) {
        return DNS_RESULT_NEXT;
    }
    answer_set_zone(&a, zone);
    if (q->type == DNS_TYPE_AXFR || q->type == DNS_TYPE_IXFR) {
        w->rcode = DNS_REFUSED;
        return DNS_RESULT_DONE;
    }
    w->flags |= DNS_FLAG_AUTHORITY;
    f.kind = FOUND_NOTHING;
    if (q->name.len == zone->len) {
        f.kind = FOUND_NAME;
        answer_apex(&a);
    } else if (q->type == DNS_TYPE_PTR && dns_name_to_ip(&q->name, &ip)) {
        answer_reverse(&a, ip.bytes);
    } else if (!zone_is_reverse(zone)) {
        zone_find(o, c, zone, &q->name, &f);
        result = answer_found(&a, &f, ret_target);
    }
    if (w->counts[DNS_ANSWER] > n_before || w->is_full) {
        return result;
    }
    if (f.kind != FOUND_NOTHING) {
        answer_none(&a, DNS_OK);
        return DNS_RESULT_DONE;
    }
    if (dns_falls_through(&o->fallthrough, &q->name)) {
        w->flags &= (uint16_t)~DNS_FLAG_AUTHORITY;
        return DNS_RESULT_NEXT;
    }
    answer_none(&a, dns_cluster_is_loaded(c) ? DNS_NAME_ERROR : DNS_SERVER_FAILURE);
    return DNS_RESULT_DONE;
}
