/* Web tokens of all methods, and what is none. Keys are made for the test. */
#include "test_base.h"

#include <stdio.h>
#include <string.h>

#include "auth/jwt.h"
#include "base/view.h"

static char dir[64];

static int setup(void **state)
{
    static const char script[] =
        "cd %s && printf secret > hs && openssl genrsa -out rs 2048 2>&1 &&"
        "openssl rsa -in rs -pubout -out rs.pub 2>&1 &&"
        "openssl req -x509 -new -key rs -subj /CN=store -out rs.crt && openssl genrsa -out other "
        "2048 2>&1 &&"
        "openssl ecparam -name prime256v1 -genkey -noout -out es256 &&"
        "openssl ecparam -name secp384r1 -genkey -noout -out es384 &&"
        "openssl ecparam -name secp521r1 -genkey -noout -out es512 &&"
        "openssl genpkey -algorithm ed25519 -out ed";
    char command[1024];

    (void)state;
    (void)snprintf(dir, sizeof dir, "/tmp/keelson-jwt-XXXXXX");
    assert_non_null(mkdtemp(dir));
    (void)snprintf(command, sizeof command, script, dir);
    return system(command);
}

static int teardown(void **state)
{
    char command[128];

    (void)state;
    (void)snprintf(command, sizeof command, "rm -rf %s", dir);
    return system(command);
}

static int open_key(const char *method, const char *priv, const char *pub, struct auth_jwt **ret)
{
    struct kvs_error error = {0};
    char text[512];
    int n = snprintf(text, sizeof text, "jwt,sign-method=%s,ttl=10s", method);

    if (priv != NULL) {
        n += snprintf(text + n, sizeof text - (size_t)n, ",priv-key=%s/%s", dir, priv);
    }
    if (pub != NULL) {
        (void)snprintf(text + n, sizeof text - (size_t)n, ",pub-key=%s/%s", dir, pub);
    }
    return auth_jwt_open(text, ret, &error);
}

TEST(test_every_method)
{
    static const char *const rows[][2] = {
        {"HS256", "hs"}, {"HS384", "hs"},    {"HS512", "hs"},    {"RS256", "rs"},
        {"RS384", "rs"}, {"RS512", "rs"},    {"PS256", "rs"},    {"PS384", "rs"},
        {"PS512", "rs"}, {"ES256", "es256"}, {"ES384", "es384"}, {"ES512", "es512"},
        {"EdDSA", "ed"},
    };
    struct auth_claims claims;
    struct auth_jwt *jwt;
    BUF(memory);
    BUF(token);

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        buf_clear(&token);
        assert_int_equal(open_key(rows[i][0], rows[i][1], NULL, &jwt), 0);
        assert_int_equal(auth_jwt_sign(jwt, view_str("a \"b\""), 7, 1000, &token), 0);
        assert_true(auth_jwt_read(jwt, buf_view(&token), 1009, &memory, &claims));
        assert_true(view_equal_str(claims.user, "a \"b\"") && claims.revision == 7);
        assert_false(auth_jwt_read(jwt, buf_view(&token), 1010, &memory, &claims));
        for (size_t at = 0; at < token.len; at += 7) { /* any other letter */
            token.data[at] ^= 1;
            assert_false(auth_jwt_read(jwt, buf_view(&token), 1000, &memory, &claims));
            token.data[at] ^= 1;
        }
        assert_false(
            auth_jwt_read(jwt, view_make(token.data, token.len / 2), 1000, &memory, &claims));
        auth_jwt_free(jwt);
    }
}

/* A token is signed in the way that was configured, or it is none. */
TEST(test_methods_are_not_mixed)
{
    static const char none[] =
        "eyJhbGciOiJub25lIn0.eyJ1c2VybmFtZSI6InJvb3QiLCJyZXZpc2lvbiI6OTksImV4cCI6OTk5OTk5OTk5OX0.";
    struct auth_claims claims;
    struct auth_jwt *ours;
    struct auth_jwt *other;
    BUF(memory);
    BUF(token);

    assert_int_equal(open_key("RS256", NULL, "rs.pub", &ours), 0);
    assert_int_equal(auth_jwt_sign(ours, view_str("a"), 1, 0, &token), KVS_E_INVALID);
    assert_false(auth_jwt_read(ours, view_str(none), 0, &memory, &claims));
    assert_false(auth_jwt_read(ours, view_str(""), 0, &memory, &claims));
    assert_false(auth_jwt_read(ours, view_str(".."), 0, &memory, &claims));
    assert_int_equal(open_key("HS256", "rs.pub", NULL, &other), 0); /* the public key as a secret */
    assert_int_equal(auth_jwt_sign(other, view_str("root"), 1, 0, &token), 0);
    assert_false(auth_jwt_read(ours, buf_view(&token), 0, &memory, &claims));
    auth_jwt_free(other);
    buf_clear(&token);
    assert_int_equal(open_key("RS256", "rs", "rs.pub", &other), 0);
    assert_int_equal(auth_jwt_sign(other, view_str("root"), 1, 0, &token), 0);
    assert_true(auth_jwt_read(ours, buf_view(&token), 0, &memory, &claims));
    auth_jwt_free(other);
    auth_jwt_free(ours);
}

/* Those who have TLS already often name its files. */
TEST(test_public_key_of_a_certificate)
{
    struct auth_claims claims;
    struct auth_jwt *signer;
    struct auth_jwt *reader;
    BUF(memory);
    BUF(token);

    assert_int_equal(open_key("RS256", "rs", "rs.crt", &signer), 0);
    assert_int_equal(open_key("RS256", NULL, "rs.crt", &reader), 0);
    assert_int_equal(auth_jwt_sign(signer, view_str("a"), 1, 0, &token), 0);
    assert_true(auth_jwt_read(reader, buf_view(&token), 0, &memory, &claims));
    assert_true(view_equal_str(claims.user, "a"));
    auth_jwt_free(reader);
    auth_jwt_free(signer);
}

TEST(test_bad_options)
{
    static const char *const texts[] = {"jwt",
                                        "jwt,sign-method=RS256",
                                        "jwt,sign-method=none,priv-key=/dev/null",
                                        "jwt,sign-method=RS256,priv-key=/nowhere",
                                        "jwt,sign-method",
                                        "jwt,sign-method=HS256,priv-key=/dev/null",
                                        "jwt,colour=red",
                                        "jwt,sign-method=HS256,ttl=x"};
    struct kvs_error error;
    struct auth_jwt *jwt;

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        error.msg[0] = '\0';
        assert_int_not_equal(auth_jwt_open(texts[i], &jwt, &error), 0);
        assert_true(strlen(error.msg) > 0);
    }
    assert_int_not_equal(open_key("RS256", "other", "rs.pub", &jwt), 0);
    assert_int_not_equal(open_key("ES384", "es256", NULL, &jwt), 0);
    assert_int_not_equal(open_key("RS256", "es256", NULL, &jwt), 0);
}

int main(void)
{
    return tests_run(setup, teardown);
}
