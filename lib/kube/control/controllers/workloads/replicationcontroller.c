/* Replication controllers: what replica sets were called first, with a plain map as selector. */
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/pods.h"
#include "kube/control/controllers/workloads/replicas.h"

static void replicationcontroller_map_pod(struct control_map *m,
                                          const struct kube_item *old,
                                          const struct kube_item *now)
{
    if (old == NULL || now == NULL || !pod_counts_as_before(old, now)) {
        claim_map(m, &owner_replicationcontroller, old, now);
    }
}

static void replicationcontroller_sync(struct control_sync *s, struct kvs_view key)
{
    replicas_sync(s, key, &owner_replicationcontroller);
}

static const struct control_watch replicationcontroller_watches[] = {
    {"replicationcontrollers", control_map_self},
    {"pods", replicationcontroller_map_pod},
    {NULL, NULL},
};

const struct controller controller_replicationcontroller = {
    .name = "replication-controller",
    .watches = replicationcontroller_watches,
    .sync = replicationcontroller_sync,
    .may_overlap = true,
    .state_size = sizeof(struct pod_memory),
    .state_fini = pod_memory_fini,
};
