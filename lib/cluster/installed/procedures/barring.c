#include "cluster/installed/procedures/barring.h"

#include <stdlib.h>

#include "cluster/installed/identity/access.h"
#include "cluster/installed/identity/removal.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/machine/address.h"
#include "cluster/installed/machine/hardware.h"
#include "cluster/installed/network/direct.h"
#include "cluster/installed/procedures/succession.h"
#include "cluster/installed/procedures/teardown.h"
#include "cluster/installed/services/health.h"
#include "cluster/installed/services/manager.h"
#include "cluster/installed/state/finding.h"
#include "cluster/plan/paths.h"
#include "cluster/script/deadline.h"
#include "kube/object/json/fields.h"

#define NODE_LEASES "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"

enum { HEARTBEAT_MS = 12000 }; /* a kubelet renews its Lease every ten seconds */

static bool is_exempt(const struct host *h, const char *component)
{
    return text_is(component, components[COMPONENT_CONTAINERD].name) ||
           (text_is(component, components[COMPONENT_STORE].name) &&
            text_is(h->barred, STANDING_REPLACED));
}

void barring_enforce(const struct host *h)
{
    for (enum component_id id = COMPONENT_COUNT; id > 0; id--) {
        if (component_is_gated(id - 1) && !is_exempt(h, components[id - 1].name)) {
            manager_stop(id - 1);
        }
    }
    /* The cluster runs them elsewhere. A missing card alone does not show that. */
    if (*h->barred != '\0') {
        (void)teardown_stop_pods();
    }
}

static bool bar(struct host *h, const char *reason)
{
    h->barred = reason;
    (void)host_save(h); /* a full disk must not keep it running */
    barring_enforce(h);
    return standing_require(h);
}

static yyjson_mut_val *get_node(const struct host *h)
{
    return direct_get(h, textf("/api/v1/nodes/%s", h->name)).body;
}

static long long adoptions_of(yyjson_mut_val *node)
{
    return strtoll(access_annotation(node, STANDING_ADOPTIONS), NULL, 10);
}

static bool is_displaced(const struct host *h)
{
    yyjson_mut_val *node = get_node(h);
    const char *owner = access_annotation(node, SHARED_MACHINE);

    return *owner != '\0' && (!text_is(owner, h->id) || adoptions_of(node) > h->adoptions);
}

/* `ret_cluster` gets the settings, if this machine's own cluster has answered; else NULL. */
static const char *ask_cluster(const struct host *h, const struct cluster_state **ret_cluster)
{
    struct api_response r = direct_get(h, SHARED_CLUSTER);
    const struct cluster_state *cluster = shared_decode_cluster(r);

    *ret_cluster = cluster != NULL && text_is(cluster->id, h->cluster.id) ? cluster : NULL;
    if (*ret_cluster == NULL) {
        return removal_is_reported(r) ? STANDING_REMOVED : "";
    }
    if (h->is_server &&
        (succession_is_replaced(cluster) || succession_is_older(&h->cluster, cluster))) {
        return STANDING_REPLACED;
    }
    return !succession_is_replaced(cluster) && !succession_is_older(cluster, &h->cluster) &&
                   is_displaced(h)
               ? STANDING_DISPLACED
               : "";
}

bool barring_verify(struct host *h)
{
    yyjson_mut_val *hardware = hardware_describe();
    const struct cluster_state *cluster = NULL;
    const char *reason;

    if (!standing_require(h)) {
        return false;
    }
    /* A container's card is not recognized while it waits for an address. */
    if (h->hardware == NULL || yyjson_mut_arr_size(json_find(hardware, "cards")) > 0) {
        h->hardware = hardware;
    }
    reason = host_is_pending(h) ? "" : ask_cluster(h, &cluster);
    return *reason != '\0' ? bar(h, reason) : cluster == NULL || succession_may_follow(h, cluster);
}

static bool original_answers(const struct host *h)
{
    const char *kubelet = textf("%s:10250", address_host(h->address));
    struct api *api;
    bool answers;

    if (address_interface(h->address) != NULL ||
        !json_has(direct_reachable(jsonf("[%s]", text_quoted(kubelet)), NULL), kubelet)) {
        return false;
    }
    api = direct_open(kubelet, h->name, h->cluster.trust.kubelet, NULL);
    answers = api != NULL && api_once(api, "GET", "/healthz", NULL).code != 0;
    api_close(api);
    return answers;
}

/* It would overwrite the status of the other machine's node and pods before the agent has barred
 * this one. */
static bool kubelet_may_start(const struct host *h)
{
    const struct cluster_state *cluster;

    if (original_answers(h)) {
        return fail("the kubelet of %s is running on another machine, at %s", h->name, h->address);
    }
    return host_is_pending(h) ||
           yyjson_mut_arr_size(direct_servers(&h->cluster, h->name, HOST_API_PORT)) == 0 ||
           !text_is(ask_cluster(h, &cluster), STANDING_DISPLACED) ||
           fail("another machine has become the node %s", h->name);
}

bool barring_allows(const char *component)
{
    struct host h;

    return host_load(&h) && (is_exempt(&h, component) || standing_require(&h)) &&
           (!text_is(component, components[COMPONENT_KUBELET].name) || kubelet_may_start(&h));
}

const char *barring_find_reason(const struct host *h)
{
    const struct cluster_state *cluster;
    const char *reason = host_is_pending(h) ? "" : ask_cluster(h, &cluster);

    return *reason == '\0' && original_answers(h) ? STANDING_COPY : reason;
}

bool barring_verify_alone(struct host *h)
{
    return !original_answers(h) || bar(h, STANDING_COPY);
}

static const char *last_heartbeat(const struct host *h)
{
    yyjson_mut_val *lease = direct_get(h, textf(NODE_LEASES "/%s", h->name)).body;

    return text_of(FIELD_TEXT(JSON_AS(coordinationv1_lease, lease), metadata, resourceVersion));
}

/* A firewall or NAT may hide the original from this machine. */
static bool original_reports(const struct host *h)
{
    const char *first = last_heartbeat(h);
    struct deadline deadline = deadline_in(HEARTBEAT_MS);

    while (deadline_pause(&deadline)) {
    }
    return !text_is(first, last_heartbeat(h));
}

bool barring_adopt(struct host *h)
{
    long long own = h->adoptions;
    yyjson_mut_val *node = get_node(h);

    if (original_answers(h) || (access_node_is_ready(node) && original_reports(h))) {
        return fail("%s is still running on another machine; switch that off for good, or run "
                    "keelson reset here",
                    h->name);
    }
    h->barred = "";
    h->hardware = hardware_describe();
    h->adoptions = (own > adoptions_of(node) ? own : adoptions_of(node)) + 1;
    return true;
}
