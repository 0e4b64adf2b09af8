/* The stages of a pod in the driver. Its worker is stepped from POD_ACTIVE to POD_DELETING. */
#ifndef KUBELET_STAGE_H
#define KUBELET_STAGE_H

/* In the order of a pod's life, so stages can be compared. */
enum pod_stage {
    POD_NEW,         /* its state in the runtime has not been read */
    POD_KNOWN,       /* admission is undecided */
    POD_ASKING_NODE, /* the Node is being fetched to recheck its labels */
    POD_NODE_ASKED,  /* admission is undecided, and the Node is not fetched again */
    POD_ADMITTED,    /* it lacks exclusive CPUs or devices */
    POD_ASSIGNING,   /* device plugins are being asked */
    POD_ACTIVE,      /* it has all that it needs, or is ending and needs nothing */
    POD_RELEASED,    /* it has stopped; its cgroup and its volumes, other than CSI's, are removed */
    POD_DELETING,    /* the deletion of its object has been sent */
    POD_REMOVING,    /* its object is gone and its sandbox is being removed; then it is freed */
    POD_STAGES,
};

/* Asserts that the transition is allowed. */
void pod_stage_move(enum pod_stage *stage, enum pod_stage to);

#endif
