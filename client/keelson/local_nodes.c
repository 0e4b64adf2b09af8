#include "local_nodes.h"

#include "cluster/installed/identity/access.h"
#include "cluster/script/activity.h"
#include "cluster/script/deadline.h"

enum { WAIT_MS = 120000 };

static const char *
node_problem(const struct cluster *c, struct api *api, unsigned number, int64_t since_s)
{
    char name[CLUSTER_NAME_MAX];
    bool has_started = false;

    cluster_machine(c, number, name);
    (void)cluster_machine_pid(c, number, &has_started);
    return has_started ? access_node_problem(api_get(api, textf("/api/v1/nodes/%s", name)), since_s)
                       : "its programs have not started";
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
