/* The kubelet's current view of the configMaps and secrets that a pod refers to. */
#ifndef KUBE_KUBELET_LOOKUP_H
#define KUBE_KUBELET_LOOKUP_H

#include "base/buf.h"
#include "kube/object/json/json.h"

enum kubelet_object {
    KUBELET_CONFIG_MAP,
    KUBELET_SECRET,
    KUBELET_OBJECT_COUNT,
};

/* Finds an object in the pod's namespace; NULL if it does not exist. The object must outlive the
 * results built from it. If its state is not known now, returns an error with a message in
 * `why`. */
typedef int kubelet_find_fn(void *ctx,
                            enum kubelet_object kind,
                            struct kvs_view name,
                            yyjson_mut_val **ret_object,
                            struct buf *why);

struct kubelet_lookup {
    kubelet_find_fn *find;
    void *ctx;
};

/* The same, but a missing object is KVS_E_NOT_FOUND, with Kubernetes' text, unless `reference` is
 * optional. */
KVS_MUST_USE int kubelet_lookup(const struct kubelet_lookup *from,
                                enum kubelet_object kind,
                                yyjson_mut_val *reference,
                                struct kvs_view name,
                                yyjson_mut_val **ret_object,
                                struct buf *why);

/* A secret's value, decoded into `arena`. KVS_E_MALFORMED with Go's text. */
KVS_MUST_USE int kubelet_decode(struct arena *arena,
                                struct kvs_view base64,
                                struct kvs_view *ret_bytes,
                                struct buf *why);

#endif
