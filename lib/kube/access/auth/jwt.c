#include "kube/access/auth/jwt.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/text_file.h"
#include "base/view.h"
#include "jws/key_set.h"

enum { RSA_BITS_LEAST = 2048, KEY_BYTES_MAX = 1 << 20, KEYS_MAX = 64 };

struct jwt_pair {
    struct jws_key *key;
    const struct jws_method *method;
    struct buf id; /* "kid": a hash of the public key, or what its signer calls it */
    bool is_hidden;
};

/* The first one signs; all verify. */
struct jwt_key {
    struct jwt_pair pairs[KEYS_MAX];
    size_t n;
};

/* In alphabetical order, as the discovery document lists them. */
static const char *const method_names[] = {"ES256", "ES384", "ES512", "RS256"};

/* NULL: the key is of no use for tokens. */
static const struct jws_method *jwt_method(const struct jws_key *key)
{
    for (size_t i = 0; i < ARRAY_LEN(method_names); i++) {
        const struct jws_method *method = jws_method_find(view_str(method_names[i]));

        if (jws_key_fits(key, method)) {
            return method_names[i][0] == 'R' && jws_key_bits(key) < RSA_BITS_LEAST ? NULL : method;
        }
    }
    return NULL;
}

/* --- keys ------------------------------------------------------------------------------------- */

static int jwt_error(struct kvs_error *error, int code, const char *file, const char *why)
{
    if (error != NULL) {
        error->code = code;
        (void)snprintf(error->msg, sizeof error->msg, "%s: %s", file, why);
    }
    return code;
}

static const char unusable[] =
    "not an RSA key of at least 2048 bits or an ECDSA key (P-256, P-384, P-521)";

/* Takes `added`, also on error. */
static int
jwt_key_add(struct jwt_key *key, struct jws_key *added, const char *file, struct kvs_error *error)
{
    const struct jws_method *method = jwt_method(added);
    struct jwt_pair *pair;

    for (size_t i = 0; i < key->n; i++) {
        if (key->pairs[i].method == method && jws_key_equal(key->pairs[i].key, added)) {
            jws_key_free(added);
            return 0;
        }
    }
    if (method == NULL || key->n == KEYS_MAX) {
        jws_key_free(added);
        return jwt_error(error, KVS_E_TLS, file, method == NULL ? unusable : "more than 64 keys");
    }
    pair = &key->pairs[key->n++];
    *pair = (struct jwt_pair){.key = added, .method = method};
    buf_init(&pair->id);
    return jws_key_name(added, &pair->id) == 0
               ? 0
               : jwt_error(error, KVS_E_TLS, file, "cannot encode its public key");
}

static int
jwt_key_read(struct jwt_key *key, struct kvs_view text, const char *file, struct kvs_error *error)
{
    struct jws_key *signer;
    int err = jws_key_read(text, JWS_PRIVATE, &signer);

    if (err == KVS_E_NOMEM) {
        return jwt_error(error, err, file, "out of memory");
    }
    return err != 0 ? jwt_error(error, KVS_E_TLS, file, unusable)
                    : jwt_key_add(key, signer, file, error);
}

static int jwt_key_trust_text(struct jwt_key *key,
                              struct kvs_view text,
                              const char *file,
                              struct kvs_error *error)
{
    for (size_t n = 0;; n++) {
        struct jws_key *next;
        int err = jws_key_read_next(&text, &next);

        if (err != 0) {
            return jwt_error(error, err, file, "out of memory");
        }
        if (next == NULL) {
            return n > 0 ? 0
                         : jwt_error(error, KVS_E_TLS, file, "no key or certificate in PEM format");
        }
        err = jwt_key_add(key, next, file, error);
        if (err != 0) {
            return err;
        }
    }
}

int jwt_key_trust(struct jwt_key *key, const char *file, struct kvs_error *error)
{
    struct buf text;
    int err;

    buf_init(&text);
    err = text_file_read(file, KEY_BYTES_MAX, &text, error);
    if (err == 0) {
        err = jwt_key_trust_text(key, buf_view(&text), file, error);
    }
    buf_fini(&text);
    return err;
}

int jwt_key_open(const char *private_file, struct jwt_key **ret_key, struct kvs_error *error)
{
    struct jwt_key *key = kvs_calloc(1, sizeof *key);
    struct buf text;
    int err;

    if (key == NULL) {
        return jwt_error(error, KVS_E_NOMEM, private_file, "out of memory");
    }
    buf_init(&text);
    err = text_file_read(private_file, KEY_BYTES_MAX, &text, error);
    if (err == 0) {
        err = jwt_key_read(key, buf_view(&text), private_file, error);
    }
    buf_fini(&text);
    if (err != 0) {
        jwt_key_free(key);
        return err;
    }
    *ret_key = key;
    return 0;
}

struct jwt_key *jwt_key_new(void)
{
    return kvs_calloc(1, sizeof(struct jwt_key));
}

int jwt_key_add_named(struct jwt_key *key,
                      struct kvs_view id,
                      struct kvs_view der,
                      bool is_hidden,
                      struct kvs_error *error)
{
    struct jwt_pair pair = {.is_hidden = is_hidden};

    if (key->n == KEYS_MAX) {
        return jwt_error(error, KVS_E_TLS, "key set", "more than 64 keys");
    }
    if (jws_key_read(der, JWS_PUBLIC_DER, &pair.key) == 0) {
        pair.method = jwt_method(pair.key);
    }
    if (pair.method == NULL) {
        jws_key_free(pair.key);
        return jwt_error(error, KVS_E_TLS, "key set", unusable);
    }
    buf_init(&pair.id);
    buf_append_view(&pair.id, id);
    key->pairs[key->n++] = pair;
    return pair.id.failed ? jwt_error(error, KVS_E_NOMEM, "key set", "out of memory") : 0;
}

bool jwt_key_has(const struct jwt_key *key, struct kvs_view id, bool *ret_is_hidden)
{
    for (size_t i = 0; i < key->n; i++) {
        if (view_equal(buf_view(&key->pairs[i].id), id)) {
            *ret_is_hidden = key->pairs[i].is_hidden;
            return true;
        }
    }
    return false;
}

void jwt_key_free(struct jwt_key *key)
{
    for (size_t i = 0; key != NULL && i < key->n; i++) {
        jws_key_free(key->pairs[i].key);
        buf_fini(&key->pairs[i].id);
    }
    kvs_free(key);
}

void jwt_key_set(const struct jwt_key *key, struct buf *to)
{
    size_t n = 0;

    buf_append_str(to, "{\"keys\":[");
    for (size_t i = 0; i < key->n; i++) {
        const struct jwt_pair *pair = &key->pairs[i];

        if (pair->is_hidden) {
            continue;
        }
        buf_append_str(to, n++ == 0 ? "" : ",");
        jws_key_set_write_item(pair->key, pair->method, buf_view(&pair->id), to);
    }
    buf_append_str(to, "]}");
}

void jwt_key_methods(const struct jwt_key *key, struct buf *to)
{
    const char *before = "";

    buf_append_str(to, "[");

    for (size_t m = 0; m < ARRAY_LEN(method_names); m++) {
        for (size_t i = 0; i < key->n; i++) {
            if (!key->pairs[i].is_hidden &&
                strcmp(jws_method_name(key->pairs[i].method), method_names[m]) == 0) {
                buf_printf(to, "%s\"%s\"", before, method_names[m]);
                before = ",";
                break;
            }
        }
    }
    buf_append_str(to, "]");
}

/* --- tokens ----------------------------------------------------------------------------------- */

int jwt_sign(const struct jwt_key *key, struct kvs_view payload, struct buf *to)
{
    const struct jwt_pair *signer = &key->pairs[0];
    struct buf header;
    int err;

    buf_init(&header);
    buf_printf(&header, "{\"alg\":\"%s\",\"kid\":\"%.*s\"}", jws_method_name(signer->method),
               (int)signer->id.len, (const char *)signer->id.data);
    err = header.failed ? KVS_E_NOMEM
                        : jws_sign(signer->method, signer->key, buf_view(&header), payload, to);
    buf_fini(&header);
    return err;
}

int jwt_verify(const struct jwt_key *key, struct kvs_view token, struct buf *to)
{
    int err = KVS_E_INVALID;

    for (size_t i = 0; err == KVS_E_INVALID && i < key->n; i++) {
        err = jws_verify(key->pairs[i].method, key->pairs[i].key, token, to);
    }
    return err;
}

int jwt_sign_detached(struct kvs_view id,
                      struct kvs_view secret,
                      struct kvs_view content,
                      struct buf *to)
{
    struct jws_key *key;
    struct buf header;
    int err = jws_key_read(secret, JWS_SECRET, &key);

    if (err != 0) {
        return err;
    }
    buf_init(&header);
    buf_printf(&header, "{\"alg\":\"HS256\",\"kid\":\"%.*s\"}", (int)id.len, (const char *)id.data);
    err = header.failed ? KVS_E_NOMEM
                        : jws_sign_detached(jws_method_find(VIEW_LITERAL("HS256")), key,
                                            buf_view(&header), content, to);
    buf_fini(&header);
    jws_key_free(key);
    return err;
}
