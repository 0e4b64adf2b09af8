/* Resolves a pod's claim on its node: to the path of a hostPath or local volume, or to a volume
 * that a CSI driver mounts. Pure; any thread. */
#ifndef KUBE_KUBELET_CLAIM_H
#define KUBE_KUBELET_CLAIM_H

#include "base/arena.h"
#include "base/buf.h"
#include "kube/object/json/json.h"

#define KUBELET_VOLUME_GROUP "pv.beta.kubernetes.io/gid"

struct kubelet_claimed {
    struct kvs_view volume;        /* name of the PersistentVolume */
    yyjson_mut_val *spec;          /* of the PersistentVolume */
    yyjson_mut_val *host_path;     /* NULL: it is a local volume */
    bool is_made;                  /* the kubelet creates it on first use; `host_path` is NULL */
    bool is_block;                 /* a device, not a file system */
    bool is_exclusive;             /* ReadWriteOncePod */
    yyjson_mut_val *csi;           /* the object, if a driver mounts it; then there is no path */
    yyjson_mut_val *nfs;           /* the source of an NFS volume; there is no path either */
    yyjson_mut_val *external;      /* the spec of a flexVolume, iscsi or fc volume; no path */
    yyjson_mut_val *mount_options; /* a list, or NULL */
    struct kvs_view option_text;   /* an annotation that replaces them, if set */
    struct kvs_view path;
    struct kvs_view fs_type; /* of a local volume on a device; may be empty */
    struct kvs_view group;   /* its annotation KUBELET_VOLUME_GROUP, unchecked; may be empty */
};

/* The name of the claim that a pod's volume refers to, or that was generated for it; empty if there
 * is none. Borrows from the object or `arena`. */
struct kvs_view
kubelet_claim_name(yyjson_mut_val *pod, yyjson_mut_val *volume, struct arena *arena);

/* The name of the volume that a claim is bound to. `claim` is NULL if it does not exist.
 * KVS_E_UNAVAILABLE: it cannot be used now; `why` has Kubernetes' message. */
KVS_MUST_USE int kubelet_claim_volume(yyjson_mut_val *pod,
                                      yyjson_mut_val *volume,
                                      yyjson_mut_val *claim,
                                      struct kvs_view *ret_name,
                                      struct buf *why);

/* Resolves the claim's volume `bound` (NULL if it does not exist) on `node`. Errors as above. */
KVS_MUST_USE int kubelet_claim_path(yyjson_mut_val *claim,
                                    yyjson_mut_val *bound,
                                    yyjson_mut_val *node,
                                    struct arena *arena,
                                    struct kubelet_claimed *ret,
                                    struct buf *why);

/* Checks that containers list block volumes in volumeDevices and file systems in volumeMounts.
 * Errors as above. */
KVS_MUST_USE int kubelet_claim_use(yyjson_mut_val *pod,
                                   yyjson_mut_val *volume,
                                   const struct kubelet_claimed *found,
                                   struct buf *why);

#endif
