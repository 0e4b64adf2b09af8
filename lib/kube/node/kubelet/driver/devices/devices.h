/* Device plugins and the pod resources API. Loop thread.
 *
 *   ROOT/device-plugins/kubelet.sock   plugins register here, or through ROOT/plugins_registry
 *   ROOT/device-plugins/kubelet_internal_checkpoint   which container has which devices
 *   ROOT/pod-resources/kubelet.sock    monitoring agents read the same here */
#ifndef KUBELET_DEVICES_H
#define KUBELET_DEVICES_H

#include "kube/node/kubelet/driver/kubelet.h"

void devices_open(struct kubelet *k);
/* A socket that cannot be opened is only logged. */
KVS_MUST_USE int devices_listen(struct kubelet *k);

/* Closes sockets and connections; pending calls fail. */
void devices_close(struct kubelet *k);
void devices_free(struct kubelet *k);

/* Connects to a plugin of ROOT/plugins_registry. False after an error, which `why` describes. */
bool devices_register(struct kubelet *k,
                      const char *resource,
                      const char *socket,
                      const char *const *versions,
                      size_t n_versions,
                      struct buf *why);

/* True if a plugin serves this resource, or has recently done so. */
bool devices_manage(const struct kubelet *k, struct kvs_view resource);

/* Adds the number of devices of each resource, and sorts `to`. The names are borrowed. */
void devices_add_amounts(const struct kubelet *k, bool only_healthy, struct kube_amounts *to);

/* --- allocate.c ------------------------------------------------------------------------------- */

/* True if a container of the pod needs devices that it has not got. */
bool devices_are_missing(const struct pod *p);

/* `err` is KVS_E_BUSY if a later attempt may succeed. `why` is NULL on success. */
typedef void devices_done_fn(void *ctx, int err, const char *why);

/* Allocates the missing devices. `done` is called once, possibly before this returns. The caller
 * holds the pod until then. */
void devices_allocate(struct pod *p, devices_done_fn *done, void *ctx);

/* The same, and then tells the plugins that ask for it that the container is about to start. */
void devices_before_start(struct pod *p, int container, devices_done_fn *done, void *ctx);

/* --- hints.c ---------------------------------------------------------------------------------- */

/* Adds the needs of a container; for NULL, those of the pod. Sets `may_change` if a pod that is
 * stopping has such devices. KVS_E_BUSY, with `error` set, while a plugin is awaited. */
KVS_MUST_USE int devices_add_hints(struct pod *p,
                                   const char *container,
                                   struct kubelet_numa_merge *to,
                                   bool *may_change,
                                   struct kvs_error *error);

/* --- container.c: what plugins add to a container --------------------------------------------- */

/* Adds the variables that the container does not define; they are copied to the arena of `to`. */
KVS_MUST_USE int
devices_add_variables(const struct pod *p, const char *container, struct kubelet_variables *to);

/* Adds device files, mounts, annotations and CDI devices. */
KVS_MUST_USE int
devices_configure(struct pod *p, int container, struct arena *arena, Cri__ContainerConfig *to);

#endif
