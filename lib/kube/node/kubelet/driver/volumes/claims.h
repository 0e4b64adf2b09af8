/* Volumes that pods claim. ROOT/pods/UID/claims/NAME is a link to where one is on the node: what a
 * pod has got stays known when there is no API server, and removing the pod's folder removes the
 * link alone. */
#ifndef KUBELET_CLAIMS_H
#define KUBELET_CLAIMS_H

#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/node/kubelet/claim.h"

bool claims_is(yyjson_mut_val *volume);

/* Finds out where it is. KVS_E_UNAVAILABLE: the claim cannot be used (yet), in Kubernetes' words in
 * `error`; KVS_E_IO; KVS_E_NOMEM. */
KVS_MUST_USE int claims_prepare(struct pod *p, yyjson_mut_val *volume, struct kvs_error *error);

/* What is known of it. `why` says what is wrong, not yet with which claim. Errors likewise. */
KVS_MUST_USE int claims_find(struct pod *p,
                             yyjson_mut_val *volume,
                             struct arena *arena,
                             struct kubelet_claimed *ret,
                             struct buf *why);

/* The same without a reason, for a volume of any type. `ret` borrows from the pod's supplies. */
bool claims_known(struct pod *p, yyjson_mut_val *volume, struct kubelet_claimed *ret);

/* The PersistentVolume of a claim, if a CSI driver mounts it; else NULL. The pod's supplies have
 * it.
 */
yyjson_mut_val *claims_bound(struct pod *p, yyjson_mut_val *volume);

/* Where it is; "" before claims_prepare. */
void claims_source(const struct pod *p, struct kvs_view name, char path[PATH_BYTES]);

/* The supplemental group that it had at claims_prepare, kept in claims/NAME.gid. False: none. */
bool claims_group(const struct pod *p, struct kvs_view name, int64_t *ret_group);

/* --- local_mount.c ---------------------------------------------------------------------------- */

/* Mounts a local volume for the pod at `ret_path`, with its mountOptions; `readonly` overrides
 * them. An event names those that may have no effect. KVS_E_IO, in words in `error`. */
KVS_MUST_USE int claims_mount_local(struct pod *p,
                                    const struct kubelet_claimed *found,
                                    bool readonly,
                                    char ret_path[PATH_BYTES],
                                    struct kvs_error *error);

/* True if `path` is such a mount and is read-only. The runtime has to be told, or it remounts it.
 */
bool claims_is_mounted_readonly(const char *path);

/* --- ownership.c ------------------------------------------------------------------------------ */

/* Gives the pod's group what local volumes have in them, which may take long; then `done`, always
 * later. */
void claims_own(struct pod *p, void (*done)(void *ctx), void *ctx);
/* The same for what is at one path. */
void claims_own_path(struct pod *p, const char *path, void (*done)(void *ctx), void *ctx);

#endif
