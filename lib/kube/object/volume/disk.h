/* iSCSI and Fibre Channel volumes, which the kubelet and the controller must name alike. */
#ifndef KUBE_VOLUME_DISK_H
#define KUBE_VOLUME_DISK_H

#include "base/arena.h"
#include "kube/object/json/json.h"

#define VOLUME_ISCSI_PREFIX "kubernetes.io/iscsi/"
#define VOLUME_FC_PREFIX    "kubernetes.io/fc/"

/* `spec` is a pod's volume, or the spec of a PersistentVolume. */
bool volume_is_disk(yyjson_mut_val *spec);

/* Its name in a node's volumesAttached and volumesInUse. `data` is NULL if out of memory. */
struct kvs_view volume_disk_name(yyjson_mut_val *spec, struct arena *arena);

/* True if the list `member` of the node's status has this name. */
bool volume_is_listed(yyjson_mut_val *node, const char *member, struct kvs_view name);

#endif
