#include "cluster/installed/network/nat.h"

#include "cluster/installed/identity/access.h"
#include "cluster/installed/state/finding.h"
#include "cluster/plan/plan.h"
#include "cluster/script/address_text.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "kube/object/json/fields.h"

enum { WAIT_MS = 60000, RECONNECT_MS = 3000 };

const char *nat_tunnel_inputs(const struct host *h)
{
    if (h->is_server) {
        return HOST_PKI "/node.pem " HOST_PKI "/kubelet.pem " HOST_PKI "/cluster-ca.crt";
    }
    return textf(HOST_PKI "/node.pem %s %s", json_text(h->cluster.servers),
                 h->cluster.trust.kubelet);
}

static const char *node_path(const char *name)
{
    return textf("/api/v1/nodes/%s", name);
}

/* NULL after an error. */
static const char *wait_addresses(const struct host *h, struct api *api)
{
    struct deadline deadline = deadline_for(WAIT_MS, "the node's range of pods");
    const char *list = "";
    struct api_response r;

    do {
        r = api_get(api, node_path(h->name));
        FIELD_EACH(range, JSON_AS(corev1_node, r.body), spec, podCIDRs) {
            list = textf("%s,%s", list, plan_service_address(text_of(field_text(range)), 1));
        }
    } while (*list == '\0' && deadline_pause(&deadline));
    if (*list == '\0') {
        (void)fail("the node %s has no pod range, and so no address in the tunnel: %s", h->name,
                   r.ok ? "the cluster's range is full, or no controller manager runs" : r.message);
        return NULL;
    }
    return list + 1;
}

static const char *mark_text(const char *label, const char *annotation)
{
    return textf("{\"metadata\":{\"labels\":{\"" NAT_LABEL "\":%s},\"annotations\":{"
                 "\"" NAT_ANNOTATION "\":%s}}}",
                 label, annotation);
}

static bool sync_behind(struct host *h, struct api *api)
{
    const char *addresses = wait_addresses(h, api);

    if (addresses == NULL) {
        return false;
    }
    h->nat.addresses = addresses;
    h->nat.has_tunnel = true;
    return api_patch(api, node_path(h->name), mark_text("\"true\"", text_quoted(h->address)));
}

/* The Node may still have the label from an earlier place or machine. */
static bool sync_reachable(struct host *h, struct api *api)
{
    struct api_response r = api_get(api, NAT_NODES);
    bool ok = r.ok || fail("cannot list the nodes: %s", r.message);
    bool has_others = false;

    JSON_EACH(node, kube_json_get(r.body, "items")) {
        if (field_is(FIELD(JSON_AS(corev1_node, node), metadata, name), h->name)) {
            ok = api_patch(api, node_path(h->name), mark_text("null", "null"));
        } else {
            has_others = true;
        }
    }
    if (ok) {
        h->nat.addresses = "";
        h->nat.has_tunnel = has_others;
    }
    return ok;
}

bool nat_sync(struct host *h)
{
    struct api *api = access_open(h);
    bool ok = api != NULL && (h->nat.is_behind ? sync_behind(h, api) : sync_reachable(h, api));

    api_close(api);
    return ok && host_save(h);
}

/* With `api`, only servers that are Ready count. */
static void
find_broken(const struct host *h, struct api *api, unsigned wait_ms, yyjson_mut_val *findings)
{
    struct deadline deadline = deadline_for(wait_ms, "the tunnel to the servers");
    unsigned port = components[COMPONENT_TUNNEL].port;

    if (h->is_server || !h->nat.has_tunnel) {
        return;
    }
    JSON_EACH_KEY(key, h->cluster.servers) {
        const char *name = json_str(key, "");
        const char *state;
        bool is_broken;

        do {
            state = text_of(files_read(textf(NAT_STATES "/%s", name)));
            is_broken = !text_is(state, NAT_CONNECTED) &&
                        (api == NULL || access_node_is_ready(api_get(api, node_path(name)).body));
        } while (is_broken && deadline_pause(&deadline));
        if (is_broken) {
            const struct finding finding = {
                .id = "tunnel-down",
                .cause = textf("The tunnel for workers behind NAT does not reach the server %s at "
                               "%s:%u: %s.",
                               name, address_host(json_str(yyjson_mut_obj_iter_get_val(key), "")),
                               port, *state != '\0' ? state : "no answer"),
                .fix = textf("Run keelson doctor on %s, which needs release 0.4.0 or later. Allow "
                             "%u/tcp to it in all firewalls on the way.",
                             name, port),
                .is_elsewhere = true};

            finding_add(findings, finding);
        }
    }
}

bool nat_wait(const struct host *h, struct api *api)
{
    yyjson_mut_val *findings = jsonf("[]");

    find_broken(h, api, WAIT_MS, findings);
    finding_print_all(stderr, findings);
    return yyjson_mut_arr_size(findings) == 0 || fail("fix that, and repeat this command");
}

void nat_diagnose(const struct host *h, yyjson_mut_val *findings)
{
    find_broken(h, NULL, RECONNECT_MS, findings);
}
