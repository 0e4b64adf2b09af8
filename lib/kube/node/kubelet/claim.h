/* What a pod's claim comes to on its node: a path of the volume that it is bound to, if that is of
 * the node itself (hostPath and local), or a volume that a CSI driver mounts. Pure; any thread. */
#ifndef KUBE_KUBELET_CLAIM_H
#define KUBE_KUBELET_CLAIM_H

#include "base/arena.h"
#include "base/buf.h"
#include "kube/object/json/json.h"

#define KUBELET_VOLUME_GROUP "pv.beta.kubernetes.io/gid"

struct kubelet_claimed {
    struct kvs_view volume;        /* name of the PersistentVolume */
    yyjson_mut_val *host_path;     /* NULL: it is a local one */
    bool is_made;                  /* by the kubelet, for its first pod; `host_path` is NULL */
    bool is_block;                 /* a device, not a file system */
    bool is_exclusive;             /* ReadWriteOncePod */
    yyjson_mut_val *csi;           /* the object, if a driver mounts it; it has no path then */
    yyjson_mut_val *mount_options; /* of a local one: a list, or NULL */
    struct kvs_view path;
    struct kvs_view group; /* its annotation KUBELET_VOLUME_GROUP, unchecked; may be empty */
};

/* The name of the claim that a volume of the pod refers to, or that was made for it; empty: none.
 * Borrows from the object or is `arena`'s. KVS_E_NOMEM. */
KVS_MUST_USE int kubelet_claim_name(yyjson_mut_val *pod,
                                    yyjson_mut_val *volume,
                                    struct arena *arena,
                                    struct kvs_view *ret_name);

/* The name of the volume that a claim is bound to. KVS_E_UNAVAILABLE: it cannot be used (now), in
 * Kubernetes' words in `why`. `claim` NULL: there is none. */
KVS_MUST_USE int kubelet_claim_volume(yyjson_mut_val *pod,
                                      yyjson_mut_val *volume,
                                      yyjson_mut_val *claim,
                                      struct kvs_view *ret_name,
                                      struct buf *why);

/* The volume `bound` (NULL: there is none) on the node with these labels, for that claim. Likewise;
 * KVS_E_NOMEM. */
KVS_MUST_USE int kubelet_claim_path(yyjson_mut_val *claim,
                                    yyjson_mut_val *bound,
                                    yyjson_mut_val *node,
                                    struct arena *arena,
                                    struct kubelet_claimed *ret,
                                    struct buf *why);

/* Containers have devices in volumeDevices and file systems in volumeMounts. Likewise. */
KVS_MUST_USE int kubelet_claim_use(yyjson_mut_val *pod,
                                   yyjson_mut_val *volume,
                                   const struct kubelet_claimed *found,
                                   struct buf *why);

#endif
