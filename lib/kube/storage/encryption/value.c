/* Encrypts with the first provider, and tries all in turn to decrypt. A value's prefix names its
 * provider, but several providers may have the same prefix. */
#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/storage/encryption/sealer_int.h"

static const char sealed_prefix[] = "k8s:enc:";

static const struct {
    const char *prefix;
    const struct seal_cipher *cipher;
} methods[SEAL_METHOD_COUNT] = {
    [SEAL_IDENTITY] = {"", NULL},
    [SEAL_AESCBC] = {"k8s:enc:aescbc:v1:", &seal_aescbc},
    [SEAL_AESGCM] = {"k8s:enc:aesgcm:v1:", &seal_aesgcm},
    [SEAL_SECRETBOX] = {"k8s:enc:secretbox:v1:", &seal_secretbox},
    [SEAL_KMS] = {"k8s:enc:kms:v2:", NULL},
};

/* Takes `prefix` off `value`. */
static bool value_skip(struct kvs_view *value, struct kvs_view prefix)
{
    if (value->len < prefix.len || memcmp(value->data, prefix.data, prefix.len) != 0) {
        return false;
    }
    *value = view_make((const char *)value->data + prefix.len, value->len - prefix.len);
    return true;
}

/* The name of a key or of a KMS provider, with its colon. */
static bool value_skip_name(struct kvs_view *value, struct kvs_view name)
{
    struct kvs_view rest = *value;

    if (!value_skip(&rest, name) || !value_skip(&rest, VIEW_LITERAL(":"))) {
        return false;
    }
    *value = rest;
    return true;
}

static bool value_is_sealed(struct kvs_view value)
{
    return value_skip(&value, VIEW_LITERAL(sealed_prefix));
}

/* --- encrypting ------------------------------------------------------------------------------- */

static int value_seal(const struct seal_provider *p,
                      struct kvs_view key,
                      struct kvs_view plain,
                      struct buf *to)
{
    buf_append_str(to, methods[p->method].prefix);
    buf_append_view(to, p->method == SEAL_KMS ? view_str(p->name) : p->keys[0].name);
    buf_append_str(to, ":");
    return p->method == SEAL_KMS ? seal_kms_seal(p->kms, key, plain, to)
                                 : methods[p->method].cipher->seal(&p->keys[0].key, key, plain, to);
}

int kube_seal(struct kube_sealer *s,
              struct kvs_view key,
              struct kvs_view plain,
              struct buf *to,
              struct kvs_view *ret_stored)
{
    const struct seal_rule *rule = s == NULL ? NULL : seal_rule_of(s, key);
    size_t before = to->len;
    const struct seal_provider *p;
    int err = 0;

    *ret_stored = plain;
    if (rule == NULL) {
        return 0;
    }
    p = rule->providers[0];
    if (p->method != SEAL_IDENTITY) {
        err = value_seal(p, key, plain, to);
        err = err == 0 && to->failed ? KVS_E_NOMEM : err;
        *ret_stored = view_make(to->data + before, to->len - before);
    }
    s->to_store[p->method].ok += err == 0;
    s->to_store[p->method].failed += err != 0;
    return err;
}

/* --- decrypting ------------------------------------------------------------------------------- */

/* The value is without the provider's prefix. KVS_E_PERMISSION: none of its keys decrypts it. */
static int value_open_keys(const struct seal_provider *p,
                           struct kvs_view key,
                           struct kvs_view stored,
                           struct buf *to,
                           bool *ret_stale)
{
    int err = KVS_E_PERMISSION;

    for (size_t i = 0; err == KVS_E_PERMISSION && i < p->n_keys; i++) {
        struct kvs_view rest = stored;

        if (value_skip_name(&rest, p->keys[i].name)) {
            err = methods[p->method].cipher->open(&p->keys[i].key, key, rest, to);
            *ret_stale = i > 0;
        }
    }
    return err;
}

/* KVS_E_PERMISSION: this provider cannot decrypt it. */
static int value_open(const struct seal_provider *p,
                      struct kvs_view key,
                      struct kvs_view stored,
                      struct buf *to,
                      bool *ret_stale)
{
    struct kvs_view rest = stored;

    *ret_stale = false;
    if (p->method == SEAL_IDENTITY) {
        return value_is_sealed(stored) ? KVS_E_PERMISSION : 0;
    }
    if (!value_skip(&rest, view_str(methods[p->method].prefix))) {
        return KVS_E_PERMISSION;
    }
    if (p->method != SEAL_KMS) {
        return value_open_keys(p, key, rest, to, ret_stale);
    }
    return value_skip_name(&rest, view_str(p->name))
               ? seal_kms_open(p->kms, key, rest, to, ret_stale)
               : KVS_E_PERMISSION;
}

int kube_unseal(struct kube_sealer *s,
                struct kvs_view key,
                struct kvs_view stored,
                struct buf *to,
                struct kvs_view *ret_plain,
                bool *ret_stale)
{
    const struct seal_rule *rule = s == NULL ? NULL : seal_rule_of(s, key);
    int err = KVS_E_PERMISSION;
    size_t before;

    *ret_plain = stored;
    *ret_stale = false;
    if (rule == NULL) {
        return value_is_sealed(stored) ? KVS_E_PERMISSION : 0;
    }
    before = to->len;
    for (size_t i = 0; i < rule->n_providers; i++) {
        const struct seal_provider *p = rule->providers[i];

        err = value_open(p, key, stored, to, ret_stale);
        if (err == 0) {
            if (p->method != SEAL_IDENTITY) {
                *ret_plain = view_make(to->data + before, to->len - before);
            }
            *ret_stale = *ret_stale || i > 0;
            s->from_store[p->method].ok++;
            return 0;
        }
        if (err == KVS_E_NOMEM) {
            return err;
        }
    }
    s->from_store[rule->providers[0]->method].failed++;
    return KVS_E_PERMISSION;
}

bool kube_sealer_has_key(struct kube_sealer *s, struct kvs_view key, struct kvs_view stored)
{
    struct kvs_view rest = stored;
    const struct seal_rule *rule;

    if (s == NULL || !value_skip(&rest, view_str(methods[SEAL_KMS].prefix))) {
        return true;
    }
    rule = seal_rule_of(s, key);
    for (size_t i = 0; rule != NULL && i < rule->n_providers; i++) {
        const struct seal_provider *p = rule->providers[i];

        if (p->method == SEAL_KMS && value_skip_name(&rest, view_str(p->name))) {
            return seal_kms_has_key(p->kms, rest);
        }
    }
    return true;
}
