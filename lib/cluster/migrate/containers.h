/* The containers of this machine, as its runtime knows them. Scratch memory. */
#ifndef CLUSTER_MIGRATE_CONTAINERS_H
#define CLUSTER_MIGRATE_CONTAINERS_H

#include "cluster/script/scratch.h"

struct node_container {
    struct node_container *next;
    const char *id;
    const char *name;
    const char *pod;     /* "NAMESPACE/NAME" */
    const char *pod_uid; /* names its folder at the kubelet */
    bool is_running;
    int64_t created_ns;
    long pid; /* of one of its processes; 0: unknown */
};

bool containers_list(const char *socket_path, struct node_container **ret_first);
/* Sets `pid`, by the cgroups of this machine's processes. */
void containers_find_processes(struct node_container *first);
/* {PATH IN THE CONTAINER: PATH ON THE MACHINE}; empty if it is gone. */
yyjson_mut_val *containers_mounts(const char *socket_path, const struct node_container *c);

#endif
