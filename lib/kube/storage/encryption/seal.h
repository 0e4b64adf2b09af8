/* Objects encrypted in the store: what kube-apiserver's --encryption-provider-config says, and its
 * formats, so that either can read what the other has written.
 *
 *   k8s:enc:aescbc:v1:KEY:...   aesgcm and secretbox likewise
 *   k8s:enc:kms:v2:PROVIDER:... a message with the data and the encrypted key (kms_message.h)
 *
 * Every value goes to the store through kube_seal, and comes from it through kube_unseal:
 * registry/store.c calls them. Loop thread. */
#ifndef KUBE_SEAL_H
#define KUBE_SEAL_H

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
    bool reloads;       /* a changed file is followed */
};

/* Reads the configuration. KVS_E_INVALID and errors of the file, in words in `error`; KVS_E_NOMEM.
 */
KVS_MUST_USE int kube_sealer_open(const struct kube_sealer_options *options,
                                  struct kube_sealer **ret_sealer,
                                  struct kvs_error *error);
/* Nobody waits any more. NULL is allowed. */
void kube_sealer_free(struct kube_sealer *s);

/* Values can be sealed and opened: every KMS provider has been asked for a key. */
bool kube_sealer_is_ready(const struct kube_sealer *s);
/* `cb` runs once, when that comes to be. */
void kube_sealer_on_ready(struct kube_sealer *s, void (*cb)(void *ctx), void *ctx);

/* --- values; a sealer of NULL stands for no configuration --- */

/* What is to be stored under `key` for `plain`: itself, or appended to `to`. KVS_E_UNAVAILABLE: the
 * KMS provider does not answer; KVS_E_NOMEM. */
KVS_MUST_USE int kube_seal(struct kube_sealer *s,
                           struct kvs_view key,
                           struct kvs_view plain,
                           struct buf *to,
                           struct kvs_view *ret_stored);

/* What `stored` stands for: itself, or appended to `to`. `ret_stale`: it would be stored otherwise
 * now, so that it is written again even if nothing else changes. KVS_E_PERMISSION: no key opens it;
 * KVS_E_NOMEM. */
KVS_MUST_USE int kube_unseal(struct kube_sealer *s,
                             struct kvs_view key,
                             struct kvs_view stored,
                             struct buf *to,
                             struct kvs_view *ret_plain,
                             bool *ret_stale);

/* True if kube_unseal may be called now. Else a KMS provider has been asked for the key: see
 * below. */
bool kube_sealer_has_key(struct kube_sealer *s, struct kvs_view key, struct kvs_view stored);

/* Caller's storage; `cb` runs once, and may wait again. */
struct kube_seal_wait {
    struct list node;
    void (*cb)(struct kube_seal_wait *w);
};

/* Until a KMS provider has answered. */
void kube_sealer_wait(struct kube_sealer *s, struct kube_seal_wait *w);
/* Until values may be opened that could not be: there are other keys, or a KMS provider is back. */
void kube_sealer_await_keys(struct kube_sealer *s, struct kube_seal_wait *w);
/* Harmless if it has run, or was never begun (all zero). */
void kube_seal_wait_cancel(struct kube_seal_wait *w);

/* --- how it is --- */

/* There is something to be told by the next one: KMS providers, now or after a reload. */
bool kube_sealer_has_health(const struct kube_sealer *s);
bool kube_sealer_is_well(const struct kube_sealer *s);
void kube_sealer_metrics(const struct kube_sealer *s, struct buf *to);

#endif
