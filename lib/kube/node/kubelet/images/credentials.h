/* Registry credentials for an image, from the pod's imagePullSecrets and from the node. */
#ifndef KUBE_KUBELET_CREDENTIALS_H
#define KUBE_KUBELET_CREDENTIALS_H

#include "base/arena.h"
#include "kube/node/kubelet/pod/lookup.h"

struct kubelet_credential {
    const char *registry; /* host and path, as the secret has them, without a scheme */
    const char *username;
    const char *password;
    const char *identity_token;
    yyjson_mut_val *secret;  /* where it is from; NULL: from no secret */
    yyjson_mut_val *account; /* the ServiceAccount that a provider issued it for, or NULL */
};

struct kubelet_credentials {
    struct kubelet_credential *items; /* in the order to try: the pod's, then the node's */
    size_t n;
};

/* `of_node` maps registries to credentials, or is NULL. Among the pod's credentials, and among the
 * node's, longer registry names come first. Appends the names of missing secrets to `missing`,
 * separated by ", ". Skips entries that cannot be parsed, as upstream does. */
void kubelet_credentials(yyjson_mut_val *pod,
                         const struct kubelet_lookup *objects,
                         yyjson_mut_val *of_node,
                         const char *image,
                         struct arena *arena,
                         struct kubelet_credentials *ret,
                         struct buf *missing);

/* Adds the image's credentials in `registries` after those that `to` has. */
void kubelet_credentials_append(yyjson_mut_val *registries,
                                const char *image,
                                struct arena *arena,
                                struct kubelet_credentials *to);

/* The image with its registry, and without tag and digest. */
const char *kubelet_repository(const char *image, struct arena *arena);

/* Matches a kubelet_repository. Each part of the host in `registry` may have wildcards, the ports
 * must be equal, and its path must be a prefix of the image's. */
bool kubelet_registry_serves(const char *registry, const char *image);

#endif
