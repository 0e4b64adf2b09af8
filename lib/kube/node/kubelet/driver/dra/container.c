/* The prepared devices that a container gets, by its resources.claims. */
#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube/node/kubelet/driver/dra/dra_int.h"
#include "kube/object/pod/resource_claims.h"

/* A device that names no request serves all; "gpu/large" is an alternative of "gpu". */
static bool serves(const Dra__Device *d, struct kvs_view request)
{
    for (size_t i = 0; i < d->n_request_names; i++) {
        if (view_equal(request,
                       view_make(d->request_names[i], strcspn(d->request_names[i], "/")))) {
            return true;
        }
    }
    return request.len == 0 || d->n_request_names == 0;
}

/* `claim` is an item of resources.claims. */
static bool selects(yyjson_mut_val *claim, const struct dra_use *u, const Dra__Device *d)
{
    return kube_json_is(claim, "name", u->text[DRA_ENTRY]) &&
           serves(d, kube_json_get_str(claim, "request"));
}

static bool is_claimed(yyjson_mut_val *container, const struct dra_use *u, const Dra__Device *d)
{
    JSON_EACH(claim, kube_json_get(kube_json_get(container, "resources"), "claims")) {
        if (selects(claim, u, d)) {
            return true;
        }
    }
    return false;
}

/* Iterates over a container's devices. */
struct walk {
    const struct pod *pod;
    yyjson_mut_val *container;
    struct list *node;
    size_t at;
    const struct dra_use *use; /* of the last result */
};

static struct walk walk_begin(const struct pod *p, int container)
{
    return (struct walk){
        .pod = p, .container = pod_container(p, container), .node = p->kubelet->dra->uses.next};
}

/* The device serves one of the container's extended resources. */
static bool is_mapped(const struct walk *w, const Dra__Device *d)
{
    yyjson_mut_val *status = kube_claim_extended_status(pod_object(w->pod));

    JSON_EACH(mapping, kube_json_get(status, "requestMappings")) {
        if (view_equal(kube_json_get_str(mapping, "containerName"),
                       kube_json_get_str(w->container, "name")) &&
            serves(d, kube_json_get_str(mapping, "requestName"))) {
            return strcmp(w->use->text[DRA_ENTRY], KUBE_CLAIM_EXTENDED) == 0;
        }
    }
    return false;
}

static const Dra__Device *walk_next(struct walk *w)
{
    for (; w->node != &w->pod->kubelet->dra->uses; w->node = w->node->next, w->at = 0) {
        w->use = list_entry(w->node, struct dra_use, node);
        if (w->use->prepared == NULL || strcmp(w->use->text[DRA_POD], w->pod->worker->uid) != 0) {
            continue;
        }
        while (w->at < w->use->prepared->n_devices) {
            const Dra__Device *d = w->use->prepared->devices[w->at++];

            if (is_claimed(w->container, w->use, d) || is_mapped(w, d)) {
                return d;
            }
        }
    }
    return NULL;
}

void dra_configure(const struct pod *p,
                   int container,
                   struct arena *arena,
                   Cri__ContainerConfig *to)
{
    const Cri__ContainerConfig before = *to;
    size_t n = to->n_cdi_devices;
    const Dra__Device *d;

    for (struct walk w = walk_begin(p, container); (d = walk_next(&w)) != NULL;) {
        n += d->n_cdi_device_ids;
    }
    to->cdi_devices = pbc_list(arena, n, sizeof **to->cdi_devices);
    for (size_t i = 0; i < before.n_cdi_devices; i++) {
        to->cdi_devices[i] = before.cdi_devices[i];
    }
    for (struct walk w = walk_begin(p, container); (d = walk_next(&w)) != NULL;) {
        for (size_t i = 0; i < d->n_cdi_device_ids; i++) {
            to->cdi_devices[to->n_cdi_devices++]->name = d->cdi_device_ids[i];
        }
    }
}

static bool describe_device(const struct dra_use *u,
                            const Dra__Device *d,
                            struct arena *arena,
                            Pr__ClaimDevice *to)
{
    *to = (Pr__ClaimDevice){.driver_name = u->text[DRA_DRIVER],
                            .pool_name = d->pool_name,
                            .device_name = d->device_name,
                            .share_id = d->share_id,
                            .cdi_devices =
                                pbc_list(arena, d->n_cdi_device_ids, sizeof **to->cdi_devices)};
    for (size_t i = 0; to->cdi_devices != NULL && i < d->n_cdi_device_ids; i++) {
        to->cdi_devices[to->n_cdi_devices++]->name = d->cdi_device_ids[i];
    }
    return to->cdi_devices != NULL;
}

int dra_describe(const struct pod *p, int container, struct arena *arena, Pr__Container *to)
{
    Pr__ClaimDevice **devices;
    Pr__Claim *claim = NULL;
    const Dra__Device *d;
    size_t n = 0;

    if (!kube_gates_is_on(&p->kubelet->settings.gates,
                          KUBE_GATE_KubeletPodResourcesDynamicResources)) {
        return 0;
    }
    for (struct walk w = walk_begin(p, container); walk_next(&w) != NULL;) {
        n++;
    }
    to->claims = pbc_list(arena, n, sizeof **to->claims);
    devices = pbc_list(arena, n, sizeof **devices);
    for (struct walk w = walk_begin(p, container); (d = walk_next(&w)) != NULL; devices++) {
        if (to->claims == NULL || devices == NULL || !describe_device(w.use, d, arena, *devices)) {
            return KVS_E_NOMEM;
        }
        if (claim == NULL || strcmp(claim->name, w.use->text[DRA_NAME]) != 0) {
            claim = to->claims[to->n_claims++];
            *claim = (Pr__Claim){.name = w.use->text[DRA_NAME],
                                 .namespace_ = w.use->text[DRA_NAMESPACE],
                                 .devices = devices};
        }
        claim->n_devices++;
    }
    return 0;
}

static void add_health(struct walk w, yyjson_mut_val *claim, struct health_list *list)
{
    struct kvs_view request = kube_json_get_str(claim, "request");
    const Dra__Device *d;

    while ((d = walk_next(&w)) != NULL) {
        const char *message;
        const char *health = dra_health_of(w.use, d, &message);
        char name[160];
        char id[400];

        if (selects(claim, w.use, d)) {
            (void)snprintf(name, sizeof name, "claim:%s%s%.*s", w.use->text[DRA_ENTRY],
                           request.len > 0 ? "/" : "", PRINT_VIEW(request));
            (void)snprintf(id, sizeof id, "%s/%s/%s", w.use->text[DRA_DRIVER], d->pool_name,
                           d->device_name);
            health_add(list, name, d->n_cdi_device_ids > 0 ? d->cdi_device_ids[0] : id, health,
                       message);
        }
    }
}

void dra_add_health(const struct pod *p, int container, struct health_list *list)
{
    struct walk w = walk_begin(p, container);

    JSON_EACH(claim, kube_json_get(kube_json_get(w.container, "resources"), "claims")) {
        add_health(w, claim, list);
    }
}
