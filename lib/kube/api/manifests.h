/* Objects that a cluster is given at its first start: those of a folder of manifests, and what the
 * server tells others about itself. What exists already stays as it is. Loop thread. */
#ifndef KUBE_MANIFESTS_H
#define KUBE_MANIFESTS_H

#include "kube/api/upkeep/trust.h"
#include "kube/storage/registry/registry.h"

struct kube_manifests_options {
    struct kube_registry *registry; /* it is ready, and has the namespaces */
    const char *folder;             /* files with objects, YAML or JSON; NULL: none */
    struct kube_trust trust;        /* what the server tells others of itself */
    struct kvs_error *error;        /* why an object could not be created, in words */
    void (*cb)(void *ctx, int status);
    void *ctx;
};

/* `cb` runs once, later: 0, or the first error. Borrows what the options point to until then.
 * KVS_E_NOMEM; KVS_E_IO, in words in `error`. */
KVS_MUST_USE int kube_manifests_start(const struct kube_manifests_options *options);

/* Reads the folder as a start does, and creates nothing: finds bad syntax and unknown kinds, but
 * not objects that the registry would refuse. `folder` may be NULL. Blocking. */
KVS_MUST_USE int kube_manifests_check(const char *folder, struct kvs_error *error);

#endif
