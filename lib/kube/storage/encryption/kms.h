/* One KMS provider: a plugin on a unix socket that holds a key and uses it to encrypt the seeds
 * from which data keys are derived.
 *
 *   Status --another key--> Encrypt(new seed) --> ready: encrypts with it
 *     ^ `--the same key: keeps the seed----------'   |
 *     `-------- every 20 s; 3 s while it fails ------'
 *
 * A seed may be used for three minutes after the plugin last confirmed its key. After that,
 * encryption fails until the plugin responds again. Values with other seeds, from other servers,
 * can be decrypted once the plugin has decrypted the seed: one call per seed, not per value. Loop
 * thread. */
#ifndef KUBE_ENCRYPTION_KMS_H
#define KUBE_ENCRYPTION_KMS_H

#include "base/buf.h"
#include "base/log.h"
#include "loop/loop.h"

struct seal_kms;

struct seal_kms_options {
    struct loop *loop;
    struct log *log;
    const char *name;     /* copied */
    const char *endpoint; /* "unix:///run/kms.sock"; copied */
    unsigned timeout_ms;  /* of one call */
    /* Called when a result has arrived. `recovered`: the plugin responds again, so failed
     * decryptions may now succeed. Never runs inside a function below. */
    void (*changed)(void *ctx, bool recovered);
    void *ctx;
};

/* KVS_E_NOMEM, KVS_E_ADDRESS. */
KVS_MUST_USE int seal_kms_new(const struct seal_kms_options *options, struct seal_kms **ret_kms);
/* NULL is allowed. */
void seal_kms_free(struct seal_kms *k);

/* True if the provider has these options. */
bool seal_kms_is(const struct seal_kms *k, const struct seal_kms_options *options);

/* True if values can be encrypted. */
bool seal_kms_is_ready(const struct seal_kms *k);
/* True if the plugin's last response was valid. */
bool seal_kms_is_well(const struct seal_kms *k);
/* True once the first call to the plugin has ended, with any result. */
bool seal_kms_is_tried(const struct seal_kms *k);

/* Appends the envelope. KVS_E_UNAVAILABLE: it is not ready; KVS_E_NOMEM. */
KVS_MUST_USE int
seal_kms_seal(struct seal_kms *k, struct kvs_view context, struct kvs_view plain, struct buf *to);

/* True if the envelope's key is known or was refused. False: it was requested from the plugin, and
 * `changed` follows. */
bool seal_kms_has_key(struct seal_kms *k, struct kvs_view envelope);

/* Appends the plain text of an envelope. `ret_stale`: the plugin now has another key. KVS_E_AGAIN:
 * the key was requested from the plugin, and `changed` follows. KVS_E_PERMISSION: the plugin
 * refused, or the envelope is invalid; KVS_E_NOMEM. */
KVS_MUST_USE int seal_kms_open(struct seal_kms *k,
                               struct kvs_view context,
                               struct kvs_view envelope,
                               struct buf *to,
                               bool *ret_stale);

/* Appends the metrics of `n` providers. */
void seal_kms_metrics(struct seal_kms *const *kms, size_t n, struct buf *to);

#endif
