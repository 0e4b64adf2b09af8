/* One KMS provider: a plugin behind a unix socket that keeps a key of its own, and encrypts with it
 * the keys that values are encrypted with.
 *
 *   Status --another key--> Encrypt(new seed) --> ready: seals with it
 *     ^ `--the same key: goes on with the seed--'    |
 *     `-------- every 20 s; 3 s while it fails ------'
 *
 * A seed may be used for three minutes after the plugin last confirmed its key: then sealing fails
 * until it answers again. What was sealed with other seeds, by other servers, is opened as soon as
 * the plugin has decrypted those: one call for each seed, not for each value. Loop thread. */
#ifndef KUBE_SEAL_KMS_H
#define KUBE_SEAL_KMS_H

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
    /* Something has come that somebody may wait for. `recovered`: the plugin answers again, so that
     * what could not be opened perhaps can be. Not from within a call below. */
    void (*changed)(void *ctx, bool recovered);
    void *ctx;
};

/* KVS_E_NOMEM, KVS_E_ADDRESS. */
KVS_MUST_USE int seal_kms_new(const struct seal_kms_options *options, struct seal_kms **ret_kms);
/* NULL is allowed. */
void seal_kms_free(struct seal_kms *k);

/* It is the one that such options would make. */
bool seal_kms_is(const struct seal_kms *k, const struct seal_kms_options *options);

/* Values can be sealed. */
bool seal_kms_is_ready(const struct seal_kms *k);
/* The plugin's last answer was in order. */
bool seal_kms_is_well(const struct seal_kms *k);
/* The plugin has been asked, and has answered or not. */
bool seal_kms_is_tried(const struct seal_kms *k);

/* Appends the envelope. KVS_E_UNAVAILABLE: it is not ready; KVS_E_NOMEM. */
KVS_MUST_USE int
seal_kms_seal(struct seal_kms *k, struct kvs_view context, struct kvs_view plain, struct buf *to);

/* The key of an envelope is known, or will not be. False: the plugin has been asked for it, and
 * `changed` follows. */
bool seal_kms_has_key(struct seal_kms *k, struct kvs_view envelope);

/* Appends what is in an envelope. `ret_stale`: the plugin has another key now. KVS_E_AGAIN: the
 * plugin has been asked for its key, `changed` follows. KVS_E_PERMISSION: it refused, or the
 * envelope is none; KVS_E_NOMEM. */
KVS_MUST_USE int seal_kms_open(struct seal_kms *k,
                               struct kvs_view context,
                               struct kvs_view envelope,
                               struct buf *to,
                               bool *ret_stale);

/* Appends the metrics of `n` providers. */
void seal_kms_metrics(struct seal_kms *const *kms, size_t n, struct buf *to);

#endif
