/* A node of a local cluster has its own /etc and /opt. The machine's are mounted below them, and
 * each name that is not the node's own is a link to there (server/local-node/node_mirror.c). */
#ifndef KUBE_KUBELET_MACHINE_FILES_H
#define KUBE_KUBELET_MACHINE_FILES_H

#define MACHINE_FILES           ".keelson-machine"
#define MACHINE_FILES_OF(place) place "/" MACHINE_FILES place

#endif
