/* Builds requests to the runtime from a pod and the node's state. */
#ifndef KUBELET_CRI_CONFIG_H
#define KUBELET_CRI_CONFIG_H

#include "kube/node/kubelet/pod/downward.h"
#include "kube/node/kubelet/resources/resources.h"
#include "kube/node/kubelet/driver/kubelet.h"

/* The pod as the downward API sees it. The result borrows from `addresses`. */
struct kubelet_pod config_downward_pod(const struct pod *p, struct kvs_view addresses[4]);

/* The node's parameters for converting resources to cgroup values. */
struct kubelet_machine config_machine(const struct kubelet *k);

/* The values of the pod's own cgroup. */
struct kubelet_resources config_pod_resources(const struct pod *p, struct arena *arena);

/* The path of the pod's cgroup; in `arena`. Errors as kubelet_cgroup_path. */
KVS_MUST_USE int
config_cgroup_path(const struct pod *p, struct arena *arena, const char **ret_path);

/* The runtime handler for a new sandbox; "" is the default. Call after references_fetch. The result
 * borrows from the pod. Records in the worker what the handler supports. KVS_E_*; sets `error`. */
KVS_MUST_USE int
config_runtime_handler(struct pod *p, const char **ret_handler, struct kvs_error *error);

/* The limits of a new or resized container. Errors as config_cgroup_path. */
KVS_MUST_USE int config_resources(const struct pod *p,
                                  int at,
                                  struct arena *arena,
                                  Cri__LinuxContainerResources *to);

/* Both create the log directory. Results borrow from the pod and `arena`. KVS_E_*; sets `error`. */
KVS_MUST_USE int config_sandbox(struct pod *p,
                                unsigned attempt,
                                struct arena *arena,
                                Cri__PodSandboxConfig **ret,
                                struct kvs_error *error);
KVS_MUST_USE int config_container(struct pod *p,
                                  int at,
                                  unsigned attempt,
                                  const Cri__Image *image,
                                  struct arena *arena,
                                  Cri__CreateContainerRequest *ret,
                                  struct kvs_error *error);

#endif
