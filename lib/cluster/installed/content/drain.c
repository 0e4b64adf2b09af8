#include "cluster/installed/content/drain.h"

#include "cluster/script/deadline.h"

enum { DRAIN_MS = 45000 };

static bool pod_moves(yyjson_mut_val *pod)
{
    JSON_EACH(owner, json_find(pod, "metadata.ownerReferences")) {
        if (kube_json_is(owner, "kind", "DaemonSet") || kube_json_is(owner, "kind", "Node")) {
            return false;
        }
    }
    return true;
}

static struct api_response list_pods(struct api *api, const char *node)
{
    return api_get(api, textf("/api/v1/pods?fieldSelector=spec.nodeName%%3D%s", node));
}

static bool delete_pod(struct api *api, yyjson_mut_val *pod, bool at_once)
{
    const char *path = textf("/api/v1/namespaces/%s/pods/%s", json_str(pod, "metadata.namespace"),
                             json_str(pod, "metadata.name"));
    struct api_response r = api_call(api, "DELETE", path, NULL,
                                     textf("{%s\"preconditions\":{\"uid\":%s}}",
                                           at_once ? "\"gracePeriodSeconds\":0," : "",
                                           text_quoted(json_str(pod, "metadata.uid"))));

    /* 409: a StatefulSet has already replaced it. */
    return r.ok || r.code == 404 || r.code == 409 || fail("cannot delete %s: %s", path, r.message);
}

void drain_node(struct api *api, const char *name)
{
    struct deadline deadline = deadline_in(DRAIN_MS);
    bool ok = api_call(api, "PATCH", textf("/api/v1/nodes/%s", name), API_MERGE_PATCH,
                       "{\"spec\":{\"unschedulable\":true}}")
                  .ok;

    while (ok) {
        struct api_response r = list_pods(api, name);
        bool has_any = false;

        JSON_EACH(pod, kube_json_get(r.body, "items")) {
            if (pod_moves(pod)) {
                has_any = true;
                ok = ok && (json_find(pod, "metadata.deletionTimestamp") != NULL ||
                            delete_pod(api, pod, false));
            }
        }
        ok = ok && has_any && deadline_pause(&deadline);
    }
}

bool drain_delete_pods(struct api *api, const char *name)
{
    struct api_response r = list_pods(api, name);
    bool ok = r.ok || fail("cannot list the pods of %s: %s", name, r.message);

    JSON_EACH(pod, kube_json_get(r.body, "items")) {
        ok = delete_pod(api, pod, true) && ok;
    }
    return ok;
}
