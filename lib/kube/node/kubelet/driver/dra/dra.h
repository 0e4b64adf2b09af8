/* Dynamic resource allocation: drivers prepare the devices of a pod's ResourceClaims before it
 * starts, and unprepare them when the last pod that uses them has stopped. Loop thread.
 *
 *   ROOT/dra_state.json   the drivers' names, and which pod uses which claim */
#ifndef KUBELET_DRA_H
#define KUBELET_DRA_H

#include "kube/node/kubelet/csi/message.h"
#include "kube/node/kubelet/devices/message.h"
#include "kube/node/kubelet/driver/kubelet.h"
#include "kube/node/kubelet/driver/devices/health.h"

/* KVS_E_INVALID if the stored state is damaged; sets `error`. */
KVS_MUST_USE int dra_open(struct kubelet *k, struct kvs_error *error);
/* Closes the connections; pending calls fail. */
void dra_close(struct kubelet *k);
void dra_free(struct kubelet *k);

/* `socket` is in ROOT/plugins_registry. False after an error, which `why` describes. */
bool dra_register(struct kubelet *k, const char *socket, const Plugin__Info *info, struct buf *why);
void dra_unregister(struct kubelet *k, const char *socket);

/* `why` is NULL on success. */
typedef void dra_done_fn(void *ctx, const char *why);

/* Call before a sandbox or a container is created. `done` is called once, possibly before this
 * returns. The caller holds the pod until then. */
void dra_prepare(struct pod *p, dra_done_fn *done, void *ctx);

/* Call when the pod has stopped for good. False until its claims are unprepared; it is stepped
 * then. */
bool dra_release(struct pod *p);
bool dra_holds(const struct pod *p);

/* Add a container's devices: for the runtime, and for the pod resources API. KVS_E_NOMEM if `arena`
 * reaches its limit. */
void dra_configure(const struct pod *p,
                   int container,
                   struct arena *arena,
                   Cri__ContainerConfig *to);
KVS_MUST_USE int
dra_describe(const struct pod *p, int container, struct arena *arena, Pr__Container *to);

void dra_add_health(const struct pod *p, int container, struct health_list *list);

#endif
