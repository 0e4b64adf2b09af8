/* Labels secrets with the day on which their tokens were last used
 * (kube/access/auth/secret_token.h), one at a time. No request waits for that. Loop thread. */
#ifndef KUBE_TOKEN_USAGE_H
#define KUBE_TOKEN_USAGE_H

#include "base/log.h"
#include "kube/storage/registry/registry.h"

struct kube_token_usage;

/* The registry must be ready. Borrows `registry` and `log` until it is closed. KVS_E_NOMEM. */
KVS_MUST_USE int kube_token_usage_open(struct kube_registry *registry,
                                       struct log *log,
                                       struct kube_token_usage **ret_usage);

/* Records a use of the token of the secret "namespace/name". Copies. If the label cannot be
 * written, the next use tries again. */
void kube_token_usage_record(struct kube_token_usage *u, struct kvs_view key);

/* `cb` runs once, later, when all is freed. */
void kube_token_usage_close(struct kube_token_usage *u, void (*cb)(void *ctx), void *ctx);

#endif
