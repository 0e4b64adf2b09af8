/* From a pod, and what is known beside it, to what the runtime is asked for. */
#ifndef KUBELET_CRI_CONFIG_H
#define KUBELET_CRI_CONFIG_H

#include "kube/node/kubelet/downward.h"
#include "kube/node/kubelet/resources.h"
#include "kube/node/kubelet/driver/kubelet.h"

/* The pod as the downward API tells of it; `addresses` are the caller's, and live as long. */
struct kubelet_pod config_downward_pod(const struct pod *p, struct kvs_view addresses[3]);

/* How resources become cgroup values here. */
struct kubelet_machine config_machine(const struct kubelet *k);

/* The path of the pod's cgroup; in `arena`. Errors as kubelet_cgroup_path. */
KVS_MUST_USE int
config_cgroup_path(const struct pod *p, struct arena *arena, const char **ret_path);

/* The runtime handler for a new sandbox, "" for the default, after references_fetch; it borrows
 * from the pod. Notes in the worker what that handler supports. KVS_E_*, in words in `error`. */
KVS_MUST_USE int
config_runtime_handler(struct pod *p, const char **ret_handler, struct kvs_error *error);

/* Both make the folder for logs. Results borrow from the pod and `arena`. KVS_E_*, in words in
 * `error`. */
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
