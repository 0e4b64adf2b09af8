/* Keys as issuers publish them: which check what, and what is none. */
#include "test_base.h"

#include <openssl/evp.h>
#include <openssl/pem.h>

#include "base/view.h"
#include "jws/key_set.h"

/* The examples of RFC 7515, appendix A.3, and RFC 8037, appendix A.4. */
#define EC_KEY                                                                                     \
    "{\"kty\":\"EC\",\"crv\":\"P-256\",\"kid\":\"ec\","                                            \
    "\"x\":\"f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU\","                                       \
    "\"y\":\"x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0\"}"
#define ED_KEY                                                                                     \
    "{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo\"}"
#define EC_TOKEN                                                                                   \
    "eyJhbGciOiJFUzI1NiJ9.eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLm"  \
    "NvbS9pc19yb290Ijp0cnVlfQ.DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlSApm"  \
    "WQxfKTUJqPP3-Kg6NU1Q"
#define ED_TOKEN                                                                                   \
    "eyJhbGciOiJFZERTQSJ9.RXhhbXBsZSBvZiBFZDI1NTE5IHNpZ25pbmc.hgyY0il_MGCjP0JzlnLWG1PPOt7-09PGcv"  \
    "Mg3AIbQR6dWbhijcNR4ki4iylGjg5BhVsPt9g7sVvpAr_MuM0KAg"

static struct jws_key_set *set_of(const char *keys)
{
    struct jws_key_set *set;
    BUF(text);

    buf_printf(&text, "{\"keys\":[%s]}", keys);
    assert_int_equal(jws_key_set_read(buf_view(&text), &set), 0);
    return set;
}

/* As those do who have no key yet: by what the token says of itself. */
static int verify(const struct jws_key_set *set, const char *token, struct buf *payload)
{
    struct jws_header header;
    BUF(memory);
    int err;

    buf_clear(payload);
    err = jws_header_read(view_str(token), &memory, &header);
    if (err == 0) {
        err = jws_key_set_verify(set, header.method, header.key, view_str(token), payload);
    }
    return err;
}

TEST(test_published_examples)
{
    struct jws_key_set *both = set_of(EC_KEY "," ED_KEY);
    struct jws_key_set *one = set_of(ED_KEY);
    BUF(payload);

    assert_int_equal(verify(both, EC_TOKEN, &payload), 0);
    assert_memory_equal(payload.data, "{\"iss\":\"joe\",", 13);
    assert_int_equal(verify(both, ED_TOKEN, &payload), 0);
    assert_true(view_equal_str(buf_view(&payload), "Example of Ed25519 signing"));
    assert_int_equal(verify(one, EC_TOKEN, &payload), KVS_E_INVALID);
    jws_key_set_free(both);
    jws_key_set_free(one);
}

/* A new key of RSA as it is published; `ret_set` has nothing else. */
static struct jws_key *rsa_new(const char *name, struct jws_key_set **ret_set)
{
    EVP_PKEY *pair = EVP_RSA_gen(2048);
    BIO *bio = BIO_new(BIO_s_mem());
    struct jws_key *key;
    BUF(text);
    char *pem;
    long len;

    assert_int_equal(PEM_write_bio_PrivateKey(bio, pair, NULL, NULL, 0, NULL, NULL), 1);
    len = BIO_get_mem_data(bio, &pem);
    assert_int_equal(jws_key_read(view_make(pem, (size_t)len), JWS_PRIVATE, &key), 0);
    BIO_free(bio);
    EVP_PKEY_free(pair);
    buf_append_str(&text, "{\"keys\":[");
    jws_key_set_write_item(key, jws_method_find(view_str("RS256")), view_str(name), &text);
    buf_append_str(&text, "]}");
    assert_int_equal(jws_key_set_read(buf_view(&text), ret_set), 0);
    return key;
}

TEST(test_names_choose)
{
    static const struct {
        const char *header;
        int err;
    } rows[] = {
        {"{\"alg\":\"RS512\",\"kid\":\"a\"}", 0},
        {"{\"alg\":\"RS512\"}", 0},
        {"{\"alg\":\"RS512\",\"kid\":7}", 0}, /* no name */
        {"{\"alg\":\"RS512\",\"kid\":\"b\"}", KVS_E_INVALID},
        {"{\"alg\":\"RS256\",\"kid\":\"a\"}", KVS_E_INVALID}, /* it is signed otherwise */
        {"{\"alg\":\"none\",\"kid\":\"a\"}", KVS_E_INVALID},
    };
    struct jws_key_set *set;
    struct jws_key *key = rsa_new("a", &set);
    BUF(payload);
    BUF(token);

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        buf_clear(&token);
        assert_int_equal(jws_sign(jws_method_find(view_str("RS512")), key, view_str(rows[i].header),
                                  view_str("{}"), &token),
                         0);
        buf_append_u8(&token, 0);
        if (verify(set, (const char *)token.data, &payload) != rows[i].err) {
            fail_msg("%s", rows[i].header);
        }
    }
    jws_key_free(key);
    jws_key_set_free(set);
}

/* A public key is no secret: who knows it cannot sign with it. */
TEST(test_public_key_is_no_secret)
{
    struct jws_key_set *set = set_of(ED_KEY);
    struct jws_key *secret;
    BUF(payload);
    BUF(token);

    assert_int_equal(jws_key_read(view_str(ED_KEY), JWS_SECRET, &secret), 0);
    assert_int_equal(jws_sign(jws_method_find(view_str("HS256")), secret,
                              view_str("{\"alg\":\"HS256\"}"), view_str("{}"), &token),
                     0);
    buf_append_u8(&token, 0);
    assert_int_equal(verify(set, (const char *)token.data, &payload), KVS_E_INVALID);
    jws_key_free(secret);
    jws_key_set_free(set);
}

TEST(test_other_keys_are_left_out)
{
    static const char *const keys[] = {
        "7",
        "{}",
        "{\"kty\":\"oct\",\"k\":\"AAAA\"}",
        "{\"kty\":\"RSA\",\"n\":\"AQAB\"}",
        "{\"kty\":\"RSA\",\"n\":\"!\",\"e\":\"AQAB\"}",
        "{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"AAAA\",\"y\":\"AAAA\"}",
        /* not on the curve */
        "{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU\","
        "\"y\":\"f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU\"}",
        "{\"use\":\"enc\",\"kty\":\"OKP\",\"crv\":\"Ed25519\","
        "\"x\":\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo\"}",
    };
    static const char *const none[] = {"", "[]", "{}", "{\"keys\":{}}", "{\"keys\":["};
    struct jws_key_set *set;

    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        set = set_of(keys[i]);
        if (jws_key_set_count(set) != 0) {
            fail_msg("%s: taken", keys[i]);
        }
        jws_key_set_free(set);
    }
    for (size_t i = 0; i < ARRAY_LEN(none); i++) {
        assert_int_equal(jws_key_set_read(view_str(none[i]), &set), KVS_E_INVALID);
    }
}
