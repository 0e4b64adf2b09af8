/* The names of CSI volumes in VolumeAttachments, in the status of nodes, and on nodes' disks. Other
 * programs compute them too, so they match Kubernetes' exactly. */
#ifndef KUBE_VOLUME_CSI_H
#define KUBE_VOLUME_CSI_H

#include "base/buf.h"
#include "kvstore/types.h"

enum { CSI_HASH_BYTES = 65, CSI_ID_BYTES = CSI_HASH_BYTES + 4 };

/* The SHA-256 of a volume's handle in hex: the directory that the volume is staged in. */
void csi_hash(struct kvs_view handle, char ret_hash[CSI_HASH_BYTES]);

/* The VolumeAttachment of a volume on a node: "csi-HASH". */
void csi_attachment_id(struct kvs_view handle,
                       struct kvs_view driver,
                       struct kvs_view node,
                       char ret_id[CSI_ID_BYTES]);

/* The handle of an inline volume: "csi-HASH". `name` is the volume's name in the pod. */
void csi_inline_handle(struct kvs_view pod_uid, struct kvs_view name, char ret_id[CSI_ID_BYTES]);

/* Appends "kubernetes.io/csi/DRIVER^HANDLE", which a node's status lists volumes by. */
void csi_write_unique(struct kvs_view driver, struct kvs_view handle, struct buf *to);

#endif
