#include "cluster/installed/identity/chosen_token.h"

#include <endian.h>
#include <time.h>

#include "cluster/installed/identity/token.h"
#include "kube/access/pki/authority.h"
#include "kube/access/pki/derive.h"
#include "kube/access/pki/pin.h"

struct introducer {
    struct kube_pki_authority ca;
    struct kvs_view pin;
};

static bool derive_introducer(const struct token *server, struct introducer *ret)
{
    uint8_t *pin = scratch_alloc(KUBE_PKI_PIN_BYTES);
    struct kvs_error error = {.msg = "it has no public key"};
    bool ok;
    BUF(key);
    BUF(cert);

    ok = kube_pki_derive_key(text_from_base64(server->key), &key, &error) == 0 &&
         kube_pki_new_authority(buf_view(&key), "keelson-token", &cert, &error) == 0 &&
         kube_pki_pin_key(buf_view(&cert), pin);
    *ret = (struct introducer){{text_take(&cert), text_take(&key)},
                               view_make(pin, KUBE_PKI_PIN_BYTES)};
    return ok || fail("cannot derive the token's CA: %s", error.msg);
}

static bool derive_worker(struct chosen_tokens *tokens)
{
    uint64_t numbers[TOKEN_ID_LEN + TOKEN_SECRET_LEN];
    char text[ARRAY_LEN(numbers)];

    if (kube_pki_derive_bytes(text_from_base64(tokens->server.key), "keelson worker token 1",
                              numbers, sizeof numbers) != 0) {
        return fail("cannot derive the worker's token");
    }
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        text[i] = TOKEN_CHARACTERS[le64toh(numbers[i]) % (sizeof TOKEN_CHARACTERS - 1)];
    }
    tokens->worker =
        (struct token){.pin = tokens->server.pin,
                       .id = text_of(view_make(text, TOKEN_ID_LEN)),
                       .secret = text_of(view_make(text + TOKEN_ID_LEN, TOKEN_SECRET_LEN))};
    return true;
}

bool chosen_token_generate(struct chosen_tokens *ret_tokens)
{
    struct introducer introducer;

    ret_tokens->server = token_make(view_str(""), true);
    if (!derive_introducer(&ret_tokens->server, &introducer)) {
        return false;
    }
    ret_tokens->server.pin = introducer.pin;
    return derive_worker(ret_tokens);
}

bool chosen_token_parse(const char *text, struct chosen_tokens *ret_tokens)
{
    struct introducer introducer;

    if (!token_parse(text, &ret_tokens->server)) {
        return false;
    }
    if (ret_tokens->server.key == NULL) {
        return fail("this token is for workers; keelson init needs the one for servers");
    }
    if (!derive_introducer(&ret_tokens->server, &introducer)) {
        return false;
    }
    if (!view_equal(introducer.pin, ret_tokens->server.pin)) {
        return fail("this token belongs to an existing cluster; keelson token generate makes one "
                    "for a new cluster");
    }
    return derive_worker(ret_tokens);
}

bool chosen_token_introduce(const struct chosen_tokens *tokens, struct keys *keys, int64_t ttl_s)
{
    struct kvs_view cluster_ca = view_str(json_str(keys_signer(keys, "cluster"), "cert"));
    struct introducer introducer;
    struct kvs_error error;
    BUF(chain);

    if (!derive_introducer(&tokens->server, &introducer)) {
        return false;
    }
    if (kube_pki_cross_sign(&introducer.ca, cluster_ca, &chain, &error) != 0) {
        return fail("%s", error.msg);
    }
    buf_append_view(&chain, introducer.ca.cert);
    keys->introducer.chain = text_take(&chain).data;
    keys->introducer.expires_s = time(NULL) + ttl_s;
    return true;
}
