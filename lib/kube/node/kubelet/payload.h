/* The files of volumes that are made of objects: configMap, secret, downwardAPI and projected.
 * Pure; any thread. Who writes them: atomic_dir.h. */
#ifndef KUBE_KUBELET_PAYLOAD_H
#define KUBE_KUBELET_PAYLOAD_H

#include "kube/node/kubelet/downward.h"
#include "kube/node/kubelet/lookup.h"

struct kubelet_file {
    struct kvs_view path; /* below the volume's folder, without . and .. */
    struct kvs_view content;
    unsigned mode;
    int64_t owner; /* -1: whoever writes it */

    /* A token of the pod's service account has no content yet: whoever asks for one puts it there.
     */
    bool is_token;
    struct kvs_view audience; /* empty: the API server's own */
    int64_t expiration_s;
};

struct kubelet_payload {
    struct kubelet_file *files; /* by path; no two are the same */
    size_t n;
    int64_t group; /* the pod's fsGroup, of all files and folders; -1: whoever writes them */
};

/* True for a pod's volume of one of the four kinds. */
bool kubelet_has_payload(yyjson_mut_val *volume);

/* What is in `volume`. Borrows from the objects and `arena`. An error is why the volume cannot be
 * set up now, `why` its text in Kubernetes' words; KVS_E_NOMEM has none. */
KVS_MUST_USE int kubelet_payload(const struct kubelet_pod *pod,
                                 const struct kubelet_lookup *objects,
                                 yyjson_mut_val *volume,
                                 struct arena *arena,
                                 struct kubelet_payload *ret_payload,
                                 struct buf *why);

#endif
