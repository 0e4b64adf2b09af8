#include "cluster/installed/state/keys.h"

#include <errno.h>

#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "kube/access/pki/authority.h"
#include "kube/access/pki/request.h"
#include "kube/storage/encryption/cipher.h"

#define SEAL_CONTEXT VIEW_LITERAL("keelson keys 1")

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

yyjson_mut_val *keys_around(yyjson_mut_val *authorities)
{
    return jsonf("{\"authorities\":[%s],\"encryption\":[%s],\"sealKey\":\"%s\"}",
                 json_text(authorities), json_text(keys_new_encryption()),
                 text_base64(keys_random(KEYS_KEY_BYTES)));
}

yyjson_mut_val *keys_create(void)
{
    yyjson_mut_val *authorities = keys_new_authorities();
    yyjson_mut_val *keys = keys_around(authorities);
    yyjson_mut_val *tokens = json_object(keys, "serviceAccount");
    struct kvs_error error;

    if (authorities == NULL || !files_make_dir(HOST_PKI, 0700)) {
        return NULL;
    }
    if (kube_pki_ensure_key(HOST_PKI "/sa.key", HOST_PKI "/sa.pub", &error) != 0) {
        (void)fail("%s", error.msg);
        return NULL;
    }
    json_set_str(tokens, "private", text_of(files_read(HOST_PKI "/sa.key")));
    json_set_str(tokens, "public", text_of(files_read(HOST_PKI "/sa.pub")));
    return keys;
}

yyjson_mut_val *keys_load(void)
{
    struct kvs_view text = files_read(HOST_KEYS);
    yyjson_mut_val *keys;

    if (text.data == NULL) {
        (void)fail("cannot read " HOST_KEYS ": %s", strerror(errno));
        return NULL;
    }
    keys = json_parse(text);
    if (keys_signer(keys, "cluster") == NULL) {
        (void)fail(HOST_KEYS " is damaged; copy it from another server");
        return NULL;
    }
    return keys;
}

bool keys_save(yyjson_mut_val *keys)
{
    return files_write(HOST_KEYS, view_str(json_text(keys)), 0600);
}

yyjson_mut_val *keys_signer(yyjson_mut_val *keys, const char *name)
{
    return kube_json_get(yyjson_mut_arr_get_first(kube_json_get(keys, "authorities")), name);
}

const char *keys_bundle(yyjson_mut_val *keys, const char *name)
{
    const char *bundle = "";

    JSON_EACH(all, kube_json_get(keys, "authorities")) {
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
