/* A daemon set in one sync. Parts: daemonset.c decides and counts, daemonset_node.c knows which
 * nodes are meant, daemonset_pods.c which pods have to come and go. */
#ifndef KUBE_CONTROLLERS_DAEMONSET_INT_H
#define KUBE_CONTROLLERS_DAEMONSET_INT_H

#include "kube/control/runner/control.h"
#include "kube/control/controllers/workloads/history.h"
#include "kube/control/controllers/pods.h"

/* More pods are neither made nor deleted in one go. */
enum { DAEMON_BURST = 250 };

/* What the controller remembers. */
struct daemon_memory {
    struct pod_memory pods; /* first: pods.h */
    struct daemon_verdict *verdicts;
    size_t n_verdicts; /* a power of two, or 0 */
    struct daemon_failure *failures;
};

void daemon_memory_fini(void *state);

struct daemon_node {
    struct kube_item *node;
    struct pod *pods; /* that are for this node: the oldest first */
    size_t n_pods;
    bool should_run;  /* is to have a pod */
    bool should_stay; /* may keep one that it has */
    bool loses_pod;   /* by daemonset_manage */
};

struct daemonset {
    struct control_sync *s;
    struct daemon_memory *memory;
    yyjson_mut_val *object;
    yyjson_mut_val *spec;
    struct history history;
    struct pod *pods;
    size_t n_pods;
    struct daemon_node *nodes;
    size_t n_nodes;
    int64_t n_wanted; /* nodes that should run a pod */
    int64_t min_ready_s;
    int64_t surge; /* of a rolling update: pods above one on a node */
    int64_t unavailable;
};

/* Fills nodes from all nodes and `pods`. False after a failure. */
bool daemonset_read_nodes(struct daemonset *d);

/* The tolerations that pods of daemon sets have besides their own, added to a specification. */
void daemonset_tolerate(struct control_sync *s, yyjson_mut_val *spec);

/* Orders that each node has the pod that it should have. */
void daemonset_manage(struct daemonset *d);

/* Orders the next step of a rolling update, on the nodes that daemonset_manage left alone. */
void daemonset_roll(struct daemonset *d);

/* Made by the present template. */
bool daemonset_is_updated(const struct daemonset *d, const struct pod *pod);

#endif
