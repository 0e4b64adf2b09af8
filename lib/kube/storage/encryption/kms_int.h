/* Internals of a KMS provider: kms.c has the seed for encryption, kms_seed.c the seeds for
 * decryption, kms_metrics.c the metrics. */
#ifndef KUBE_ENCRYPTION_KMS_INT_H
#define KUBE_ENCRYPTION_KMS_INT_H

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

/* Usage of one of the plugin's keys. */
struct kms_key_use {
    uint8_t digest[KMS_DIGEST_BYTES]; /* of its ID */
    uint64_t count[KMS_WAY_COUNT];
    uint64_t last_ns[KMS_WAY_COUNT]; /* since 1970 */
    uint64_t told_ns;                /* by Status */
};

struct kms_counts {
    struct kms_times calls[KMS_METHOD_COUNT][RPC_STATUS_COUNT];
    struct kms_key_use keys[KMS_KEY_IDS]; /* most recently used first */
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

/* Caches the seed of an envelope. KVS_E_NOMEM. */
KVS_MUST_USE int
kms_seed_add(struct seal_kms *k, const Kms__EncryptedObject *e, const struct seal_key *key);
/* Lets refused seeds be requested again. */
void kms_seeds_retry(struct seal_kms *k);
void kms_seeds_free(struct seal_kms *k);

/* --- the provider --- */

/* The current seed for encryption. */
struct kms_current {
    bool is_set;
    struct seal_key key;
    struct buf key_id;
    struct buf envelope; /* as stored, without the data */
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
    struct buf next_id;   /* of the plugin's key, from Status */
    struct list seeds;    /* struct kms_seed.node, most recently used first */
    size_t n_seeds;
    bool tried; /* the first call has ended */
    bool well;
    bool told_unwell; /* the failure was logged */
    struct kms_counts counts;
};

/* Records a failed call or an invalid response. */
void kms_unwell(struct seal_kms *k, const char *why);

#endif
