#include "cluster/installed/state/keys.h"

#include <errno.h>

#include "cluster/installed/state/record.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "kube/access/pki/authority.h"
#include "kube/access/pki/request.h"
#include "kube/storage/encryption/cipher.h"

#define SEAL_CONTEXT VIEW_LITERAL("keelson keys 1")
#define NEW_PAIR     HOST_PKI "/new-pair"

#define ROW(member, type, path) RECORD_FIELD(struct keys, member, RECORD_##type, path)

static const struct record_field fields[] = {
    ROW(authorities, LIST, "authorities"),
    ROW(cross_signed, LIST, "crossSigned"),
    ROW(tokens.private_key, TEXT, "serviceAccount.private"),
    ROW(tokens.public_keys, TEXT, "serviceAccount.public"),
    ROW(tokens.next_private, TEXT, "serviceAccount.nextPrivate"),
    ROW(tokens.next_public, TEXT, "serviceAccount.nextPublic"),
    ROW(encryption, LIST, "encryption"),
    ROW(inherited, ANY, "inherited"),
    ROW(seal_key, TEXT, "sealKey"),
    ROW(next_seal_key, TEXT, "nextSealKey"),
    ROW(predecessors, LIST, "predecessors"),
    ROW(introducer.chain, TEXT, "introducer.chain"),
    ROW(introducer.expires_s, NUMBER, "introducer.expires"),
    ROW(files, MAP, "files"),
    ROW(store.ca, TEXT, "externalStore.ca"),
    ROW(store.pair, TEXT, "externalStore.pair"),
    ROW(rotating.authorities, NUMBER, "rotating.authorities"),
    ROW(rotating.tokens, NUMBER, "rotating.serviceAccount"),
    ROW(rotating.encryption, NUMBER, "rotating.encryption"),
    ROW(rotating.seal, NUMBER, "rotating.seal"),
    ROW(rotating.remaining, LIST, "rotating.remaining"),
    {0},
};

const char *keys_new_private(void)
{
    struct kvs_error error;
    BUF(key);

    if (kube_pki_new_key(&key, &error) != 0) {
        (void)fail("%s", error.msg);
        return NULL;
    }
    return text_take(&key).data;
}

yyjson_mut_val *keys_new_authorities(void)
{
    static const char *const names[] = {KEYS_AUTHORITIES};
    /* Clients find an issuer by its name, so a CA and its successor need different ones. */
    const char *suffix = text_hex(keys_random(4));
    yyjson_mut_val *all = jsonf("{}");

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const char *key = keys_new_private();
        struct kvs_error error;
        BUF(cert);

        if (key == NULL) {
            return NULL;
        }
        if (kube_pki_new_authority(view_str(key), textf("keelson-%s-ca-%s", names[i], suffix),
                                   &cert, &error) != 0) {
            (void)fail("%s", error.msg);
            return NULL;
        }
        json_set_str(json_object(all, names[i]), "cert", text_take(&cert).data);
        json_set_str(json_object(all, names[i]), "key", key);
    }
    return all;
}

struct keys *keys_around(yyjson_mut_val *authorities)
{
    struct keys *keys = scratch_alloc(sizeof *keys);

    (void)record_read(fields, NULL, keys);
    (void)yyjson_mut_arr_append(keys->authorities, json_copy(authorities));
    (void)yyjson_mut_arr_append(keys->encryption, keys_new_encryption());
    keys->seal_key = text_base64(keys_random(KEYS_KEY_BYTES));
    return keys;
}

bool keys_new_token_pair(const char **ret_private, const char **ret_public)
{
    struct kvs_error error;
    bool ok = files_remove(NEW_PAIR) && files_make_dir(NEW_PAIR, 0700) &&
              (kube_pki_ensure_key(NEW_PAIR "/private", NEW_PAIR "/public", &error) == 0 ||
               fail("%s", error.msg));

    *ret_private = text_of(files_read(NEW_PAIR "/private"));
    *ret_public = text_of(files_read(NEW_PAIR "/public"));
    ok = ok && ((**ret_private != '\0' && **ret_public != '\0') ||
                fail("cannot read the new key in " NEW_PAIR));
    return files_remove(NEW_PAIR) && ok;
}

struct keys *keys_create(void)
{
    yyjson_mut_val *authorities = keys_new_authorities();
    struct keys *keys;

    if (authorities == NULL) {
        return NULL;
    }
    keys = keys_around(authorities);
    return keys_new_token_pair(&keys->tokens.private_key, &keys->tokens.public_keys) ? keys : NULL;
}

struct keys *keys_from_json(yyjson_mut_val *json, const char *source)
{
    struct keys *keys = scratch_alloc(sizeof *keys);

    keys->stored = json;
    if (record_read(fields, json, keys) != NULL || keys_signer(keys, "cluster") == NULL) {
        (void)fail("the cluster's keys in %s are missing or damaged", source);
        return NULL;
    }
    return keys;
}

struct keys *keys_load(void)
{
    struct kvs_view text = files_read(HOST_KEYS);
    struct keys *keys;

    if (text.data == NULL) {
        (void)fail("cannot read " HOST_KEYS ": %s", strerror(errno));
        return NULL;
    }
    fail_hold();
    keys = keys_from_json(json_parse(text), HOST_KEYS);
    (void)fail_release();
    if (keys == NULL) {
        (void)fail(HOST_KEYS " is damaged; copy it from another server");
    }
    return keys;
}

yyjson_mut_val *keys_to_json(const struct keys *keys)
{
    return record_write(fields, keys->stored, keys);
}

bool keys_save(const struct keys *keys)
{
    return files_write(HOST_KEYS, view_str(json_text(keys_to_json(keys))), 0600);
}

yyjson_mut_val *keys_signer(const struct keys *keys, const char *name)
{
    return kube_json_get(yyjson_mut_arr_get_first(keys->authorities), name);
}

const char *keys_bundle(const struct keys *keys, const char *name)
{
    const char *bundle = "";

    JSON_EACH(all, keys->authorities) {
        bundle = textf("%s%s%s", bundle, json_str(kube_json_get(all, name), "cert"),
                       json_str(kube_json_get(all, name), "also"));
    }
    return bundle;
}

/* `data` is NULL on failure. */
static struct kvs_view keys_apply(seal_cipher_fn *cipher, const char *key, struct kvs_view in)
{
    struct kvs_view bytes = text_from_base64(key);
    struct seal_key parsed = {.len = KEYS_KEY_BYTES};
    BUF(out);

    if (bytes.len != KEYS_KEY_BYTES || in.data == NULL) {
        return view_make(NULL, 0);
    }
    memcpy(parsed.bytes, bytes.data, bytes.len);
    if (cipher(&parsed, SEAL_CONTEXT, in, &out) != 0) {
        return view_make(NULL, 0);
    }
    return text_take(&out);
}

const char *keys_seal(const char *key, const char *plain)
{
    struct kvs_view sealed = keys_apply(seal_aesgcm.seal, key, view_str(plain));

    if (sealed.data == NULL) {
        (void)fail("cannot encrypt the cluster's keys");
        return NULL;
    }
    return text_base64(sealed);
}

const char *keys_unseal(const char *key, const char *sealed)
{
    return keys_apply(seal_aesgcm.open, key, text_from_base64(sealed)).data;
}
