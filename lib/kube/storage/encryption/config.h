/* An EncryptionConfiguration (apiserver.config.k8s.io/v1): which resources are encrypted in the
 * store, and how. Constant once it is read, except for the providers' `kms`. Any thread. */
#ifndef KUBE_ENCRYPTION_CONFIG_H
#define KUBE_ENCRYPTION_CONFIG_H

#include "base/arena.h"
#include "base/attr.h"
#include "kube/storage/encryption/cipher.h"
#include "kube/storage/encryption/kms.h"

enum seal_method {
    SEAL_IDENTITY, /* plain text */
    SEAL_AESCBC,
    SEAL_AESGCM,
    SEAL_SECRETBOX,
    SEAL_KMS,
    SEAL_METHOD_COUNT,
};

/* "aescbc" */
const char *seal_method_name(enum seal_method method);

struct seal_named_key {
    struct kvs_view name;
    struct seal_key key;
};

struct seal_provider {
    struct seal_provider *next; /* in the file */
    enum seal_method method;
    struct seal_named_key *keys; /* of a cipher: the first one encrypts */
    size_t n_keys;
    const char *name; /* of a KMS provider, like the next fields */
    const char *endpoint;
    unsigned timeout_ms;
    struct seal_kms *kms; /* owned by the sealer */
};

/* The providers of a resource: the first one encrypts, all decrypt. */
struct seal_rule {
    struct kvs_view resource; /* "*": all of the group */
    struct kvs_view group;    /* "*": all, with any resource */
    struct seal_provider **providers;
    size_t n_providers;
};

struct seal_config {
    struct arena arena; /* holds everything below */
    struct seal_rule *rules;
    size_t n_rules;
    struct seal_provider *providers;
};

/* From YAML or JSON. KVS_E_INVALID with as many errors as fit in `error`; KVS_E_NOMEM. */
KVS_MUST_USE int
seal_config_read(struct kvs_view text, struct seal_config **ret_config, struct kvs_error *error);
/* Overwrites the keys. NULL is allowed. */
void seal_config_free(struct seal_config *config);

/* The rule for a resource; NULL: it is stored as plain text. */
struct seal_rule *
seal_config_rule(const struct seal_config *config, struct kvs_view group, struct kvs_view resource);

#endif
