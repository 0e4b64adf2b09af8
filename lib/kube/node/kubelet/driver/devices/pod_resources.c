/* The pod resources API: the devices, exclusive CPUs and memory of the node and its containers. */
#include <stdio.h>

#include "kube/node/kubelet/driver/cpus/cpus.h"
#include "kube/node/kubelet/driver/devices/devices_int.h"
#include "kube/node/kubelet/driver/dra/dra.h"
#include "kube/node/kubelet/driver/memory/memory.h"

struct reply {
    struct rpc_call *call;
    bool failed; /* the call's arena is full */
};

static void *checked(struct reply *r, void *memory)
{
    r->failed = r->failed || memory == NULL;
    return memory;
}

static void *new_list(struct reply *r, size_t n, size_t size)
{
    return checked(r, pbc_list(rpc_call_arena(r->call), n, size));
}

static void reply_send(const struct reply *r, const ProtobufCMessageDescriptor *type, void *message)
{
    BUF(bytes);

    if (!r->failed) {
        pbc_pack(&bytes, type, message);
    }
    if (r->failed) {
        rpc_fail(r->call, RPC_RESOURCE_EXHAUSTED, "out of memory");
    } else {
        rpc_reply_copy(r->call, buf_view(&bytes));
    }
}

/* As in Kubernetes, a device has an item for each of its NUMA nodes. */
static size_t items_of(const struct device *devices, size_t n)
{
    size_t count = 0;

    for (size_t i = 0; i < n; i++) {
        count += devices[i].n_numa_nodes > 0 ? devices[i].n_numa_nodes : 1;
    }
    return count;
}

static void describe_device(
    struct reply *r, const char *resource, struct device *d, Pr__Devices **list, size_t *n)
{
    for (size_t i = 0; !r->failed && i < items_of(d, 1); i++) {
        Pr__Devices *to = list[(*n)++];

        *to = (Pr__Devices){.resource_name = resource, .device_ids = &d->id, .n_device_ids = 1};
        if (d->n_numa_nodes > 0) {
            Pr__NumaNode **nodes = new_list(r, 1, sizeof **nodes);

            to->topology = checked(r, arena_alloc(rpc_call_arena(r->call), sizeof *to->topology));
            if (nodes != NULL && to->topology != NULL) {
                nodes[0]->id = d->numa_nodes[i];
                *to->topology = (Pr__Topology){.nodes = nodes, .n_nodes = 1};
            }
        }
    }
}

static int64_t *describe_cpus(struct reply *r, const struct kubelet_cpus *cpus, size_t *n)
{
    int64_t *ids = cpus != NULL ? checked(r, arena_calloc(rpc_call_arena(r->call),
                                                          kubelet_cpus_count(cpus), sizeof *ids))
                                : NULL;

    for (unsigned cpu = 0; ids != NULL && cpu < KUBELET_CPUS_MAX; cpu++) {
        if (kubelet_cpus_has(cpus, cpu)) {
            ids[(*n)++] = cpu;
        }
    }
    return ids;
}

static Pr__Topology *describe_nodes(struct reply *r, unsigned set)
{
    Pr__Topology *to = checked(r, arena_calloc(rpc_call_arena(r->call), 1, sizeof *to));
    Pr__NumaNode **nodes = new_list(r, (size_t)__builtin_popcount(set), sizeof **nodes);

    for (; to != NULL && nodes != NULL && set != 0; set &= set - 1) {
        to->nodes = nodes;
        nodes[to->n_nodes++]->id = __builtin_ctz(set);
    }
    return to;
}

/* `shares` may be NULL. */
static Pr__Memory **describe_memory(struct reply *r,
                                    const struct kubelet *k,
                                    const struct memory_share *shares,
                                    size_t n_shares,
                                    size_t *n)
{
    Pr__Memory **list =
        shares != NULL ? new_list(r, n_shares * MEMORY_TYPES_MAX, sizeof **list) : NULL;

    for (size_t i = 0; list != NULL && i < n_shares; i++) {
        for (size_t type = 0; type < MEMORY_TYPES_MAX; type++) {
            if (shares[i].bytes[type] > 0) {
                *list[(*n)++] = (Pr__Memory){.memory_type = memory_type_name(k, type),
                                             .size = (uint64_t)shares[i].bytes[type],
                                             .topology = describe_nodes(r, shares[i].nodes)};
            }
        }
    }
    return list;
}

static void
describe_container(struct reply *r, const struct pod *p, const char *name, Pr__Container *to)
{
    const struct device_inventory *all = &p->kubelet->devices->inventory;
    const struct device_grant *g = NULL;
    size_t n = 0;

    while ((g = inventory_next_grant(all, p->worker->uid, name, g)) != NULL) {
        n += items_of(g->devices, g->n_devices);
    }
    to->name = name;
    to->cpu_ids = describe_cpus(r, cpus_exclusive(p, name), &to->n_cpu_ids);
    to->memory = describe_memory(r, p->kubelet, memory_assigned(p, name), 1, &to->n_memory);
    to->devices = new_list(r, n, sizeof **to->devices);
    while ((g = inventory_next_grant(all, p->worker->uid, name, g)) != NULL) {
        for (size_t i = 0; i < g->n_devices; i++) {
            describe_device(r, g->resource, &g->devices[i], to->devices, &to->n_devices);
        }
    }
}

static void describe_pod(struct reply *r, const struct pod *p, Pr__Pod *to)
{
    const struct kubelet_worker *w = p->worker;

    *to = (Pr__Pod){.name = w->name,
                    .namespace_ = w->namespace,
                    .containers = new_list(r, w->n_containers, sizeof **to->containers)};
    for (size_t i = 0; !r->failed && i < w->n_containers; i++) {
        if (w->containers[i].role == KUBELET_MAIN || w->containers[i].role == KUBELET_SIDECAR) {
            Pr__Container *c = to->containers[to->n_containers++];

            describe_container(r, p, w->containers[i].name, c);
            r->failed = r->failed || dra_describe(p, (int)i, rpc_call_arena(r->call), c) != 0;
        }
    }
}

/* --- methods ---------------------------------------------------------------------------------- */

static void serve_list(void *ctx, struct rpc_call *call)
{
    struct kubelet *k = ctx;
    struct reply r = {.call = call};
    Pr__Pods list = {0};
    size_t n = 0;

    if (!devices_is_on(call, DEVICES_POD_RESOURCES)) {
        return;
    }
    LIST_FOREACH(it, &k->pods)
    {
        n++;
    }
    list.pods = new_list(&r, n, sizeof **list.pods);
    LIST_FOREACH(it, &k->pods)
    {
        const struct pod *p = list_entry(it, struct pod, node);

        if (!r.failed && admit_tenure_of(p) == TENURE_HELD) {
            describe_pod(&r, p, list.pods[list.n_pods++]);
        }
    }
    reply_send(&r, &pr__pods__descriptor, &list);
}

static void serve_get(void *ctx, struct rpc_call *call)
{
    struct reply r = {.call = call};
    const Pr__GetRequest *request;
    const struct pod *p;
    Pr__Pod *pod = &(Pr__Pod){0};
    char why[400];

    if (!devices_is_on(call, DEVICES_POD_RESOURCES)) {
        return;
    }
    request =
        pbc_unpack(rpc_call_arena(call), &pr__get_request__descriptor, rpc_call_request(call));
    if (request == NULL) {
        rpc_fail(call, RPC_INTERNAL, "cannot decode the request");
        return;
    }
    p = pods_find(ctx, request->pod_namespace, request->pod_name, NULL);
    if (p == NULL || admit_tenure_of(p) != TENURE_HELD) {
        (void)snprintf(why, sizeof why, "pod %.253s in namespace %.63s not found",
                       request->pod_name, request->pod_namespace);
        rpc_fail(call, RPC_UNKNOWN, why);
        return;
    }
    describe_pod(&r, p, pod);
    reply_send(&r, &pr__pods__descriptor, &(Pr__Pods){.pods = &pod, .n_pods = 1});
}

static void serve_allocatable(void *ctx, struct rpc_call *call)
{
    const struct kubelet *k = ctx;
    struct reply r = {.call = call};
    Pr__Allocatable all = {0};
    size_t n = 0;

    if (!devices_is_on(call, DEVICES_POD_RESOURCES)) {
        return;
    }
    LIST_FOREACH(it, &k->devices->inventory.resources)
    {
        const struct device_resource *resource = list_entry(it, struct device_resource, node);

        n += items_of(resource->devices, resource->n_devices);
    }
    all.cpu_ids = describe_cpus(&r, cpus_assignable(k), &all.n_cpu_ids);
    all.memory = describe_memory(&r, k, memory_allocatable(k), KUBELET_NUMA_MAX, &all.n_memory);
    all.devices = new_list(&r, n, sizeof **all.devices);
    LIST_FOREACH(it, &k->devices->inventory.resources)
    {
        const struct device_resource *resource = list_entry(it, struct device_resource, node);

        for (size_t i = 0; i < resource->n_devices; i++) {
            if (resource->devices[i].is_healthy) {
                describe_device(&r, resource->name, &resource->devices[i], all.devices,
                                &all.n_devices);
            }
        }
    }
    reply_send(&r, &pr__allocatable__descriptor, &all);
}

int pod_resources_serve(struct kubelet *k)
{
    struct rpc_server *s = k->devices->server;
    int err = rpc_method(s, "/v1.PodResourcesLister/List", RPC_UNARY, serve_list, k);

    err = err != 0 ? err : rpc_method(s, "/v1.PodResourcesLister/Get", RPC_UNARY, serve_get, k);
    return err != 0 ? err
                    : rpc_method(s, "/v1.PodResourcesLister/GetAllocatableResources", RPC_UNARY,
                                 serve_allocatable, k);
}
