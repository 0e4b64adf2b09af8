/* What others say about users: configuration files, tokens, keys, answers of webhooks. The first
 * byte says which. */
#include <stddef.h>
#include <stdint.h>

#include "base/assert.h"
#include "base/view.h"
#include "jws/key_set.h"
#include "kube/access/external/deciders.h"
#include "kube/access/external/login.h"
#include "kube/access/external/reviews.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void fuzz_login(struct kvs_view text)
{
    struct login_config *config;
    BUF(why);
    int err;

    err = login_config_read(text, "https://own.example", &config, &why);
    kvs_assert(err != KVS_E_INVALID || why.len > 0); /* there is always a reason */
    if (err == 0) {
        login_config_free(config);
    }
}

static void fuzz_deciders(struct kvs_view text)
{
    struct deciders *deciders;
    BUF(why);
    int err;

    err = deciders_read(text, &deciders, &why);
    kvs_assert(err != KVS_E_INVALID || why.len > 0);
    if (err == 0) {
        deciders_free(deciders);
    }
}

/* Whoever becomes a user has a name, and comes from the issuer. */
static void fuzz_claims(struct arena *arena, struct kvs_view payload)
{
    static const struct login_flags flags = {
        .issuer_url = "https://a", .client_id = "k", .groups_claim = "groups"};
    struct login_config *config;
    struct kube_user user;
    BUF(why);

    if (login_config_of_flags(&flags, "https://own.example", &config, &why) == 0) {
        if (login_user(config->issuers, payload, 1, arena, &user, &why) == 0) {
            kvs_assert(user.name.len >= sizeof "https://a#" - 1);
            kvs_assert(login_find(config, payload) == config->issuers);
        }
        login_config_free(config);
    }
}

static void fuzz_keys(struct kvs_view text)
{
    struct jws_key_set *set;
    struct jws_header header;
    BUF(memory);

    (void)jws_header_read(text, &memory, &header);
    if (jws_key_set_read(text, &set) == 0) {
        jws_key_set_free(set);
    }
}

static void fuzz_answers(struct arena *arena, struct kvs_view text)
{
    struct review_token_answer answer;
    enum review_verdict verdict;
    BUF(why);

    (void)review_token_read(text, arena, &answer, &why);
    (void)review_access_read(text, &verdict, &why);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct kvs_view text;
    struct arena arena;

    if (size == 0) {
        return 0;
    }
    text = view_make(data + 1, size - 1);
    arena_init(&arena, 16 << 20);
    switch (data[0] % 5) {
    case 0:
        fuzz_login(text);
        break;
    case 1:
        fuzz_deciders(text);
        break;
    case 2:
        fuzz_claims(&arena, text);
        break;
    case 3:
        fuzz_keys(text);
        break;
    default:
        fuzz_answers(&arena, text);
    }
    arena_fini(&arena);
    return 0;
}
