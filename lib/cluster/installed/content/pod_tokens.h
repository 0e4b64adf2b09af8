/* The service account tokens that the kubelet has given to this machine's pods. */
#ifndef CLUSTER_INSTALLED_POD_TOKENS_H
#define CLUSTER_INSTALLED_POD_TOKENS_H

#include "cluster/installed/state/state.h"

/* The IDs by which tokens name the public keys in a PEM text, as a JSON list. */
yyjson_mut_val *pod_tokens_key_ids(const char *public_keys);
/* Whether a text is a token of one of these keys. */
bool pod_tokens_is_signed_by(const char *token, yyjson_mut_val *key_ids);
/* Waits until no pod has a token of a retired key. */
bool pod_tokens_wait(const struct host *h);

#endif
