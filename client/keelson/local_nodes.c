#include "local_nodes.h"

#include <string.h>

#include "cluster/installed/identity/access.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/activity.h"
#include "cluster/script/deadline.h"

enum { WAIT_MS = 120000 };

/* Otherwise the user creates them, after the start. */
static bool registers_nodes(const struct cluster *c)
{
    const char *value =
        user_flags_get(cluster_plan_settings(c).flags, COMPONENT_KUBELET, "register-node");

    return value == NULL || strspn(value, "0fF") == 0;
}

static const char *
node_problem(const struct cluster *c, struct api *api, unsigned number, int64_t since_s)
{
    char name[CLUSTER_NAME_MAX];
    struct api_response node;
    bool has_started = false;

    (void)cluster_machine_pid(c, number, &has_started);
    if (!has_started) {
        return "its programs have not started";
    }
    cluster_machine(c, number, name);
    node = api_get(api, textf("/api/v1/nodes/%s", name));
    return node.code == 404 && !registers_nodes(c) ? NULL : access_node_problem(node, since_s);
}

bool local_node_await(const struct cluster *c, unsigned number, int64_t since_s)
{
    struct deadline deadline = deadline_in(WAIT_MS);
    struct api *api = api_open(c->admin_config, NULL);
    char name[CLUSTER_NAME_MAX];
    const char *problem;

    if (api == NULL) {
        return false;
    }
    cluster_machine(c, number, name);
    while ((problem = node_problem(c, api, number, since_s)) != NULL && cluster_pid(c) != 0 &&
           deadline_pause(&deadline)) {
        activity_set(textf("Wait for the node %s: %s", name, problem));
    }
    api_close(api);
    if (problem == NULL) {
        return true;
    }
    if (cluster_pid(c) == 0) {
        return fail("the cluster was stopped before the node %s was Ready", name);
    }
    return fail("the node %s is not Ready after %d s: %s; see keelson logs %s and keelson logs "
                "node-%u",
                name, WAIT_MS / 1000, problem, name, number);
}

bool local_nodes_await(const struct cluster *c, int64_t since_s)
{
    for (unsigned number = 0; cluster_next_machine(c, &number);) {
        if (!local_node_await(c, number, since_s)) {
            return false;
        }
    }
    return true;
}
