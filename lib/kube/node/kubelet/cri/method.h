/* The methods of a container runtime. proto/plugins/cri.proto defines their requests and
 * responses. */
#ifndef KUBE_CRI_METHOD_H
#define KUBE_CRI_METHOD_H

#include "kube/node/kubelet/cri/message.h"

enum cri_method {
    CRI_VERSION,
    CRI_STATUS,
    CRI_RUN_SANDBOX,
    CRI_STOP_SANDBOX,
    CRI_REMOVE_SANDBOX,
    CRI_SANDBOX_STATUS,
    CRI_LIST_SANDBOXES,
    CRI_CREATE,
    CRI_START,
    CRI_STOP,
    CRI_REMOVE,
    CRI_CONTAINER_STATUS,
    CRI_LIST_CONTAINERS,
    CRI_LIST_STATS,
    CRI_UPDATE,
    CRI_REOPEN_LOG,
    CRI_EXEC_SYNC,
    CRI_EXEC,
    CRI_ATTACH,
    CRI_PORT_FORWARD,
    CRI_IMAGE_STATUS,
    CRI_LIST_IMAGES,
    CRI_PULL,
    CRI_REMOVE_IMAGE,
    CRI_IMAGE_FS,
    CRI_RUNTIME_CONFIG,
    CRI_METHOD_COUNT,
};

extern const struct pbc_method cri_methods[CRI_METHOD_COUNT];

#endif
