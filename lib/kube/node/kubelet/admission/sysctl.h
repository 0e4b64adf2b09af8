/* The sysctls that a pod may set: only those that its namespaces isolate from the node. Any
 * thread. */
#ifndef KUBE_KUBELET_SYSCTL_H
#define KUBE_KUBELET_SYSCTL_H

#include "base/buf.h"
#include "kube/object/json/json.h"

#define KUBELET_SYSCTLS_SAFE_FROM_37 "net.ipv4.tcp_notsent_lowat,net.ipv4.tcp_slow_start_after_idle"

/* Validates `unsafe`, the sysctls allowed besides the safe ones: "kernel.msg*,net.core.somaxconn".
 * KVS_E_INVALID: one is not namespaced; `why` has Kubernetes' message. */
KVS_MUST_USE int kubelet_sysctls_check(const char *unsafe, struct buf *why);

/* True if all of the pod's sysctls are allowed. Otherwise `why` has Kubernetes' message. */
bool kubelet_sysctls_allow(const char *unsafe, yyjson_mut_val *pod, struct buf *why);

/* If a name uses slashes as separators, as in /proc/sys, swaps its slashes and dots. Returns
 * `name`, or a string in `to` without a terminating NUL. */
struct kvs_view kubelet_sysctl_with_dots(struct kvs_view name, char to[256]);

#endif
