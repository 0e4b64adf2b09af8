/* An inventory as Kubernetes' file kubelet_internal_checkpoint: the grants, and the names of the
 * resources. Devices that no container has are not stored; their plugin reports them again. Pure.
 */
#ifndef KUBE_DEVICES_CHECKPOINT_H
#define KUBE_DEVICES_CHECKPOINT_H

#include "kube/node/kubelet/devices/inventory.h"

void device_checkpoint_write(const struct device_inventory *all, struct buf *to);

/* Adds to `all`; after an error, a part of the file may have been added. The checksum is not
 * verified. KVS_E_MALFORMED. */
KVS_MUST_USE int device_checkpoint_read(struct kvs_view text, struct device_inventory *all);

#endif
