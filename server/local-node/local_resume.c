#include "local_resume.h"

#include <time.h>

#include "cluster/local/cluster.h"
#include "cluster/script/api.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "kube/object/json/lists.h"

/* A webhook may wait for a pod that only starts after this command. What cannot be corrected in
 * time is therefore logged, and left to the kubelets and controllers. */
enum { REQUEST_MS = 4000, PODS_MS = 4000, CA_MS = 30000 };

struct resume {
    struct api *api;
    uint64_t until_ms;
};

static void
patch(const struct resume *r, const char *kind, yyjson_mut_val *object, const char *body)
{
    const char *path =
        textf("/api/v1/namespaces/%s/%s/%s%s", json_str(object, "metadata.namespace"), kind,
              json_str(object, "metadata.name"), text_is(kind, "pods") ? "/status" : "");
    struct api_response response = {.message = "the time is up"};

    if (deadline_now_ms() < r->until_ms) {
        response = api_call(r->api, "PATCH", path, "application/strategic-merge-patch+json", body);
    }
    if (!response.ok) {
        (void)fail("warning: cannot update %s: %s", path, response.message);
    }
}

static bool is_ready(yyjson_mut_val *pod)
{
    return kube_json_is(
        kube_json_list_find(json_find(pod, "status.conditions"), "type", view_str("Ready")),
        "status", "True");
}

/* Their containers have ended with the node. Until its kubelet says so, `kubectl wait` would pass.
 */
static void mark_pods(const struct resume *r, const char *node)
{
    const char *state = textf(
        "\"status\":\"False\",\"reason\":\"ContainersNotReady\",\"lastTransitionTime\":\"%s\"",
        text_time(time(NULL)));

    JSON_EACH(pod,
              api_get_items(r->api, textf("/api/v1/pods?fieldSelector=spec.nodeName=%s", node))) {
        bool is_mirror = kube_json_get(json_find(pod, "metadata.annotations"),
                                       "kubernetes.io/config.mirror") != NULL;

        if (is_ready(pod) && !is_mirror) {
            patch(r, "pods", pod,
                  textf("{\"status\":{\"conditions\":[{\"type\":\"Ready\",%s},"
                        "{\"type\":\"ContainersReady\",%s}]}}",
                        state, state));
        }
    }
}

static void
replace_ca(const struct resume *r, const char *kind, const char *selector, const char *ca)
{
    JSON_EACH(object, api_get_items(r->api, textf("/api/v1/%s?fieldSelector=%s", kind, selector))) {
        yyjson_mut_val *data = json_find(object, "data");

        if (kube_json_get(data, "ca.crt") != NULL && !kube_json_is(data, "ca.crt", ca)) {
            patch(r, kind, object, textf("{\"data\":{\"ca.crt\":%s}}", text_quoted(ca)));
        }
    }
}

int local_resume_main(int argc, char **argv)
{
    static struct cluster c;
    struct resume r = {.until_ms = deadline_now_ms() + PODS_MS};
    char name[CLUSTER_NAME_MAX];

    if (argc != 1 || !cluster_find(&c, &(struct cluster_options){.dir = argv[0]})) {
        (void)fail("run-resume is an internal command; use keelson start");
        return 2;
    }
    r.api = api_open(c.admin_config, NULL);
    if (r.api == NULL) {
        return 1;
    }
    api_set_timeout(r.api, REQUEST_MS);
    for (unsigned i = 0; cluster_next_machine(&c, &i);) {
        cluster_machine(&c, i, name);
        mark_pods(&r, name);
    }
    /* A copy has a CA of its own, and most programs in pods read it only when they start. */
    if (c.saved.is_unfinished_copy) {
        struct kvs_view ca = files_read(textf("%s/ca.crt", c.pki_dir));

        r.until_ms = deadline_now_ms() + CA_MS;
        replace_ca(&r, "configmaps", "metadata.name=kube-root-ca.crt", text_of(ca));
        replace_ca(&r, "secrets", "type=kubernetes.io/service-account-token", text_base64(ca));
    }
    api_close(r.api);
    return 0;
}
