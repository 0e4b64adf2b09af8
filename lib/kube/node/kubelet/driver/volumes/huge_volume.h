/* An emptyDir with the medium HugePages or HugePages-SIZE, which is a hugetlbfs. */
#ifndef KUBELET_HUGE_VOLUME_H
#define KUBELET_HUGE_VOLUME_H

#include "kube/node/kubelet/driver/kubelet.h"

bool huge_volume_is(yyjson_mut_val *volume);

/* Mounts the volume at `path`. `group` is the pod's fsGroup, or -1. KVS_E_INVALID if the pod's
 * requests do not determine the page size; KVS_E_IO. Sets `error`. */
KVS_MUST_USE int huge_volume_mount(const struct pod *p,
                                   yyjson_mut_val *volume,
                                   const char *path,
                                   int64_t group,
                                   struct kvs_error *error);

#endif
