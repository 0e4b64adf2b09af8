/* Encryption configurations of any bytes are read, or refused in words; envelopes and values from
 * the store are opened, or refused. The history reads any file, and shows any two values as JSON.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/storage/encryption/config.h"
#include "kube/storage/encryption/kms_message.h"
#include "kube/storage/history/change.h"
#include "kube/storage/history/sift.h"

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

static void show_records(struct kvs_view text)
{
    struct history_record r;
    BUF(json);

    for (struct kvs_view rest = text; history_record_next(&rest, &r);) {
    }
    for (; history_record_take(&text, &r); buf_clear(&json)) {
        if (history_write_change(&json, &r, (struct history_shown){.objects = true})) {
            yyjson_doc *doc = yyjson_read((const char *)json.data, json.len, 0);

            kvs_assert(doc != NULL);
            yyjson_doc_free(doc);
        }
    }
}

/* A key and two values, each in a line. */
static void fuzz_change(struct kvs_view text)
{
    struct history_record r = {.kind = HISTORY_UPDATE};
    struct kvs_view *lines[] = {&r.key, &r.before};
    struct history_parts parts[2];
    struct kvs_view rest;
    BUF(record);
    BUF(after);
    BUF(slim);

    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        const char *end = memchr(text.data, '\n', text.len);

        *lines[i] = end == NULL ? text : view_between(text.data, end);
        text = view_skip(text, lines[i]->len + (end != NULL));
    }
    parts[0] = history_split(r.before);
    parts[1] = history_split(history_slim(text, &slim));
    (void)(history_has_controller(&parts[1]) || history_is_same(&parts[0], &parts[1]));
    kvs_assert(history_record_append(&record, &r, text));
    rest = buf_view(&record);
    kvs_assert(history_record_next(&rest, &r) && history_record_after(&r, &after) &&
               view_equal(buf_view(&after), text));
    show_records(buf_view(&record));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size > 0 && data[0] == 0) {
        fuzz_value(view_make(data + 1, size - 1));
    } else if (size > 0 && data[0] == 1) {
        show_records(view_make(data + 1, size - 1));
        fuzz_change(view_make(data + 1, size - 1));
    } else if (size > 0) {
        fuzz_config(view_make(data, size));
    }
    return 0;
}
