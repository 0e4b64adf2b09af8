#include "auth/jwt.h"

#include <stdio.h>
#include <string.h>
#include <yyjson.h>

#include "base/alloc.h"
#include "base/duration.h"
#include "base/error.h"
#include "base/number.h"
#include "base/text_file.h"
#include "base/view.h"
#include "jws/token.h"

enum { KEY_BYTES_MAX = 1 << 20, TTL_DEFAULT_MS = 300000 };

struct auth_jwt {
    const struct jws_method *method;
    struct jws_key *key;
    bool verify_only;
    uint64_t ttl_s;
};

/* --- Options ---------------------------------------------------------------------------------- */

struct options {
    const struct jws_method *method;
    char pub_key[1024];
    char priv_key[1024];
    uint64_t ttl_ms;
};

static int fail(struct kvs_error *error, const char *what, const char *about)
{
    return error_set(error, KVS_E_INVALID, "--auth-token=jwt: %s%s", what, about);
}

static int option_take(struct options *o, char *item, struct kvs_error *error)
{
    char *value = strchr(item, '=');

    if (value == NULL) {
        return fail(error, "an option without a value: ", item);
    }
    *value++ = '\0';
    if (strcmp(item, "sign-method") == 0) {
        o->method = jws_method_find(view_str(value));
        return o->method != NULL ? 0 : fail(error, "unknown sign-method ", value);
    }
    if (strcmp(item, "ttl") == 0) {
        bool ok = duration_parse_ms(value, UINT32_MAX, &o->ttl_ms) && o->ttl_ms >= 1000;

        return ok ? 0 : fail(error, "bad ttl ", value);
    }
    if (strcmp(item, "pub-key") == 0) {
        (void)snprintf(o->pub_key, sizeof o->pub_key, "%s", value);
        return 0;
    }
    if (strcmp(item, "priv-key") == 0) {
        (void)snprintf(o->priv_key, sizeof o->priv_key, "%s", value);
        return 0;
    }
    return fail(error, "unknown option ", item);
}

static int options_read(const char *text, struct options *o, struct kvs_error *error)
{
    struct kvs_view item;
    int err = 0;

    *o = (struct options){.ttl_ms = TTL_DEFAULT_MS};
    (void)view_next_item(&text, &item); /* "jwt" */
    while (err == 0 && view_next_item(&text, &item)) {
        char one[1100];

        if (item.len >= sizeof one) {
            return fail(error, "an option is too long", "");
        }
        memcpy(one, item.data, item.len);
        one[item.len] = '\0';
        err = option_take(o, one, error);
    }
    if (err == 0 && o->method == NULL) {
        err = fail(error, "sign-method is missing", "");
    }
    return err;
}

/* --- Keys ------------------------------------------------------------------------------------- */

static int
key_read(const char *file, enum jws_key_form form, struct auth_jwt *jwt, struct kvs_error *error)
{
    struct jws_key *key = NULL;
    BUF(text);
    int err;

    err = text_file_read(file, KEY_BYTES_MAX, &text, error);
    if (err == 0 && text.len == 0) {
        err = fail(error, "empty key: ", file);
    }
    if (err == 0) {
        err = jws_key_read(buf_view(&text), form, &key);
        if (err == KVS_E_INVALID || (err == 0 && !jws_key_fits(key, jwt->method))) {
            err = fail(error, "not a key for this sign-method: ", file);
        } else if (err == 0 && jwt->key != NULL && !jws_key_equal(key, jwt->key)) {
            err = fail(error, "the public key does not match the private key", "");
        }
    }
    if (err == 0 && jwt->key == NULL) {
        jwt->key = key;
    } else {
        jws_key_free(key);
    }
    if (text.len > 0) {
        explicit_bzero(text.data, text.len);
    }
    return err;
}

int auth_jwt_open(const char *text, struct auth_jwt **ret_jwt, struct kvs_error *error)
{
    struct options o;
    struct auth_jwt *jwt;
    bool is_secret;
    int err = options_read(text, &o, error);

    if (err != 0) {
        return err;
    }
    is_secret = jws_method_is_secret(o.method);
    jwt = kvs_calloc(1, sizeof *jwt);
    if (jwt == NULL) {
        return KVS_E_NOMEM;
    }
    jwt->method = o.method;
    jwt->ttl_s = o.ttl_ms / 1000;
    jwt->verify_only = o.priv_key[0] == '\0';
    if (jwt->verify_only && (o.pub_key[0] == '\0' || is_secret)) {
        err = fail(error, "priv-key is missing", "");
    }
    if (err == 0 && !jwt->verify_only) {
        err = key_read(o.priv_key, is_secret ? JWS_SECRET : JWS_PRIVATE, jwt, error);
    }
    if (err == 0 && o.pub_key[0] != '\0' && !is_secret) {
        err = key_read(o.pub_key, JWS_PUBLIC, jwt, error);
    }
    if (err != 0) {
        auth_jwt_free(jwt);
        return err;
    }
    *ret_jwt = jwt;
    return 0;
}

void auth_jwt_free(struct auth_jwt *jwt)
{
    if (jwt != NULL) {
        jws_key_free(jwt->key);
        kvs_free(jwt);
    }
}

/* --- Tokens ----------------------------------------------------------------------------------- */

int auth_jwt_sign(const struct auth_jwt *jwt,
                  struct kvs_view user,
                  uint64_t revision,
                  uint64_t now_s,
                  struct buf *to)
{
    uint64_t expires_s = now_s + jwt->ttl_s;
    BUF(header);
    BUF(claims);
    int err;

    if (jwt->verify_only) {
        return KVS_E_INVALID;
    }
    buf_printf(&header, "{\"alg\":\"%s\",\"typ\":\"JWT\"}", jws_method_name(jwt->method));
    buf_printf(&claims,
               "{\"exp\":%llu,\"revision\":%llu,\"username\":", (unsigned long long)expires_s,
               (unsigned long long)revision);
    buf_append_json(&claims, user);
    buf_append_u8(&claims, '}');
    err = header.failed || claims.failed
              ? KVS_E_NOMEM
              : jws_sign(jwt->method, jwt->key, buf_view(&header), buf_view(&claims), to);
    return err == KVS_E_TLS ? KVS_E_INTERNAL : err;
}

static bool claims_read(struct buf *memory, struct auth_claims *ret)
{
    yyjson_doc *doc =
        memory->len == 0 ? NULL : yyjson_read((const char *)memory->data, memory->len, 0);
    yyjson_val *claims = yyjson_doc_get_root(doc);
    yyjson_val *user = yyjson_obj_get(claims, "username");
    yyjson_val *revision = yyjson_obj_get(claims, "revision");
    yyjson_val *exp = yyjson_obj_get(claims, "exp");
    bool ok = yyjson_is_str(user) && yyjson_is_num(revision) && yyjson_is_num(exp) &&
              yyjson_get_num(revision) >= 0 && yyjson_get_num(exp) >= 0;

    if (ok) {
        ret->revision = (uint64_t)number_to_int(yyjson_get_num(revision));
        ret->expires_s = (uint64_t)number_to_int(yyjson_get_num(exp));
        buf_clear(memory); /* the document has its own copy */
        buf_append(memory, yyjson_get_str(user), yyjson_get_len(user));
        ret->user = buf_view(memory);
        ok = !memory->failed;
    }
    yyjson_doc_free(doc);
    return ok;
}

bool auth_jwt_read(const struct auth_jwt *jwt,
                   struct kvs_view token,
                   uint64_t now_s,
                   struct buf *memory,
                   struct auth_claims *ret_claims)
{
    buf_clear(memory);
    return jws_verify(jwt->method, jwt->key, token, memory) == 0 &&
           claims_read(memory, ret_claims) && now_s < ret_claims->expires_s;
}
