#include "cluster/installed/identity/access.h"

#include "cluster/plan/paths.h"
#include "cluster/script/address_text.h"
#include "kube/object/json/lists.h"

enum { READY_MS = 3000 };

struct api *access_open(const struct host *h)
{
    return api_open(h->is_server ? HOST_MASTER_CONF : HOST_NODE_CONF, NULL);
}

bool access_server_is_ready(const struct host *h, const char *name)
{
    const char *address = address_host(cluster_server_address(&h->cluster, name));
    struct api_request request = {.kubeconfig = HOST_NODE_CONF,
                                  .server = textf("https://%s:" HOST_API_PORT, address),
                                  .path = "/readyz"};

    api_get_all(NULL, &request, 1, READY_MS);
    return request.response.ok;
}

bool access_other_server_is_ready(const struct host *h)
{
    JSON_EACH_KEY(name, h->cluster.servers) {
        if (!yyjson_mut_equals_str(name, h->name) &&
            access_server_is_ready(h, json_str(name, ""))) {
            return true;
        }
    }
    return false;
}

yyjson_mut_val *access_ready_condition(yyjson_mut_val *node)
{
    return kube_json_list_find(json_find(node, "status.conditions"), "type", view_str("Ready"));
}

bool access_node_is_ready(yyjson_mut_val *node)
{
    return kube_json_is(access_ready_condition(node), "status", "True");
}

const char *access_node_problem(struct api_response answer, int64_t since_s)
{
    yyjson_mut_val *condition = access_ready_condition(answer.body);

    if (!answer.ok) {
        return answer.code == 404 ? "its kubelet has not registered it" : answer.message;
    }
    if (condition == NULL || kube_json_get_time(condition, "lastHeartbeatTime") < since_s) {
        return "its kubelet has not reported since it was started";
    }
    return access_node_is_ready(answer.body) ? NULL : json_str(condition, "message");
}

const char *access_annotation(yyjson_mut_val *node, const char *name)
{
    return text_of(kube_json_get_str(json_find(node, "metadata.annotations"), name));
}
