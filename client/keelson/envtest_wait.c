/* What must be true before a suite begins, beyond the programs' own READY=1. */
#include "cluster/script/api.h"
#include "cluster/script/deadline.h"
#include "envtest_server.h"
#include "flags/flags.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/selection.h"

enum { WAIT_MS = 60000 };

/* The API server gives each new node the taint not-ready. The controller that removes it may not be
 * among the chosen ones, because it would also mark the suite's own Node objects as unreachable. */
static bool node_takes_pods(struct api *api, yyjson_mut_val *node)
{
    yyjson_mut_val *taints = json_find(node, "spec.taints");
    yyjson_mut_val *others = jsonf("[]");

    JSON_EACH(taint, taints) {
        if (!kube_json_is(taint, "key", "node.kubernetes.io/not-ready")) {
            (void)yyjson_mut_arr_append(others, json_copy(taint));
        }
    }
    return yyjson_mut_arr_size(others) == yyjson_mut_arr_size(taints) ||
           api_call(api, "PATCH", textf("/api/v1/nodes/%s", json_str(node, "metadata.name")),
                    API_MERGE_PATCH,
                    textf("{\"metadata\":{\"resourceVersion\":\"%s\"},\"spec\":{\"taints\":%s}}",
                          json_str(node, "metadata.resourceVersion"), json_text(others)))
               .ok;
}

static bool nodes_take_pods(struct api *api, unsigned wanted)
{
    unsigned n = 0;

    JSON_EACH(node, json_find(api_get(api, "/api/v1/nodes").body, "items")) {
        const char *runtime = json_str(node, "status.nodeInfo.containerRuntimeVersion");

        n += view_starts_with(view_str(runtime), "fakeRuntime:") && node_takes_pods(api, node);
    }
    return n >= wanted;
}

static bool makes_accounts(const char *controllers)
{
    struct selection *selection = scratch_alloc(sizeof *selection);

    if (selection_make(selection, controllers, controllers_config_default(), NULL) != 0) {
        return false;
    }
    for (const struct controller **c = selection->controllers; *c != NULL; c++) {
        if (text_is((*c)->name, controller_service_account.name)) {
            return true;
        }
    }
    return false;
}

/* NULL if nothing. */
static const char *what_is_missing(struct api *api, unsigned nodes, bool needs_account)
{
    if (nodes > 0 && !nodes_take_pods(api, nodes)) {
        return "the simulated nodes";
    }
    if (needs_account && !api_get(api, "/api/v1/namespaces/default/serviceaccounts/default").ok) {
        return "the service account default/default";
    }
    return NULL;
}

int envtest_wait_main(int argc, char **argv)
{
    const char *kubeconfig = "";
    unsigned nodes = 0;
    const char *controllers = "";
    bool needs_account;
    const struct flag table[] = {{NULL, "kubeconfig", FLAG_STRING, &kubeconfig, "", ""},
                                 {NULL, "hollow", FLAG_UINT, &nodes, "", ""},
                                 {NULL, "controllers", FLAG_STRING, &controllers, "", ""}};
    const struct flags flags = {.table = table, .n = ARRAY_LEN(table)};
    struct deadline d = deadline_in(WAIT_MS);
    struct kvs_error error = {0};
    struct api *api;

    if (flags_parse_command_line(&flags, argc, argv, &error) != 0) {
        (void)fail("run-envtest-wait: %s", error.msg);
        return 2;
    }
    needs_account = makes_accounts(controllers);
    api = api_open(kubeconfig, NULL);
    if (api == NULL) {
        return 1;
    }
    do {
        d.what = what_is_missing(api, nodes, needs_account);
    } while (d.what != NULL && deadline_pause(&d));
    api_close(api);
    return d.what == NULL || fail("envtest: timed out waiting for %s", d.what) ? 0 : 1;
}
