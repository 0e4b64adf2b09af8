/* Encryption configurations of any bytes are read, or refused in words; envelopes and values from
 * the store are opened, or refused. */
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/storage/encryption/config.h"
#include "kube/storage/encryption/kms_message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void fuzz_config(struct kvs_view text)
{
    struct kvs_error error = {0};
    struct seal_config *config;
    const struct seal_rule *rule;

    if (seal_config_read(text, &config, &error) != 0) {
        kvs_assert(error.msg[0] != '\0');
        return;
    }
    rule = seal_config_rule(config, view_str(""), view_str("secrets"));
    kvs_assert(rule == NULL || (rule->n_providers > 0 && rule->providers[0] != NULL));
    seal_config_free(config);
}

static void fuzz_value(struct kvs_view value)
{
    static const struct seal_cipher *const ciphers[] = {&seal_aescbc, &seal_aesgcm, &seal_secretbox,
                                                        &seal_seed};
    const struct seal_key key = {.len = 32};
    Kms__EncryptedObject *e;
    ARENA(arena);
    BUF(plain);

    e = pbc_unpack(&arena, &kms__encrypted_object__descriptor, value);
    if (e != NULL && kms_envelope_check(e) == NULL) {
        kvs_assert(e->encrypted_dek_source.len > 0 && e->key_id.len > 0);
    }
    for (size_t i = 0; i < ARRAY_LEN(ciphers); i++) {
        size_t before = plain.len;

        kvs_assert(ciphers[i]->open(&key, view_str("a"), value, &plain) == 0 ||
                   plain.len == before);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size > 0 && size <= 8192 && data[0] == 0) {
        fuzz_value(view_make(data + 1, size - 1));
    } else if (size > 0 && size <= 8192) {
        fuzz_config(view_make(data, size));
    }
    return 0;
}
