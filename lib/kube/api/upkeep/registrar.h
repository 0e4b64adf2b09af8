/* Maintains an APIService for each group version that this server serves, custom ones included, so
 * that `kubectl get apiservices` shows the whole API. Deletes those of groups that no longer exist.
 * Loop thread. */
#ifndef KUBE_REGISTRAR_H
#define KUBE_REGISTRAR_H

#include "base/log.h"
#include "kube/storage/registry/registry.h"

struct kube_registrar;

/* The registry is ready. Borrows `registry` and `log` until it is closed. `complete` runs once,
 * later, when nothing is missing. KVS_E_NOMEM. */
KVS_MUST_USE int kube_registrar_open(struct kube_registry *registry,
                                     struct log *log,
                                     void (*complete)(void *ctx),
                                     void *ctx,
                                     struct kube_registrar **ret_registrar);

/* `cb` runs once, later, when all is freed. */
void kube_registrar_close(struct kube_registrar *r, void (*cb)(void *ctx), void *ctx);

#endif
