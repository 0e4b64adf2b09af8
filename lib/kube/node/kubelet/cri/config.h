/* From a pod's object to what a runtime is asked for. Pure; results borrow from the object, from
 * what is handed in, and from `arena`. */
#ifndef KUBE_CRI_CONFIG_H
#define KUBE_CRI_CONFIG_H

#include "base/arena.h"
#include "kube/object/json/json.h"
#include "kube/node/kubelet/cri/security.h"

/* By which a kubelet that was started again finds its pods. */
#define CRI_POD_NAME       "io.kubernetes.pod.name"
#define CRI_POD_NAMESPACE  "io.kubernetes.pod.namespace"
#define CRI_POD_UID        "io.kubernetes.pod.uid"
#define CRI_CONTAINER_NAME "io.kubernetes.container.name"
#define CRI_RESTART_COUNT  "io.kubernetes.container.restartCount"
#define CRI_CONTAINER_HASH "io.kubernetes.container.hash"
#define CRI_MESSAGE_PATH   "io.kubernetes.container.terminationMessagePath"
#define CRI_MESSAGE_POLICY "io.kubernetes.container.terminationMessagePolicy"

struct cri_pod {
    yyjson_mut_val *pod;
    const char *log_root;      /* "/var/log/pods" */
    const char *cgroup_parent; /* "": the runtime's */
    const char *hostname;      /* "": the node's */
    Cri__DNSConfig *dns;
    unsigned attempt;
    const char *target_id; /* a container whose processes the new one sees; NULL: none */
    struct cri_confinement node;
};

/* KVS_E_INVALID: the node cannot confine the pod as it asks, and `error` says why; KVS_E_NOMEM. */
KVS_MUST_USE int cri_sandbox_config(const struct cri_pod *pod,
                                    struct arena *arena,
                                    Cri__PodSandboxConfig **ret,
                                    struct kvs_error *error);

/* One container. Environment, command, mounts and resources are the caller's to fill in. `image`
 * is NULL if the runtime does not have it. Errors as above; KVS_E_INVALID also if `runAsNonRoot`
 * does not allow the user. */
KVS_MUST_USE int cri_container_config(const struct cri_pod *pod,
                                      yyjson_mut_val *container,
                                      unsigned attempt,
                                      const Cri__Image *image,
                                      struct arena *arena,
                                      Cri__ContainerConfig **ret,
                                      struct kvs_error *error);

/* Was the container with these annotations made of another definition than this one? */
bool cri_is_outdated(const struct cri_pairs *annotations, yyjson_mut_val *container);

/* "/var/log/pods/NAMESPACE_NAME_UID"; NULL without memory. */
const char *cri_log_folder(const struct cri_pod *pod, struct arena *arena);

#endif
