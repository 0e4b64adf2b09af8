/* The files of volumes that are built from objects: configMap, secret, downwardAPI and projected.
 * atomic_dir.h writes them. Pure; any thread. */
#ifndef KUBE_KUBELET_PAYLOAD_H
#define KUBE_KUBELET_PAYLOAD_H

#include "kube/node/kubelet/pod/downward.h"
#include "kube/node/kubelet/pod/lookup.h"

struct kubelet_file {
    struct kvs_view path; /* relative to the volume, without . and .. */
    struct kvs_view content;
    unsigned mode;
    int64_t owner; /* -1: the writing process's user */

    /* A service account token has no content yet; the caller requests it and fills it in. */
    bool is_token;
    struct kvs_view audience; /* empty: the API server's own */
    int64_t expiration_s;

    /* Likewise for a clusterTrustBundle source, and for the parts of a podCertificate source. */
    yyjson_mut_val *trust_bundle;
    bool has_key;
    bool has_chain;
    size_t source_index;
};

struct kubelet_payload {
    struct kubelet_file *files; /* sorted by path; no duplicates */
    size_t n;
    int64_t group; /* the pod's fsGroup, for all files and directories; -1: the writer's */
};

/* True for a pod's volume of one of the four kinds. */
bool kubelet_has_payload(yyjson_mut_val *volume);

/* Builds the contents of `volume`. Borrows from the objects and `arena`. An error means that the
 * volume cannot be set up now; `why` has Kubernetes' message. */
KVS_MUST_USE int kubelet_payload(const struct kubelet_pod *pod,
                                 const struct kubelet_lookup *objects,
                                 yyjson_mut_val *volume,
                                 struct arena *arena,
                                 struct kubelet_payload *ret_payload,
                                 struct buf *why);

#endif
