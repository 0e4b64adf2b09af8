#include "cluster/installed/services/health.h"

#include <stdlib.h>
#include <time.h>

#include "cluster/installed/machine/runtime.h"
#include "cluster/installed/services/manager.h"
#include "cluster/plan/paths.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "kube/object/json/lists.h"

#define KUBELET_RESTART HOST_GENERATED "/stamps/kubelet-restart"

enum { CHECK_MS = 3000, WAIT_MS = 60000, CRASH_CHECK_MS = 1000, CRASHES_MAX = 3 };

/* The others answer over plain HTTP. */
static const char *const kubeconfigs[COMPONENT_COUNT] = {
    [COMPONENT_STORE] = HOST_STORE_CONF,      [COMPONENT_APISERVER] = HOST_MASTER_CONF,
    [COMPONENT_AGENT] = HOST_NODE_CONF,       [COMPONENT_CONTROLLERS] = HOST_MASTER_CONF,
    [COMPONENT_SCHEDULER] = HOST_MASTER_CONF,
};

const char *health_reason(struct api_response r)
{
    const char *message = *r.message != '\0' ? r.message : json_text(r.body);
    const char *failure = strstr(message, "[-]");
    const char *line = failure != NULL ? failure + strlen("[-]") : message;

    return textf("%.*s", (int)strcspn(line, "\n"), line);
}

struct api_request health_request(enum component_id id)
{
    const char *scheme = kubeconfigs[id] != NULL ? "https" : "http";

    return (struct api_request){.kubeconfig = kubeconfigs[id],
                                .server = textf("%s://127.0.0.1:%u", scheme, components[id].port),
                                .path = components[id].health_path};
}

const char *health_judge(enum component_id id, struct api_response r, unsigned timeout_ms)
{
    if (id == COMPONENT_CONTAINERD) {
        return runtime_answers(HOST_SOCKET, timeout_ms) ? NULL
                                                        : "it does not answer on " HOST_SOCKET;
    }
    if (components[id].health_path == NULL) {
        return manager_pid(id) != 0 ? NULL : "it is not running";
    }
    return r.ok ? NULL : health_reason(r);
}

const char *health_problem(enum component_id id)
{
    struct api_request request = health_request(id);

    api_get_all(NULL, &request, 1, CHECK_MS);
    return health_judge(id, request.response, CHECK_MS);
}

bool health_wait(enum component_id id)
{
    struct deadline deadline = deadline_for(WAIT_MS, textf("the %s", components[id].description));
    uint64_t next_check_ms = deadline_now_ms() + CRASH_CHECK_MS;
    long first_restarts = -1;
    const char *problem;

    while ((problem = health_problem(id)) != NULL && deadline_pause(&deadline)) {
        if (deadline_now_ms() >= next_check_ms) {
            long restarts = manager_restarts(id);

            first_restarts = first_restarts < 0 ? restarts : first_restarts;
            if (restarts - first_restarts >= CRASHES_MAX) {
                problem = "it keeps exiting";
                break;
            }
            next_check_ms = deadline_now_ms() + CRASH_CHECK_MS;
        }
    }
    if (problem == NULL) {
        return true;
    }
    return fail("the %s is not healthy: %s. The end of %s:\n%s", components[id].description,
                problem, system_log_command(id), system_log(id, 4));
}

bool health_expect_report(void)
{
    return files_write(KUBELET_RESTART, view_str(textf("%lld\n", (long long)time(NULL))), 0600);
}

/* 0 if that is unknown, or if the clock has been set back since. */
static int64_t last_restart_s(void)
{
    int64_t at_s = strtoll(text_of(files_read(KUBELET_RESTART)), NULL, 10);

    return at_s <= time(NULL) ? at_s : 0;
}

bool health_wait_node(const struct host *h, struct api *api)
{
    struct deadline deadline = deadline_for(WAIT_MS, "the node to become Ready");
    const char *path = textf("/api/v1/nodes/%s", h->name);
    const char *problem;

    while ((problem = access_node_problem(api_get(api, path), last_restart_s())) != NULL &&
           deadline_pause(&deadline)) {
    }
    if (problem != NULL) {
        return fail("the node %s is not Ready: %s", h->name, problem);
    }
    return files_remove(KUBELET_RESTART); /* a restore may bring back an earlier report */
}
