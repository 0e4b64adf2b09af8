/* The SELinux label with which a pod's volume is mounted. Pure; any thread. */
#ifndef KUBE_KUBELET_SELINUX_LABEL_H
#define KUBE_KUBELET_SELINUX_LABEL_H

#include "base/arena.h"
#include "kube/object/json/json.h"
#include "kube/object/schema/gates.h"

/* The value of `key` in a file of lines `key = "value"`; empty if it is missing. */
struct kvs_view kubelet_selinux_setting(struct kvs_view text, const char *key);

/* `spec` is the pod's, `volume` the name of its volume, and `volume_spec` the spec of the claimed
 * PersistentVolume. `base` is the policy's label for the files of containers. The result is empty
 * if the volume is to be mounted without a label. KVS_E_INVALID if the containers' labels differ or
 * are malformed, with a message in `error`. */
KVS_MUST_USE int kubelet_selinux_label(const struct kube_gates *gates,
                                       yyjson_mut_val *spec,
                                       struct kvs_view volume,
                                       yyjson_mut_val *volume_spec,
                                       struct kvs_view base,
                                       struct arena *arena,
                                       struct kvs_view *ret_label,
                                       struct kvs_error *error);

#endif
