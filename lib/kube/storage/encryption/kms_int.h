/* Inner parts of a KMS provider: kms.c has the key that seals, kms_seed.c those that open,
 * kms_metrics.c what is counted. */
#ifndef KUBE_SEAL_KMS_INT_H
#define KUBE_SEAL_KMS_INT_H

#include "kube/storage/encryption/cipher.h"
#include "kube/storage/encryption/kms.h"
#include "kube/storage/encryption/kms_message.h"
#include "rpc/rpc_client.h"

enum { KMS_DIGEST_BYTES = 32, KMS_BUCKETS = 20, KMS_KEY_IDS = 10 };

enum kms_method { KMS_STATUS, KMS_ENCRYPT, KMS_DECRYPT, KMS_METHOD_COUNT };

/* --- counts --- */

struct kms_times {
    uint64_t slots[KMS_BUCKETS + 1]; /* not cumulative */
    uint64_t count;
    double sum_s;
};

enum kms_way { KMS_FROM_STORE, KMS_TO_STORE, KMS_WAY_COUNT };

/* What happened with one of the plugin's keys. */
struct kms_key_use {
    uint8_t digest[KMS_DIGEST_BYTES]; /* of its ID */
    uint64_t count[KMS_WAY_COUNT];
    uint64_t last_ns[KMS_WAY_COUNT]; /* since 1970 */
    uint64_t told_ns;                /* by Status */
};

struct kms_counts {
    struct kms_times calls[KMS_METHOD_COUNT][RPC_STATUS_COUNT];
    struct kms_key_use keys[KMS_KEY_IDS]; /* the last used first */
    size_t n_keys;
    uint64_t misses; /* seeds that the plugin was asked for */
};

void kms_count_call(struct kms_counts *c, enum kms_method method, unsigned status, uint64_t ns);
void kms_count_key(struct kms_counts *c, struct kvs_view key_id, enum kms_way way);
void kms_count_status(struct kms_counts *c, struct kvs_view key_id);

/* --- calls --- */

struct kms_call {
    struct rpc_client_call call;
    struct seal_kms *kms;
    enum kms_method method;
    uint64_t begun_ns;
    void (*done)(struct kms_call *c,
                 enum rpc_status status,
                 const char *text,
                 struct kvs_view answer);
};

/* As rpc_client_unary; `done` is the last use of `c`. */
KVS_MUST_USE int
kms_call(struct seal_kms *k, struct kms_call *c, enum kms_method method, struct kvs_view request);
void kms_uid(char *to, size_t size);

/* --- seeds that were encrypted by the plugin --- */

enum kms_seed_state { KMS_SEED_NEW, KMS_SEED_ASKED, KMS_SEED_KNOWN, KMS_SEED_REFUSED };

struct kms_seed {
    struct list node;
    struct kms_call call;
    enum kms_seed_state state;
    uint64_t refused_ms;
    uint8_t digest[KMS_DIGEST_BYTES];
    int type; /* enum kms_source */
    struct seal_key key;
};

/* The seed of an envelope is known from now on. KVS_E_NOMEM. */
KVS_MUST_USE int
kms_seed_add(struct seal_kms *k, const Kms__EncryptedObject *e, const struct seal_key *key);
/* Those that were refused are asked for again. */
void kms_seeds_retry(struct seal_kms *k);
void kms_seeds_free(struct seal_kms *k);

/* --- the provider --- */

/* What seals. */
struct kms_current {
    bool is_set;
    struct seal_key key;
    struct buf key_id;
    struct buf envelope; /* all of it but the data, as it is stored */
    uint64_t until_ms;
};

struct seal_kms {
    struct seal_kms_options options;
    char *name;
    char *endpoint;
    struct rpc_client *client;
    struct loop_timer poll;
    struct kms_call call;
    struct kms_current current;
    struct seal_key next; /* being encrypted */
    struct buf next_id;   /* of the plugin's key, as Status told it */
    struct list seeds;    /* struct kms_seed.node, the last used first */
    size_t n_seeds;
    bool tried; /* the plugin has answered, or has not */
    bool well;
    bool told_unwell; /* in the log */
    struct kms_counts counts;
};

/* A call has failed, or its answer is not in order. */
void kms_unwell(struct seal_kms *k, const char *why);

#endif
