#include "cluster.h"

#include "api.h"
#include "neighbours/neighbours.h"
#include "node/machine.h"
#include "objects.h"
#include "proxy.h"
#include "story.h"
#include "user.h"

/* store        the managers and the scheduler watch the store, not the API server
 * https        the opposite; each resource then has its own watch, which can lag alone
 * election     they hold leases
 * cloud        there is a cloud controller manager
 * pool         load balancers get addresses from a range; without this and cloud, the nodes' own
 * profiles     the scheduler has several profiles and an extender
 * bookkeeping  events and managed fields are stored, and the caches pack pods */
static const char *const layouts[CLUSTER_LAYOUTS] = {
    "pool",           "store",         "election",    "store election pool",  "cloud",
    "store profiles", "profiles pool", "store cloud", "election bookkeeping", "store pool",
};

static void kubelet_main(struct sim_process *p, void *program)
{
    (void)program;
    sim_machine_start_kubelet(p->machine, p,
                              same(p->name, "n0") ? "topology.kubernetes.io/zone=east"
                                                  : "topology.kubernetes.io/zone=west");
}

static struct program programs[PROGRAM_COUNT] = {
    [PROGRAM_API] = {.name = "api", .main = api_main},
    [PROGRAM_MANAGER] = {.name = "manager", .main = manager_main},
    [PROGRAM_SCHEDULER] = {.name = "scheduler", .main = scheduler_main},
    [PROGRAM_CLOUD] = {.name = "cloud", .main = cloud_manager_main},
    [PROGRAM_PROXY] = {.name = "proxy", .main = proxy_main},
    [PROGRAM_SECOND_MANAGER] = {.name = "manager-2", .main = manager_main},
    [PROGRAM_SECOND_SCHEDULER] = {.name = "scheduler-2", .main = scheduler_main},
    [PROGRAM_KUBELET] = {.name = "n0", .main = kubelet_main},
    {.name = "n1", .main = kubelet_main},
    {.name = "n2", .main = kubelet_main},
};

static const char *features;

bool cluster_has(const char *feature)
{
    return same(feature, "https") ? strstr(features, "store") == NULL
                                  : strstr(features, feature) != NULL;
}

struct program *cluster_program(enum program_id id)
{
    return &programs[id];
}

struct program *cluster_node(const char *name)
{
    for (size_t i = PROGRAM_KUBELET; i < PROGRAM_COUNT; i++) {
        if (same(programs[i].name, name)) {
            return &programs[i];
        }
    }
    return NULL;
}

bool program_is_running(const struct program *p)
{
    return p->process != NULL && !p->process->is_dead;
}

void cluster_start_program(void *program)
{
    struct program *p = program;

    if (!program_is_running(p) && !p->is_gone) {
        p->is_off = false;
        p->process = sim_spawn(p->name, p->machine, p->main, p);
    }
}

void program_crash(struct program *p)
{
    if (program_is_running(p)) {
        sim_kill(p->process);
        if (p == &programs[PROGRAM_API]) {
            network_reset(NULL);
        }
    }
}

void cluster_boot(unsigned layout)
{
    features = layouts[layout];
    programs[PROGRAM_CLOUD].is_gone = !cluster_has("cloud");
    cluster_start_program(&programs[PROGRAM_API]);
    sim_run_for(1000);
    user_start();
    csi_sidecars_start();
    for (size_t i = 0; i <= PROGRAM_PROXY; i++) {
        cluster_start_program(&programs[i]);
    }
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        struct program *node = &programs[PROGRAM_KUBELET + i];

        node->machine = sim_machine_new(node->name, i);
        cluster_start_program(node);
    }
    story_play(story_named("boot"), STORY_FIRST);
}
