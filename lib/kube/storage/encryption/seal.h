/* Encryption at rest (--encryption-provider-config), in kube-apiserver's formats, so that each
 * server can read what the other has written. To seal is to encrypt; to open is to decrypt.
 *
 *   k8s:enc:aescbc:v1:KEY:...   aesgcm and secretbox likewise
 *   k8s:enc:kms:v2:PROVIDER:... a message with the data and the encrypted key (kms_message.h)
 *
 * registry/store.c passes every written value through kube_seal and every read value through
 * kube_unseal. Loop thread. */
#ifndef KUBE_ENCRYPTION_SEAL_H
#define KUBE_ENCRYPTION_SEAL_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/log.h"
#include "loop/loop.h"

struct kube_sealer;

struct kube_sealer_options {
    struct loop *loop;
    struct log *log;
    const char *path;   /* of the configuration; lives as long as the sealer */
    const char *prefix; /* of all keys, "/registry/"; likewise */
    bool reloads;       /* reload the file when it changes */
};

/* Reads the configuration. KVS_E_INVALID and file errors, described in `error`; KVS_E_NOMEM. */
KVS_MUST_USE int kube_sealer_open(const struct kube_sealer_options *options,
                                  struct kube_sealer **ret_sealer,
                                  struct kvs_error *error);
/* No wait may be pending. NULL is allowed. */
void kube_sealer_free(struct kube_sealer *s);

/* Values can be sealed and opened: every KMS provider has been asked for a key. */
bool kube_sealer_is_ready(const struct kube_sealer *s);
/* `cb` runs once, when the sealer becomes ready. */
void kube_sealer_on_ready(struct kube_sealer *s, void (*cb)(void *ctx), void *ctx);

/* --- values; a NULL sealer means no configuration --------------------------------------------- */

/* Returns the value to store under `key`: `plain` itself, or its encryption appended to `to`.
 * KVS_E_UNAVAILABLE: the KMS provider is unavailable; KVS_E_NOMEM. */
KVS_MUST_USE int kube_seal(struct kube_sealer *s,
                           struct kvs_view key,
                           struct kvs_view plain,
                           struct buf *to,
                           struct kvs_view *ret_stored);

/* Returns the plain text of `stored`: itself, or appended to `to`. `ret_stale`: it would now be
 * encrypted differently, so write it again even if nothing else changes. KVS_E_PERMISSION: no key
 * decrypts it; KVS_E_NOMEM. */
KVS_MUST_USE int kube_unseal(struct kube_sealer *s,
                             struct kvs_view key,
                             struct kvs_view stored,
                             struct buf *to,
                             struct kvs_view *ret_plain,
                             bool *ret_stale);

/* True if kube_unseal may be called now. Otherwise the key was requested from a KMS provider; see
 * kube_sealer_wait. */
bool kube_sealer_has_key(struct kube_sealer *s, struct kvs_view key, struct kvs_view stored);

/* Allocated by the caller; `cb` runs once, and may wait again. */
struct kube_seal_wait {
    struct list node;
    void (*cb)(struct kube_seal_wait *w);
};

/* Waits until a KMS provider has responded. */
void kube_sealer_wait(struct kube_sealer *s, struct kube_seal_wait *w);
/* Waits until failed decryptions may succeed: the keys have changed, or a KMS provider is back. */
void kube_sealer_await_keys(struct kube_sealer *s, struct kube_seal_wait *w);
/* Harmless if the wait has ended or was never started (all zero). */
void kube_seal_wait_cancel(struct kube_seal_wait *w);

/* --- health ----------------------------------------------------------------------------------- */

/* True if the next function applies: there are KMS providers, now or after a reload. */
bool kube_sealer_has_health(const struct kube_sealer *s);
bool kube_sealer_is_well(const struct kube_sealer *s);
void kube_sealer_metrics(const struct kube_sealer *s, struct buf *to);

#endif
