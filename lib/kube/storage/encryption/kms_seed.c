/* The cache of the seeds of stored values. The plugin decrypts each seed once. */
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/bytes.h"
#include "base/view.h"
#include "kube/storage/encryption/kms_int.h"

enum {
    SEEDS_MAX = 4096, /* one for each start of a server that has written something */
    REFUSED_MS = 3000,
    UID_TEXT = 37,
};

/* --- lookup ----------------------------------------------------------------------------------- */

static void seed_hash(EVP_MD_CTX *c, bool *ok, struct kvs_view part)
{
    uint8_t len[8];

    store_le64(len, part.len);
    *ok = *ok && EVP_DigestUpdate(c, len, sizeof len) == 1 &&
          EVP_DigestUpdate(c, part.len == 0 ? "" : part.data, part.len) == 1;
}

/* Hashes everything that the plugin needs to decrypt the seed. */
static int seed_digest(const Kms__EncryptedObject *e, uint8_t *to)
{
    EVP_MD_CTX *c = EVP_MD_CTX_new();
    uint8_t type = (uint8_t)e->encrypted_dek_source_type;
    bool ok = c != NULL && EVP_DigestInit_ex(c, EVP_sha256(), NULL) == 1;

    seed_hash(c, &ok, view_make(&type, 1));
    seed_hash(c, &ok, pbc_view(e->encrypted_dek_source));
    seed_hash(c, &ok, pbc_view(e->key_id));
    for (size_t i = 0; i < e->n_annotations; i++) {
        seed_hash(c, &ok, pbc_view(e->annotations[i]->key));
        seed_hash(c, &ok, pbc_view(e->annotations[i]->value));
    }
    ok = ok && EVP_DigestFinal_ex(c, to, NULL) == 1;
    EVP_MD_CTX_free(c);
    return ok ? 0 : KVS_E_NOMEM;
}

static void seed_free(struct seal_kms *k, struct kms_seed *s)
{
    list_remove(&s->node);
    k->n_seeds--;
    OPENSSL_cleanse(s, sizeof *s);
    kvs_free(s);
}

/* Evicts the least recently used seed, unless the plugin is decrypting it. */
static void seed_make_room(struct seal_kms *k)
{
    struct kms_seed *last = container_of(k->seeds.prev, struct kms_seed, node);

    if (k->n_seeds >= SEEDS_MAX && last->state != KMS_SEED_ASKED) {
        seed_free(k, last);
    }
}

/* Moves it to the front; NULL if there is none. */
static struct kms_seed *seed_find(struct seal_kms *k, const uint8_t *digest)
{
    LIST_FOREACH(it, &k->seeds)
    {
        struct kms_seed *s = container_of(it, struct kms_seed, node);

        if (memcmp(s->digest, digest, sizeof s->digest) == 0) {
            list_remove(&s->node);
            list_push_front(&k->seeds, &s->node);
            return s;
        }
    }
    return NULL;
}

static struct kms_seed *
seed_new(struct seal_kms *k, const Kms__EncryptedObject *e, const uint8_t *digest)
{
    struct kms_seed *s = kvs_calloc(1, sizeof *s);

    if (s == NULL) {
        return NULL;
    }
    seed_make_room(k);
    memcpy(s->digest, digest, sizeof s->digest);
    s->type = (int)e->encrypted_dek_source_type;
    list_push_front(&k->seeds, &s->node);
    k->n_seeds++;
    return s;
}

int kms_seed_add(struct seal_kms *k, const Kms__EncryptedObject *e, const struct seal_key *key)
{
    uint8_t digest[KMS_DIGEST_BYTES];
    struct kms_seed *s;
    int err = seed_digest(e, digest);

    if (err != 0) {
        return err;
    }
    s = seed_find(k, digest);
    if (s == NULL) {
        s = seed_new(k, e, digest);
    }
    if (s == NULL) {
        return KVS_E_NOMEM;
    }
    if (s->state != KMS_SEED_ASKED) {
        s->key = *key;
        s->state = KMS_SEED_KNOWN;
    }
    return 0;
}

void kms_seeds_retry(struct seal_kms *k)
{
    LIST_FOREACH_SAFE(it, after, &k->seeds)
    {
        struct kms_seed *s = container_of(it, struct kms_seed, node);

        if (s->state == KMS_SEED_REFUSED) {
            seed_free(k, s);
        }
    }
}

void kms_seeds_free(struct seal_kms *k)
{
    while (!list_empty(&k->seeds)) {
        seed_free(k, container_of(k->seeds.next, struct kms_seed, node));
    }
}

/* --- requests to the plugin ------------------------------------------------------------------- */

/* Returns an error text if the plugin's key is invalid, else NULL. */
static const char *seed_take(struct kms_seed *s, struct kvs_view answer)
{
    const Kms__DecryptResponse *a;
    ARENA(arena);
    const char *wrong = "the decrypted key has an invalid length";
    size_t len;

    a = pbc_unpack(&arena, &kms__decrypt_response__descriptor, answer);
    if (a == NULL) {
        wrong = "cannot decode the response";
    } else {
        len = a->plaintext.len;
        if (s->type == KMS_SOURCE_SEED ? len >= SEAL_SEED_BYTES && len <= SEAL_KEY_BYTES_MAX
                                       : len == 16 || len == 24 || len == 32) {
            memcpy(s->key.bytes, a->plaintext.data, len);
            s->key.len = len;
            wrong = NULL;
        }
        if (len > 0) {
            OPENSSL_cleanse(a->plaintext.data, len);
        }
    }
    return wrong;
}

/* True for statuses that mean no response, as opposed to a refusal. */
static bool seed_is_lost(enum rpc_status status)
{
    return status == RPC_UNAVAILABLE || status == RPC_DEADLINE_EXCEEDED || status == RPC_CANCELED;
}

static void
seed_done(struct kms_call *c, enum rpc_status status, const char *text, struct kvs_view answer)
{
    struct kms_seed *s = container_of(c, struct kms_seed, call);
    struct seal_kms *k = c->kms;
    const char *wrong = status == RPC_OK ? seed_take(s, answer) : text;

    s->state = wrong == NULL ? KMS_SEED_KNOWN : KMS_SEED_REFUSED;
    s->refused_ms = loop_now_ms(k->options.loop);
    if (wrong != NULL) {
        log_error(k->options.log, "KMS provider failed to decrypt the key of stored objects",
                  LOG_STR("provider", k->name), LOG_STR("reason", wrong));
        if (seed_is_lost(status)) {
            kms_unwell(k, text);
        }
    }
    k->options.changed(k->options.ctx, false);
}

static int seed_ask(struct seal_kms *k, struct kms_seed *s, const Kms__EncryptedObject *e)
{
    char uid[UID_TEXT];
    Kms__DecryptRequest q = {.ciphertext = e->encrypted_dek_source,
                             .uid = uid,
                             .key_id = e->key_id,
                             .annotations = e->annotations,
                             .n_annotations = e->n_annotations};
    BUF(request);
    int err;

    kms_uid(uid, sizeof uid);
    pbc_pack(&request, &kms__decrypt_request__descriptor, &q);
    s->call.done = seed_done;
    err = request.failed ? KVS_E_NOMEM : kms_call(k, &s->call, KMS_DECRYPT, buf_view(&request));
    s->state = KMS_SEED_ASKED;
    k->counts.misses++;
    return err;
}

/* The seed of an envelope. KVS_E_AGAIN, KVS_E_PERMISSION, KVS_E_NOMEM. */
static int
seed_get(struct seal_kms *k, const Kms__EncryptedObject *e, const struct kms_seed **ret_seed)
{
    uint8_t digest[KMS_DIGEST_BYTES];
    struct kms_seed *s;
    int err = seed_digest(e, digest);

    if (err != 0) {
        return err;
    }
    s = seed_find(k, digest);
    if (s != NULL && s->state == KMS_SEED_REFUSED &&
        loop_now_ms(k->options.loop) - s->refused_ms >= REFUSED_MS) {
        seed_free(k, s);
        s = NULL;
    }
    if (s == NULL) {
        s = seed_new(k, e, digest);
        err = s == NULL ? KVS_E_NOMEM : seed_ask(k, s, e);
        if (err != 0 && s != NULL) {
            seed_free(k, s);
        }
        return err != 0 ? err : KVS_E_AGAIN;
    }
    *ret_seed = s;
    return s->state == KMS_SEED_KNOWN   ? 0
           : s->state == KMS_SEED_ASKED ? KVS_E_AGAIN
                                        : KVS_E_PERMISSION;
}

/* --- decrypting ------------------------------------------------------------------------------- */

static int
seed_envelope(struct arena *arena, struct kvs_view envelope, Kms__EncryptedObject **ret_e)
{
    Kms__EncryptedObject *e = pbc_unpack(arena, &kms__encrypted_object__descriptor, envelope);

    if (e == NULL || e->encrypted_data.len == 0 || kms_envelope_check(e) != NULL) {
        return KVS_E_PERMISSION;
    }
    *ret_e = e;
    return 0;
}

bool seal_kms_has_key(struct seal_kms *k, struct kvs_view envelope)
{
    const struct kms_seed *s;
    Kms__EncryptedObject *e = NULL;
    ARENA(arena);
    int err;

    err = seed_envelope(&arena, envelope, &e);
    if (err == 0) {
        err = seed_get(k, e, &s);
    }
    return err != KVS_E_AGAIN;
}

int seal_kms_open(struct seal_kms *k,
                  struct kvs_view context,
                  struct kvs_view envelope,
                  struct buf *to,
                  bool *ret_stale)
{
    const struct kms_current *current = &k->current;
    const struct kms_seed *s = NULL;
    Kms__EncryptedObject *e = NULL;
    ARENA(arena);
    int err;

    err = seed_envelope(&arena, envelope, &e);
    if (err == 0) {
        err = seed_get(k, e, &s);
    }
    if (err == 0) {
        err = (s->type == KMS_SOURCE_SEED ? seal_seed : seal_aesgcm)
                  .open(&s->key, context, pbc_view(e->encrypted_data), to);
    }
    if (err == 0) {
        kms_count_key(&k->counts, pbc_view(e->key_id), KMS_FROM_STORE);
        *ret_stale =
            current->is_set && (e->encrypted_dek_source_type != KMS_SOURCE_SEED ||
                                !view_equal(pbc_view(e->key_id), buf_view(&current->key_id)));
    }
    return err;
}
