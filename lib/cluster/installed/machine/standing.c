#include "cluster/installed/machine/standing.h"

#include <stdlib.h>

#include "cluster/installed/machine/address.h"
#include "cluster/installed/network/direct.h"
#include "cluster/installed/procedures/enroll.h"
#include "cluster/installed/state/finding.h"
#include "cluster/installed/machine/hardware.h"
#include "cluster/installed/services/health.h"
#include "cluster/installed/services/manager.h"
#include "cluster/installed/identity/removal.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/procedures/succession.h"
#include "cluster/installed/procedures/teardown.h"
#include "cluster/script/deadline.h"
#include "kube/object/json/fields.h"

#define NODE_LEASES "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"

enum { HEARTBEAT_MS = 12000 }; /* a kubelet renews its Lease every ten seconds */

const char *standing_reason(const struct host *h)
{
    const char *saved = json_str(h->machine, "barred");

    return *saved == '\0' && hardware_difference(json_find(h->machine, "hardware")) != NULL
               ? STANDING_COPY
               : saved;
}

void standing_diagnose(const struct host *h, yyjson_mut_val *findings)
{
    struct finding f = {.id = standing_reason(h),
                        .cause = "This machine was removed from the cluster.",
                        .fix = "Reset it, which changes only this machine. It can then join again.",
                        .commands = "keelson reset"};

    if (*f.id == '\0') {
        return;
    }
    if (text_is(f.id, STANDING_COPY)) {
        const char *sign = hardware_difference(json_find(h->machine, "hardware"));

        f.cause = textf("This machine seems to have a copy of the disk of %s: %s.", h->name,
                        sign != NULL ? sign : textf("the original answered at %s", h->address));
        f.fix = "If the disk has moved or the hardware was changed, run keelson adopt. If this is "
                "a copy, reset it, which changes only this machine.";
    } else if (text_is(f.id, STANDING_DISPLACED)) {
        f.cause = textf("Another machine has become the node %s.", h->name);
    } else if (text_is(f.id, STANDING_REPLACED)) {
        f.cause = "This server's cluster was replaced by one that was restored from a backup.";
        f.fix = "keelson backup can still save this server's data. Then reset it, which changes "
                "only this machine, and join the restored cluster.";
    }
    f.cause = textf("%s Kubernetes is stopped here.", f.cause);
    finding_add(findings, f);
}

bool standing_require(const struct host *h)
{
    yyjson_mut_val *findings = jsonf("[]");

    standing_diagnose(h, findings);
    if (yyjson_mut_arr_size(findings) == 0) {
        return true;
    }
    (void)fail("this machine may not act as %s", h->name);
    finding_print_all(stderr, findings);
    return false;
}

static bool is_exempt(const struct host *h, const char *component)
{
    return text_is(component, components[COMPONENT_CONTAINERD].name) ||
           (text_is(component, components[COMPONENT_STORE].name) &&
            text_is(json_str(h->machine, "barred"), STANDING_REPLACED));
}

void standing_enforce(const struct host *h)
{
    for (enum component_id id = COMPONENT_COUNT; id > 0; id--) {
        if (component_is_gated(id - 1) && !is_exempt(h, components[id - 1].name)) {
            manager_stop(id - 1);
        }
    }
    /* The cluster runs them elsewhere. A missing card alone does not show that. */
    if (*json_str(h->machine, "barred") != '\0') {
        (void)teardown_stop_pods();
    }
}

static bool bar(struct host *h, const char *reason)
{
    json_set_str(h->machine, "barred", reason);
    (void)host_save(h); /* a full disk must not keep it running */
    standing_enforce(h);
    return standing_require(h);
}

static yyjson_mut_val *get_node(const struct host *h)
{
    return direct_get(h, textf("/api/v1/nodes/%s", h->name)).body;
}

static const char *annotation(yyjson_mut_val *node, const char *name)
{
    return text_of(
        kube_json_get_str(FIELD(JSON_AS(corev1_node, node), metadata, annotations).json, name));
}

static long long adoptions_of(yyjson_mut_val *node)
{
    return strtoll(annotation(node, STANDING_ADOPTIONS), NULL, 10);
}

static bool is_displaced(const struct host *h)
{
    yyjson_mut_val *node = get_node(h);
    const char *owner = annotation(node, SHARED_MACHINE);

    return *owner != '\0' && (!text_is(owner, json_str(h->machine, "id")) ||
                              adoptions_of(node) > json_decimal(h->machine, "adoptions"));
}

static bool ask_cluster(struct host *h)
{
    struct api_response r = direct_get(h, SHARED_CLUSTER);
    yyjson_mut_val *cluster = shared_decode_cluster(r);

    if (removal_is_reported(r)) {
        return bar(h, STANDING_REMOVED);
    }
    if (!text_is(json_str(cluster, "id"), json_str(h->cluster, "id"))) {
        return true;
    }
    if (h->is_server &&
        (succession_is_replaced(cluster) || succession_is_older(h->cluster, cluster))) {
        return bar(h, STANDING_REPLACED);
    }
    return succession_may_follow(h, cluster) && (!is_displaced(h) || bar(h, STANDING_DISPLACED));
}

bool standing_verify(struct host *h)
{
    yyjson_mut_val *hardware = hardware_describe();

    if (!standing_require(h)) {
        return false;
    }
    /* A container's card is not recognized while it waits for an address. */
    if (json_find(h->machine, "hardware") == NULL ||
        yyjson_mut_arr_size(json_find(hardware, "cards")) > 0) {
        json_set(h->machine, "hardware", hardware);
    }
    return enroll_is_pending(h) || ask_cluster(h);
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
    api = direct_open(kubelet, h->name, json_str(h->cluster, "trust.kubelet"), NULL);
    answers = api != NULL && api_once(api, "GET", "/healthz", NULL).code != 0;
    api_close(api);
    return answers;
}

/* A copy's kubelet would overwrite the status of the original's node and pods before the agent has
 * barred it. */
bool standing_allows(const char *component)
{
    struct host h;

    return host_load(&h) && (is_exempt(&h, component) || standing_require(&h)) &&
           (!text_is(component, components[COMPONENT_KUBELET].name) || !original_answers(&h) ||
            fail("the kubelet of %s is running on another machine, at %s", h.name, h.address));
}

bool standing_verify_alone(struct host *h)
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

bool standing_adopt(struct host *h)
{
    long long own = json_decimal(h->machine, "adoptions");
    yyjson_mut_val *node = get_node(h);

    if (original_answers(h) || (health_node_is_ready(node) && original_reports(h))) {
        return fail("%s is still running on another machine; switch that off for good, or run "
                    "keelson reset here",
                    h->name);
    }
    json_set(h->machine, "barred", NULL);
    json_set(h->machine, "hardware", hardware_describe());
    json_set_str(h->machine, "adoptions",
                 textf("%lld", (own > adoptions_of(node) ? own : adoptions_of(node)) + 1));
    return true;
}
