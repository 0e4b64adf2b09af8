#include "kube/node/proxy/plan.h"

#include <stdlib.h>
#include <string.h>

#include "base/view.h"

/* An endpoint with its target port for one port of the service. */
struct candidate {
    const struct proxy_endpoint *endpoint;
    uint16_t port;
};

struct candidates {
    struct candidate *all;
    size_t n;
};

/* Criteria for choosing endpoints. */
struct wish {
    const char *zone; /* its hints name it; NULL: any */
    bool hinted_here; /* its hints name this node */
    bool here;
    bool ending; /* terminating but serving; false: ready */
    bool any;    /* ready or serving; the other criteria do not count */
};

/* --- candidate endpoints ---------------------------------------------------------------------- */

static int candidate_compare(const void *a, const void *b)
{
    const struct candidate *x = a;
    const struct candidate *y = b;
    int order = memcmp(x->endpoint->ip.bytes, y->endpoint->ip.bytes, KUBE_IP_BYTES);

    return order != 0 ? order : (int)x->port - (int)y->port;
}

/* An address appears twice if a new pod has got it from one that terminates, or while a pod moves
 * from one slice to another. The new pod counts, or else the entry that is ready. */
static bool endpoint_yields(const struct proxy_endpoint *e, const struct proxy_endpoint *other)
{
    return e->is_serving != other->is_serving ? e->is_serving : !e->is_ready;
}

static void candidates_sort(struct candidates *c)
{
    size_t n = 0;

    if (c->n > 1) {
        qsort(c->all, c->n, sizeof *c->all, candidate_compare);
    }
    for (size_t i = 0; i < c->n; i++) {
        if (n == 0 || candidate_compare(&c->all[n - 1], &c->all[i]) != 0) {
            c->all[n++] = c->all[i];
        } else if (endpoint_yields(c->all[n - 1].endpoint, c->all[i].endpoint)) {
            c->all[n - 1] = c->all[i];
        }
    }
    c->n = n;
}

static uint16_t slice_port(const struct proxy_slice *slice, const struct proxy_service_port *port)
{
    for (size_t i = 0; i < slice->n_ports; i++) {
        if (slice->ports[i].protocol == port->protocol &&
            view_equal(slice->ports[i].name, port->name)) {
            return slice->ports[i].port;
        }
    }
    return 0;
}

static void candidates_find(const struct proxy_slice *const *slices,
                            size_t n_slices,
                            const struct proxy_service_port *port,
                            bool is_six,
                            struct arena *arena,
                            struct candidates *ret)
{
    size_t n_max = 0;

    for (size_t i = 0; i < n_slices; i++) {
        n_max += slices[i]->n_endpoints;
    }
    *ret = (struct candidates){.all = arena_calloc(arena, n_max, sizeof *ret->all)};
    for (size_t i = 0; i < n_slices; i++) {
        uint16_t number = slices[i]->is_six == is_six ? slice_port(slices[i], port) : 0;

        for (size_t j = 0; number != 0 && j < slices[i]->n_endpoints; j++) {
            ret->all[ret->n++] = (struct candidate){&slices[i]->endpoints[j], number};
        }
    }
    candidates_sort(ret);
}

/* --- choosing endpoints ----------------------------------------------------------------------- */

static bool endpoint_is_for(const struct proxy_endpoint *e, const char *zone)
{
    for (size_t i = 0; i < e->n_zones; i++) {
        if (view_equal_str(e->zones[i], zone)) {
            return true;
        }
    }
    return false;
}

static bool wish_fits(const struct wish *w, const struct proxy_endpoint *e)
{
    if (w->any) {
        return e->is_ready || e->is_serving;
    }
    return (w->ending ? !e->is_ready && e->is_serving : e->is_ready) && (!w->here || e->is_here) &&
           (!w->hinted_here || e->is_hinted_here) &&
           (w->zone == NULL || endpoint_is_for(e, w->zone));
}

static void targets_choose(const struct candidates *c,
                           const struct wish *wish,
                           struct arena *arena,
                           struct proxy_targets *ret)
{
    struct proxy_target *all = arena_calloc(arena, c->n, sizeof *all);

    *ret = (struct proxy_targets){.all = all};
    for (size_t i = 0; i < c->n; i++) {
        const struct proxy_endpoint *e = c->all[i].endpoint;

        if (wish_fits(wish, e)) {
            all[ret->n++] = (struct proxy_target){
                .ip = e->ip, .port = c->all[i].port, .may_be_here = e->is_here || !e->has_node};
        }
    }
}

/* The ready endpoints; if there are none, those that are terminating but serving. */
static void targets_find(const struct candidates *c,
                         struct wish wish,
                         struct arena *arena,
                         struct proxy_targets *ret)
{
    targets_choose(c, &wish, arena, ret);
    if (ret->n == 0) {
        wish.ending = true;
        wish.zone = NULL;
        targets_choose(c, &wish, arena, ret);
    }
}

/* Hints count when all ready endpoints have some, and one of them is for this node's zone. */
static const char *candidates_zone(const struct candidates *c, const struct proxy_node *node)
{
    bool found = false;

    for (size_t i = 0; i < c->n; i++) {
        const struct proxy_endpoint *e = c->all[i].endpoint;

        if (e->is_ready && e->n_zones == 0) {
            return NULL;
        }
        found = found || (e->is_ready && endpoint_is_for(e, node->zone));
    }
    return found && node->zone[0] != '\0' ? node->zone : NULL;
}

/* Hints for nodes count on the same conditions, and come first. */
static struct wish candidates_wish(const struct candidates *c, const struct proxy_node *node)
{
    bool all_have_hints = true;
    bool found = false;

    for (size_t i = 0; i < c->n && all_have_hints; i++) {
        const struct proxy_endpoint *e = c->all[i].endpoint;

        all_have_hints = !e->is_ready || e->has_node_hints;
        found = found || (e->is_ready && e->is_hinted_here);
    }
    return found && all_have_hints ? (struct wish){.hinted_here = true}
                                   : (struct wish){.zone = candidates_zone(c, node)};
}

static bool candidates_any(const struct candidates *c)
{
    for (size_t i = 0; i < c->n; i++) {
        if (c->all[i].endpoint->is_ready || c->all[i].endpoint->is_serving) {
            return true;
        }
    }
    return false;
}

/* Terminating endpoints still get traffic, but the health check fails so that the node is drained.
 */
static size_t candidates_ready_here(const struct candidates *c)
{
    size_t n = 0;

    for (size_t i = 0; i < c->n; i++) {
        if (c->all[i].endpoint->is_ready && c->all[i].endpoint->is_here) {
            n++;
        }
    }
    return n;
}

/* --- ports ------------------------------------------------------------------------------------ */

static void port_choose(struct proxy_port *p,
                        const struct candidates *c,
                        const struct proxy_node *node,
                        struct arena *arena)
{
    const struct proxy_service *s = p->service;

    targets_find(c, candidates_wish(c, node), arena, &p->cluster);
    p->has_any = candidates_any(c);
    if (s->internal_local || s->external_local) {
        targets_find(c, (struct wish){.here = true}, arena, &p->local);
    }
    if (p->protocol == PROXY_UDP) {
        targets_choose(c, &(struct wish){.any = true}, arena, &p->serving);
    }
}

/* Node ports do not pass the rules for source ranges, so a service that has them gets none. */
static uint16_t host_port(const struct proxy_service *s,
                          const struct proxy_service_port *port,
                          const struct proxy_node *node)
{
    return node->has_host_ports && s->is_at_nodes && s->n_balancer_ips > 0 &&
                   !s->has_source_ranges && port->port != port->node_port
               ? port->port
               : 0;
}

void proxy_plan(struct kvs_view service_name,
                const struct proxy_service *service,
                const struct proxy_slice *const *slices,
                size_t n_slices,
                const struct proxy_node *node,
                struct arena *arena,
                struct proxy_plan *ret_plan)
{
    struct proxy_port *ports;
    struct candidates c;
    size_t n = 0;

    *ret_plan = (struct proxy_plan){0};
    if (service == NULL) {
        return;
    }
    ports = arena_calloc(arena, service->n_cluster_ips * service->n_ports, sizeof *ports);
    for (size_t i = 0; i < service->n_cluster_ips * service->n_ports; i++) {
        const struct kube_ip *ip = &service->cluster_ips[i / service->n_ports];
        const struct proxy_service_port *from = &service->ports[i % service->n_ports];
        struct proxy_port *p = &ports[n++];
        size_t n_here;

        *p = (struct proxy_port){.service = service,
                                 .service_name = service_name,
                                 .name = from->name,
                                 .protocol = from->protocol,
                                 .is_six = !ip->is_four,
                                 .cluster_ip = *ip,
                                 .port = from->port,
                                 .node_ports = {from->node_port, host_port(service, from, node)}};
        candidates_find(slices, n_slices, from, p->is_six, arena, &c);
        port_choose(p, &c, node, arena);
        n_here = candidates_ready_here(&c);
        ret_plan->n_here = n_here > ret_plan->n_here ? n_here : ret_plan->n_here;
    }
    ret_plan->ports = ports;
    ret_plan->n_ports = n;
}

const struct proxy_targets *proxy_port_inside(const struct proxy_port *port)
{
    return port->service->internal_local ? &port->local : &port->cluster;
}
