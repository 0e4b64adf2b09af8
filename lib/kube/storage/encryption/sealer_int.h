/* Internals of a sealer: sealer.c has its lifecycle, value.c encrypts and decrypts, place.c finds
 * the rule for a key. */
#ifndef KUBE_ENCRYPTION_SEALER_INT_H
#define KUBE_ENCRYPTION_SEALER_INT_H

#include "kube/object/schema/resource.h"
#include "kube/storage/encryption/config.h"
#include "kube/storage/encryption/seal.h"

/* Where a built-in resource is stored. */
struct seal_place {
    const char *storage; /* "secrets" */
    const char *group;
    const char *resource;
    struct seal_rule *rule; /* of the configuration that is in use; NULL: none */
};

/* Counts of values, by result. */
struct seal_count {
    uint64_t ok;
    uint64_t failed;
};

enum { SEAL_DIGEST_BYTES = 32 };

struct kube_sealer {
    struct kube_sealer_options options;
    struct seal_config *config; /* in use; NULL: not yet */
    struct seal_config *next;   /* waits for its KMS providers; NULL: none */
    void (*ready_cb)(void *ctx);
    void *ready_ctx;
    struct seal_place *places; /* sorted by storage name */
    size_t n_places;
    struct loop_timer reload;
    uint8_t digest[SEAL_DIGEST_BYTES]; /* of the file that was read last */
    struct list waits;                 /* struct kube_seal_wait.node */
    struct list keys;                  /* likewise: kube_sealer_await_keys */
    struct seal_count from_store[SEAL_METHOD_COUNT];
    struct seal_count to_store[SEAL_METHOD_COUNT];
    struct seal_count reloads;
    uint64_t reloaded_ns[2]; /* since 1970: the last failure, the last success */
};

/* KVS_E_NOMEM. */
KVS_MUST_USE int seal_places_new(struct kube_sealer *s);
/* After s->config has changed. */
void seal_places_settle(struct kube_sealer *s);
/* The rule for what is stored under a key; NULL: plain text. */
struct seal_rule *seal_rule_of(const struct kube_sealer *s, struct kvs_view key);

#endif
