/* The configMaps and secrets that a pod names, as the kubelet knows them at the moment. */
#ifndef KUBE_KUBELET_LOOKUP_H
#define KUBE_KUBELET_LOOKUP_H

#include "base/buf.h"
#include "kube/object/json/json.h"

enum kubelet_object {
    KUBELET_CONFIG_MAP,
    KUBELET_SECRET,
    KUBELET_OBJECT_COUNT,
};

/* Gives the object of this name in the pod's namespace, which has to live as long as what is made
 * of it; NULL if there is none. An error, with a text for people in `why`, if that cannot be told
 * now. */
typedef int kubelet_find_fn(void *ctx,
                            enum kubelet_object kind,
                            struct kvs_view name,
                            yyjson_mut_val **ret_object,
                            struct buf *why);

struct kubelet_lookup {
    kubelet_find_fn *find;
    void *ctx;
};

/* The same, but that there is none is KVS_E_NOT_FOUND, with Kubernetes' text, unless `reference`
 * says that it is optional. */
KVS_MUST_USE int kubelet_lookup(const struct kubelet_lookup *from,
                                enum kubelet_object kind,
                                yyjson_mut_val *reference,
                                struct kvs_view name,
                                yyjson_mut_val **ret_object,
                                struct buf *why);

/* A secret's value, decoded into `arena`. KVS_E_MALFORMED with Go's text; KVS_E_NOMEM. */
KVS_MUST_USE int kubelet_decode(struct arena *arena,
                                struct kvs_view base64,
                                struct kvs_view *ret_bytes,
                                struct buf *why);

#endif
