/* Who to be towards a registry: what a pod's imagePullSecrets and the node have for an image. */
#ifndef KUBE_KUBELET_CREDENTIALS_H
#define KUBE_KUBELET_CREDENTIALS_H

#include "base/arena.h"
#include "kube/node/kubelet/lookup.h"

struct kubelet_credential {
    const char *registry; /* host and path, as the secret has them, without a scheme */
    const char *username;
    const char *password;
    const char *identity_token;
};

struct kubelet_credentials {
    struct kubelet_credential *items; /* to be tried one by one: the pod's, then the node's; of
                                         each, those for longer names first */
    size_t n;
};

/* `of_node` is a map from registries to credentials, or NULL. Appends the names of secrets that are
 * not there to `missing`, separated by ", ". What a secret has that nobody can read is left out, as
 * upstream does. KVS_E_NOMEM. */
KVS_MUST_USE int kubelet_credentials(yyjson_mut_val *pod,
                                     const struct kubelet_lookup *objects,
                                     yyjson_mut_val *of_node,
                                     const char *image,
                                     struct arena *arena,
                                     struct kubelet_credentials *ret,
                                     struct buf *missing);

#endif
