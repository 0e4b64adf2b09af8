/* Claimed volumes. ROOT/pods/UID/claims/NAME is a symbolic link to the volume's path on the node.
 * The path thus stays known without the API server, and removing the pod's directory removes only
 * the link. */
#ifndef KUBELET_CLAIMS_H
#define KUBELET_CLAIMS_H

#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/node/kubelet/pod/claim.h"

bool claims_is(yyjson_mut_val *volume);

/* Locates and links the volume. KVS_E_UNAVAILABLE if the claim cannot be used yet, with Kubernetes'
 * message in `error`. KVS_E_IO. */
KVS_MUST_USE int claims_prepare(struct pod *p, yyjson_mut_val *volume, struct kvs_error *error);

/* Resolves the claim from the pod's references. `why` describes an error without naming the claim.
 * Errors as claims_prepare. */
KVS_MUST_USE int claims_find(struct pod *p,
                             yyjson_mut_val *volume,
                             struct arena *arena,
                             struct kubelet_claimed *ret,
                             struct buf *why);

/* Like claims_find, but takes any volume and returns false on errors. `ret` borrows from the pod's
 * references. */
bool claims_known(struct pod *p, yyjson_mut_val *volume, struct kubelet_claimed *ret);

/* The PersistentVolume of a claim if a CSI driver mounts it, else NULL. Borrowed from the pod's
 * references. */
yyjson_mut_val *claims_bound(struct pod *p, yyjson_mut_val *volume);

/* The volume's path on the node; "" before claims_prepare. */
void claims_source(const struct pod *p, struct kvs_view name, char path[PATH_BYTES]);

/* The supplemental group that claims_prepare stored in claims/NAME.gid. False if there is none. */
bool claims_group(const struct pod *p, struct kvs_view name, int64_t *ret_group);

/* --- local_mount.c ---------------------------------------------------------------------------- */

/* Mounts a local volume for the pod at `ret_path`, with its mountOptions; `readonly` overrides
 * them. Options that may have no effect cause an event. KVS_E_IO; sets `error`. */
KVS_MUST_USE int claims_mount_local(struct pod *p,
                                    const struct kubelet_claimed *found,
                                    bool readonly,
                                    char ret_path[PATH_BYTES],
                                    struct kvs_error *error);

/* True if `path` is such a mount and is read-only. The runtime must be told, or it remounts it as
 * writable. */
bool claims_is_mounted_readonly(const char *path);

/* --- ownership.c ------------------------------------------------------------------------------ */

/* Applies the pod's fsGroup to the files of the local volumes that are first used by the container
 * `from` or a later one, which may take long. `done` is always called later. */
void claims_own(struct pod *p, int from, void (*done)(void *ctx), void *ctx);
/* Does the same for the tree at `path`. */
void claims_own_path(struct pod *p, const char *path, void (*done)(void *ctx), void *ctx);

#endif
