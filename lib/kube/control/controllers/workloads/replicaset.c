/* Replica sets: as many pods of one template as are wanted. Deployments work through them. */
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/pods.h"
#include "kube/control/controllers/workloads/replicas.h"

static void
replicaset_map_pod(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    if (old == NULL || now == NULL || !pod_counts_as_before(old, now)) {
        claim_map(m, &owner_replicaset, old, now);
    }
}

static void replicaset_sync(struct control_sync *s, struct kvs_view key)
{
    replicas_sync(s, key, &owner_replicaset);
}

static const struct control_watch replicaset_watches[] = {
    {"replicasets", control_map_self},
    {"pods", replicaset_map_pod},
    {NULL, NULL},
};

const struct controller controller_replicaset = {
    .name = "replicaset-controller",
    .watches = replicaset_watches,
    .sync = replicaset_sync,
    .may_overlap = true,
    .state_size = sizeof(struct pod_memory),
    .state_fini = pod_memory_fini,
};
