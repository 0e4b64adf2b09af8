/* Converts a pod to CRI sandbox and container configurations. Pure; results borrow from the object,
 * the arguments and `arena`. */
#ifndef KUBE_CRI_CONFIG_H
#define KUBE_CRI_CONFIG_H

#include "base/arena.h"
#include "kube/object/json/json.h"
#include "kube/node/kubelet/cri/security.h"

/* A restarted kubelet finds its pods by these labels and annotations. */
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
    const char *target_id; /* the container whose PID namespace to join; NULL: none */
    struct cri_confinement node;
};

/* KVS_E_INVALID: the node cannot confine the pod as it asks, and `error` says why. */
KVS_MUST_USE int cri_sandbox_config(const struct cri_pod *pod,
                                    struct arena *arena,
                                    Cri__PodSandboxConfig **ret,
                                    struct kvs_error *error);

/* The caller fills in environment, command, mounts and resources. `image` is NULL if the runtime
 * does not have it. Errors as above; KVS_E_INVALID also if `runAsNonRoot` does not allow the
 * user. */
KVS_MUST_USE int cri_container_config(const struct cri_pod *pod,
                                      yyjson_mut_val *container,
                                      unsigned attempt,
                                      const Cri__Image *image,
                                      struct arena *arena,
                                      Cri__ContainerConfig **ret,
                                      struct kvs_error *error);

/* True if the container with these annotations was created from a different definition. */
bool cri_is_outdated(const struct cri_pairs *annotations, yyjson_mut_val *container);

/* "/var/log/pods/NAMESPACE_NAME_UID". */
const char *cri_log_folder(const struct cri_pod *pod, struct arena *arena);

#endif
