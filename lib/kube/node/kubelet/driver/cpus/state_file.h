/* The state files of the CPU manager and the memory manager. Both have `entries`, by the pod's uid
 * and the container's name. Blocking. */
#ifndef KUBELET_STATE_FILE_H
#define KUBELET_STATE_FILE_H

#include "kube/node/kubelet/driver/kubelet.h"
#include "kube/object/json/edit.h"

/* Returns NULL, or what is wrong with the entry. */
typedef const char *
state_entry_fn(void *ctx, const char *uid, const char *container, yyjson_mut_val *entry);

/* Reads ROOT/`name`, if it exists. KVS_E_INVALID sets `error`. */
KVS_MUST_USE int state_file_load(const struct kubelet *k,
                                 const char *name,
                                 state_entry_fn *take,
                                 void *ctx,
                                 struct kvs_error *error);

/* Writes `state` and frees the document of `e`. KVS_E_IO sets `error`. */
KVS_MUST_USE int state_file_store(const struct kubelet *k,
                                  const char *name,
                                  struct kube_edit *e,
                                  yyjson_mut_val *state,
                                  struct kvs_error *error);

/* For a manager that is off. Its file would go stale, and Kubernetes' kubelet does not start with
 * that of another policy. KVS_E_IO sets `error`. */
KVS_MUST_USE int
state_file_remove(const struct kubelet *k, const char *name, struct kvs_error *error);

#endif
