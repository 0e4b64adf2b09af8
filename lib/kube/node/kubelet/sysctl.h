/* Which kernel settings a pod may have: those that its own namespaces keep apart from the node.
 * Any thread. */
#ifndef KUBE_KUBELET_SYSCTL_H
#define KUBE_KUBELET_SYSCTL_H

#include "base/buf.h"
#include "kube/object/json/json.h"

/* `unsafe`: what is allowed beside the safe ones, "kernel.msg*,net.core.somaxconn". KVS_E_INVALID:
 * one of them would be the whole node's; in Kubernetes' words in `why`. */
KVS_MUST_USE int kubelet_sysctls_check(const char *unsafe, struct buf *why);

/* May the pod have all that it asks for? If not, `why` has Kubernetes' message. */
bool kubelet_sysctls_allow(const char *unsafe, yyjson_mut_val *pod, struct buf *why);

/* Names may have slashes in place of dots, as the files have them; those in between swap. Returns
 * `name`, or a text in `to` without a terminating NUL. */
struct kvs_view kubelet_sysctl_with_dots(struct kvs_view name, char to[256]);

#endif
