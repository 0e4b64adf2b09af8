/* Allocates a pod's devices, one resource of one container after the other:
 *
 *   GetPreferredAllocation, if the plugin has it --> Allocate --> the checkpoint
 *   before each start of the container: PreStartContainer, if the plugin needs it */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/must.h"
#include "base/view.h"
#include "kube/node/kubelet/containers.h"
#include "kube/node/kubelet/driver/cpus/numa.h"
#include "kube/node/kubelet/driver/devices/devices_int.h"
#include "kube/object/pod/resource_claims.h"

enum { PRE_START_MS = 30 * 1000, REGISTRATION_MS = 60 * 1000 };

/* Devices that a container lacks. */
struct need {
    struct device_plugin *plugin;
    size_t container; /* in the pod's worker */
    int64_t count;
};

struct allocation {
    struct pod *pod;
    struct need need;
    struct device_grant *grant; /* not yet in the inventory */
    int starting;               /* the container that is about to start, or KUBELET_WHOLE_POD */
    size_t n_prepared;          /* of that container's grants */
    devices_done_fn *done;
    void *ctx;
};

static void allocation_continue(struct allocation *a);

static struct device_inventory *inventory_of(const struct pod *p)
{
    return &p->kubelet->devices->inventory;
}

static void allocation_end(struct allocation *a, int err, const char *why)
{
    struct allocation copy = *a;

    if (a->need.plugin != NULL) {
        a->need.plugin->is_allocating = false;
    }
    device_grant_free(a->grant);
    kvs_free(a);
    copy.done(copy.ctx, err, why);
}

static void KVS_PRINTF(3, 4) allocation_fail(struct allocation *a, int err, const char *format, ...)
{
    char why[600];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(why, sizeof why, format, args);
    va_end(args);
    allocation_end(a, err, why);
}

/* True if the call failed; `a` has then been freed. */
static bool has_failed(struct allocation *a, const char *prefix, const struct csi_result *result)
{
    if (result->status != RPC_OK) {
        allocation_fail(a, KVS_E_UNAVAILABLE, "%srpc error: code = %s desc = %.400s", prefix,
                        rpc_status_name(result->status), result->text);
    }
    return result->status != RPC_OK;
}

/* --- needs ------------------------------------------------------------------------------------ */

/* Also records in the grant whether it is an init container's. */
static bool
has_grant(const struct pod *p, const char *container, const char *resource, bool is_init)
{
    struct device_grant *g = NULL;

    while ((g = inventory_next_grant(inventory_of(p), p->worker->uid, container, g)) != NULL) {
        if (strcmp(g->resource, resource) == 0) {
            g->is_init = is_init;
            return true;
        }
    }
    return false;
}

/* The first need, in the order in which the containers start. False if there is none. */
static bool find_need(const struct pod *p, struct need *ret)
{
    struct kubelet_containers all = kubelet_containers(pod_object(p));
    yyjson_mut_val *container;

    for (size_t at = 0; (container = kubelet_containers_next(&all)) != NULL; at++) {
        yyjson_mut_val *limits = kube_json_get(kube_json_get(container, "resources"), "limits");
        const char *name = p->worker->containers[at].name;

        LIST_FOREACH(it, &inventory_of(p)->resources)
        {
            const struct device_resource *r = list_entry(it, struct device_resource, node);
            struct kube_quantity count;

            if (kube_quantity_parse(kube_json_get_str(limits, r->name), &count, NULL) == 0 &&
                count.nano > 0 && !kube_claim_provides(pod_object(p), view_str(r->name)) &&
                !has_grant(p, name, r->name, kubelet_containers_at_init(&all, container))) {
                *ret = (struct need){r->plugin, at, kube_quantity_value(&count)};
                return true;
            }
        }
    }
    return false;
}

bool devices_are_missing(const struct pod *p)
{
    return find_need(p, &(struct need){0});
}

/* --- Allocate --------------------------------------------------------------------------------- */

static Dp__Ids *ids_of(const struct device_grant *g, struct arena *arena)
{
    Dp__Ids *list = arena_calloc(arena, 1, sizeof *list);
    const char **ids = arena_calloc(arena, g->n_devices, sizeof *ids);

    for (size_t i = 0; i < g->n_devices; i++) {
        ids[i] = g->devices[i].id;
    }
    *list = (Dp__Ids){.ids = ids, .n_ids = g->n_devices};
    return list;
}

static bool keep_response(struct device_grant *g, const Dp__AllocateResponse *response)
{
    ARENA(scratch);

    if (response->n_containers == 0) {
        return false;
    }
    g->response = arena_dup(&g->arena, pbc_view(response->containers[0]));
    return pbc_unpack(&scratch, &dp__container_allocate_response__descriptor, g->response) != NULL;
}

static void allocated(void *ctx, const struct csi_result *result)
{
    struct allocation *a = ctx;
    struct kvs_error error = {0};

    if (has_failed(a, "", result)) {
        return;
    }
    if (!keep_response(a->grant, result->answer)) {
        allocation_end(a, KVS_E_MALFORMED, "no containers return in allocation response");
        return;
    }
    list_push_back(&inventory_of(a->pod)->grants, &a->grant->node);
    if (devices_store(a->pod->kubelet, &error) != 0) {
        allocation_fail(a, KVS_E_IO, "failed to write checkpoint file: %s", error.msg);
        return;
    }
    a->grant = NULL;
    a->need.plugin->is_allocating = false;
    a->need.plugin = NULL;
    allocation_continue(a);
}

static void
call_allocate(struct allocation *a, const struct device_candidates *c, struct arena *arena)
{
    const struct device_resource *r = a->need.plugin->resource;
    Dp__Ids *ids;

    a->grant =
        device_grant_new(a->pod->worker->uid, a->pod->worker->containers[a->need.container].name,
                         r->name, (size_t)a->need.count);
    for (int64_t i = 0; i < a->need.count; i++) {
        device_grant_add(a->grant, inventory_device(r, c->ids[i]));
    }
    ids = ids_of(a->grant, arena);
    csi_call_method(a->need.plugin->client, DEVICE_METHOD("Allocate"),
                    &(Dp__ContainerIds){.containers = &ids, .n_containers = 1}, DEVICES_CALL_MS,
                    allocated, a);
}

/* --- choosing --------------------------------------------------------------------------------- */

static void preference_known(void *ctx, const struct csi_result *result);

static void ask_preference(struct allocation *a, const struct device_candidates *c)
{
    Dp__Preference *one = &(Dp__Preference){.available = c->ids,
                                            .n_available = c->n,
                                            .must_include = c->ids,
                                            .n_must_include = c->n_reusable,
                                            .allocation_size = (int32_t)a->need.count};

    csi_call_method(a->need.plugin->client, DEVICE_METHOD("GetPreferredAllocation"),
                    &(Dp__PreferredRequest){.containers = &one, .n_containers = 1}, DEVICES_CALL_MS,
                    preference_known, a);
}

bool device_plugin_is_awaited(const struct device_plugin *plugin)
{
    return !plugin->has_listed &&
           loop_now_ms(plugin->kubelet->loop) < plugin->known_ms + REGISTRATION_MS;
}

/* Under a policy of the topology manager, containers get their CPUs and devices in turn. */
static int align(struct allocation *a, unsigned *ret_nodes, struct kvs_error *error)
{
    struct pod *p = a->pod;
    int err = p->kubelet->settings.placement.numa_policy == KUBELET_NUMA_NONE
                  ? 0
                  : numa_assign(p, a->need.container + 1, error);

    return err != 0
               ? err
               : numa_align(p, p->worker->containers[a->need.container].name, ret_nodes, error);
}

/* `preferred` NULL: the plugin has not been asked yet. The messages are Kubernetes'. */
static void choose(struct allocation *a, const Dp__ContainerIds *preferred)
{
    const struct device_resource *r = a->need.plugin->resource;
    bool is_leaving = devices_release_ended(a->pod->kubelet, r->name);
    struct kvs_error error = {0};
    struct device_candidates c;
    unsigned nodes = 0;
    ARENA(arena);
    int err = align(a, &nodes, &error);

    inventory_candidates(inventory_of(a->pod), r, a->pod->worker->uid, &arena, &c);
    inventory_align(r, &c, nodes, a->need.count);
    if (err != 0) {
        allocation_end(a, err, error.msg);
    } else if (device_plugin_is_awaited(a->need.plugin)) {
        allocation_fail(a, KVS_E_BUSY, "waiting for the device plugin of %s", r->name);
    } else if (inventory_count_healthy(r) == 0) {
        allocation_fail(a, KVS_E_UNAVAILABLE,
                        "no healthy devices present; cannot allocate unhealthy devices %s",
                        r->name);
    } else if ((int64_t)c.n < a->need.count) {
        allocation_fail(a, is_leaving ? KVS_E_BUSY : KVS_E_UNAVAILABLE,
                        "requested number of devices unavailable for %s. Requested: %" PRId64
                        ", Available: %zu",
                        r->name, a->need.count - (int64_t)c.n_reusable, c.n - c.n_reusable);
    } else if (preferred == NULL && a->need.plugin->has_preferences &&
               (int64_t)c.n_reusable < a->need.count) {
        ask_preference(a, &c);
    } else {
        if (preferred != NULL && preferred->n_containers > 0) {
            inventory_prefer(r, &c, preferred->containers[0]->ids, preferred->containers[0]->n_ids);
        }
        call_allocate(a, &c, &arena);
    }
}

static void preference_known(void *ctx, const struct csi_result *result)
{
    if (!has_failed(ctx, "device plugin GetPreferredAllocation rpc failed with err: ", result)) {
        choose(ctx, result->answer);
    }
}

/* --- PreStartContainer ------------------------------------------------------------------------ */

static void prepared(void *ctx, const struct csi_result *result)
{
    if (!has_failed(ctx, "device plugin PreStartContainer rpc failed with err: ", result)) {
        allocation_continue(ctx);
    }
}

static bool is_healthy(const struct device_resource *r, const struct device_grant *g)
{
    for (size_t i = 0; i < g->n_devices; i++) {
        const struct device *d = inventory_device(r, g->devices[i].id);

        if (d == NULL || !d->is_healthy) {
            return false;
        }
    }
    return true;
}

static struct device_grant *next_to_prepare(struct allocation *a)
{
    const struct kubelet_worker *w = a->pod->worker;
    struct device_grant *g = NULL;

    if (a->starting == KUBELET_WHOLE_POD) {
        return NULL;
    }
    for (size_t i = 0; i == 0 || (g != NULL && i <= a->n_prepared); i++) {
        g = inventory_next_grant(inventory_of(a->pod), w->uid, w->containers[a->starting].name, g);
    }
    a->n_prepared++;
    return g;
}

/* After a reboot, the devices may not be ready before their plugin is. */
static void prepare(struct allocation *a)
{
    struct device_grant *g;

    while ((g = next_to_prepare(a)) != NULL) {
        const struct device_plugin *plugin =
            inventory_find(inventory_of(a->pod), view_str(g->resource))->plugin;
        ARENA(arena);
        Dp__Ids *ids;

        if (!plugin->has_listed || (plugin->needs_pre_start && plugin->client == NULL)) {
            allocation_fail(a, KVS_E_BUSY, "waiting for the device plugin of %s", g->resource);
            return;
        }
        if (g->is_restored && !is_healthy(plugin->resource, g)) {
            allocation_fail(a, KVS_E_UNAVAILABLE,
                            "previously allocated devices are no longer healthy; cannot allocate "
                            "unhealthy devices %s",
                            g->resource);
            return;
        }
        g->is_restored = false;
        if (!plugin->needs_pre_start) {
            continue;
        }
        ids = ids_of(g, &arena);
        csi_call_method(plugin->client, DEVICE_METHOD("PreStartContainer"), ids, PRE_START_MS,
                        prepared, a);
        return;
    }
    allocation_end(a, 0, NULL);
}

/* --- the steps -------------------------------------------------------------------------------- */

static void allocation_continue(struct allocation *a)
{
    struct need need;

    if (!find_need(a->pod, &need)) {
        prepare(a);
    } else if (need.plugin->is_allocating) {
        allocation_fail(a, KVS_E_BUSY, "another allocation of %s is in progress",
                        need.plugin->resource->name);
    } else {
        a->need = need;
        need.plugin->is_allocating = true;
        choose(a, NULL);
    }
}

void devices_before_start(struct pod *p, int container, devices_done_fn *done, void *ctx)
{
    struct allocation *a = kvs_malloc(sizeof *a);

    *a = (struct allocation){.pod = p, .starting = container, .done = done, .ctx = ctx};
    allocation_continue(a);
}

void devices_allocate(struct pod *p, devices_done_fn *done, void *ctx)
{
    devices_before_start(p, KUBELET_WHOLE_POD, done, ctx);
}
