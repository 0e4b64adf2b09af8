/* Image credential providers: their configuration, and the messages on their standard input and
 * output. Pure; any thread. */
#ifndef KUBE_KUBELET_PROVIDER_H
#define KUBE_KUBELET_PROVIDER_H

#include "kube/object/json/json.h"

/* Validates a CredentialProviderConfig and moves its providers to the end of the list `all`, which
 * is in the same document. KVS_E_INVALID, with a message in `why`. */
KVS_MUST_USE int
kubelet_providers_take(yyjson_mut_val *config, yyjson_mut_val *all, struct buf *why);

/* `repository` is a kubelet_repository, here and below. */
bool kubelet_provider_matches(yyjson_mut_val *provider, const char *repository);

/* Appends the annotations of a ServiceAccount that the provider asks for, as a JSON object. False
 * if a required one is missing. */
bool kubelet_provider_annotations(yyjson_mut_val *provider,
                                  yyjson_mut_val *account,
                                  struct buf *to);

/* Appends a CredentialProviderRequest. `token` NULL: without a token and `annotations`. */
void kubelet_provider_request(yyjson_mut_val *provider,
                              const char *repository,
                              const char *token,
                              struct kvs_view annotations,
                              struct buf *to);

/* For which images a response may be used again. */
enum kubelet_provider_scope { KUBELET_FOR_IMAGE, KUBELET_FOR_REGISTRY, KUBELET_FOR_ALL };

struct kubelet_provided {
    yyjson_mut_val *registries; /* for kubelet_credentials_append; may be NULL */
    enum kubelet_provider_scope scope;
    uint64_t keep_ms; /* 0: do not cache */
};

/* Reads a CredentialProviderResponse; `ret` borrows from it. Returns NULL, or a static message. */
const char *kubelet_provider_response(yyjson_mut_val *provider,
                                      yyjson_mut_val *response,
                                      struct kubelet_provided *ret);

/* True if a response for the repository `asked` also holds for `repository`. */
bool kubelet_provider_covers(enum kubelet_provider_scope scope,
                             const char *asked,
                             const char *repository);

#endif
