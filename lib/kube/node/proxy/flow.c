#include "kube/node/proxy/flow.h"

#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"

void proxy_flows_init(struct proxy_flows *f)
{
    *f = (struct proxy_flows){0};
    arena_init(&f->arena, 0);
}

void proxy_flows_fini(struct proxy_flows *f)
{
    arena_fini(&f->arena);
    kvs_free(f->all);
    proxy_flows_init(f);
}

void proxy_flows_clear(struct proxy_flows *f)
{
    arena_reset(&f->arena);
    f->n = 0;
}

static void flows_push(struct proxy_flows *f, const struct proxy_flow *flow)
{
    if (f->n == f->capacity) {
        size_t capacity = f->capacity == 0 ? 16 : 2 * f->capacity;
        struct proxy_flow *all = kvs_realloc(f->all, capacity * sizeof *all);

        f->all = all;
        f->capacity = capacity;
    }
    f->all[f->n++] = *flow;
}

/* Adds a service's external addresses and node port in one family. `flow` has the port and the
 * targets. */
static void flows_outside(struct proxy_flows *f,
                          const struct proxy_service *s,
                          bool is_six,
                          const uint16_t node_ports[PROXY_NODE_PORTS],
                          struct proxy_flow flow)
{
    for (size_t i = 0; i < s->n_external_ips + s->n_balancer_ips; i++) {
        flow.ip =
            i < s->n_external_ips ? s->external_ips[i] : s->balancer_ips[i - s->n_external_ips];
        if (flow.ip.is_four != is_six) {
            flows_push(f, &flow);
        }
    }
    for (size_t i = 0; i < PROXY_NODE_PORTS; i++) {
        flow.ip = (struct kube_ip){.is_four = !is_six};
        flow.port = node_ports[i];
        flow.is_node_port = true;
        if (flow.port != 0) {
            flows_push(f, &flow);
        }
    }
}

void proxy_flows_add(struct proxy_flows *f, const struct proxy_port *port)
{
    struct proxy_flow flow = {.ip = port->cluster_ip, .port = port->port};
    struct proxy_target *targets;

    if (port->protocol != PROXY_UDP) {
        return;
    }
    targets = arena_calloc(&f->arena, port->serving.n, sizeof *targets);
    if (port->serving.n > 0) {
        memcpy(targets, port->serving.all, port->serving.n * sizeof *targets);
    }
    flow.n_targets = port->serving.n;
    flow.targets = targets;
    flows_push(f, &flow);
    flows_outside(f, port->service, port->is_six, port->node_ports, flow);
}

void proxy_flows_add_former(struct proxy_flows *f, const struct proxy_service *service)
{
    for (size_t i = 0; i < service->n_cluster_ips * service->n_ports; i++) {
        const struct proxy_service_port *port = &service->ports[i % service->n_ports];
        const struct kube_ip *ip = &service->cluster_ips[i / service->n_ports];
        struct proxy_flow flow = {.ip = *ip, .port = port->port};

        if (port->protocol == PROXY_UDP) {
            flows_push(f, &flow);
            flows_outside(f, service, !ip->is_four, (uint16_t[PROXY_NODE_PORTS]){port->node_port},
                          flow);
        }
    }
}

static int flow_compare(const void *a, const void *b)
{
    const struct proxy_flow *x = a;
    const struct proxy_flow *y = b;
    int order = (int)x->is_node_port - (int)y->is_node_port;

    order = order != 0 ? order : (int)x->port - (int)y->port;
    return order != 0 ? order : memcmp(x->ip.bytes, y->ip.bytes, KUBE_IP_BYTES);
}

void proxy_flows_sort(struct proxy_flows *f)
{
    if (f->n > 1) {
        qsort(f->all, f->n, sizeof *f->all, flow_compare);
    }
}

static bool flow_has(const struct proxy_flow *flow, const struct proxy_target *from)
{
    for (size_t i = 0; i < flow->n_targets; i++) {
        if (flow->targets[i].port == from->port &&
            memcmp(flow->targets[i].ip.bytes, from->ip.bytes, KUBE_IP_BYTES) == 0) {
            return true;
        }
    }
    return false;
}

/* Several flows may have the same address, such as a service before and after a change. It is
 * enough if one of them has `from` as a target. */
static bool flows_miss(const struct proxy_flows *f,
                       const struct proxy_flow *key,
                       const struct proxy_target *from)
{
    const struct proxy_flow *found =
        f->n == 0 ? NULL : bsearch(key, f->all, f->n, sizeof *f->all, flow_compare);

    if (found == NULL) {
        return false;
    }
    while (found > f->all && flow_compare(found - 1, key) == 0) {
        found--;
    }
    for (; found < f->all + f->n && flow_compare(found, key) == 0; found++) {
        if (flow_has(found, from)) {
            return false;
        }
    }
    return true;
}

bool proxy_flows_is_stale(const struct proxy_flows *f,
                          const struct kube_ip *ip,
                          uint16_t port,
                          bool is_here,
                          const struct proxy_target *from)
{
    const struct proxy_flow at_address = {.ip = *ip, .port = port};
    const struct proxy_flow at_node = {
        .is_node_port = true, .ip = {.is_four = ip->is_four}, .port = port};

    return flows_miss(f, &at_address, from) || (is_here && flows_miss(f, &at_node, from));
}
