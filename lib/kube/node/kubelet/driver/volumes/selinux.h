/* SELinux labels of volumes. A volume is mounted with `-o context=`, or relabelled by the runtime,
 * or left alone. On a node without SELinux these functions do nothing. */
#ifndef KUBELET_SELINUX_H
#define KUBELET_SELINUX_H

#include "kube/node/kubelet/driver/kubelet.h"

/* kubelet_selinux_label for the pod's `volume`, with the node's policy. */
KVS_MUST_USE int selinux_mount_label(const struct pod *p,
                                     yyjson_mut_val *volume,
                                     yyjson_mut_val *volume_spec,
                                     struct arena *arena,
                                     struct kvs_view *ret_label,
                                     struct kvs_error *error);

/* True if the runtime must relabel the source of this volumeMount. NULL stands for a file that the
 * kubelet has made for the container. */
bool selinux_relabels(struct pod *p, yyjson_mut_val *mount);

/* Lets unprivileged plugins create their sockets in this directory. Logs a failure. */
void selinux_share(const struct kubelet *k, const char *folder);

#endif
