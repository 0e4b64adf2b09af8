/* Tokens: what is signed, what is refused, and how long a token is worth something. */
#include "base/base64.h"
#include "kube_auth_fixture.h"

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <unistd.h>

#include "kube/access/auth/authenticator.h"
#include "kube/access/auth/token_file.h"

#define ISSUER "https://issuer.example"

enum { START_S = 1000000 };

static struct {
    char file[64];
    EVP_PKEY *pairs[2]; /* of the two below */
    struct jwt_key *key;
    struct jwt_key *other; /* somebody else's */
    uint64_t now_s;
} t;

static EVP_PKEY *make_key(const char *file)
{
    EVP_PKEY *key = EVP_RSA_gen(2048);
    FILE *f = fopen(file, "w");

    assert_non_null(f);
    assert_int_equal(PEM_write_PrivateKey(f, key, NULL, NULL, 0, NULL, NULL), 1);
    (void)fclose(f);
    return key;
}

static int set_up_keys(void **state)
{
    struct jwt_key **keys[] = {&t.key, &t.other};

    (void)state;
    for (size_t i = 0; i < 2; i++) {
        int fd;

        (void)snprintf(t.file, sizeof t.file, "/tmp/keelson-jwt-XXXXXX");
        fd = mkstemp(t.file);
        assert_true(fd >= 0);
        (void)close(fd);
        t.pairs[i] = make_key(t.file);
        assert_int_equal(jwt_key_open(t.file, keys[i], NULL), 0);
        (void)unlink(t.file);
    }
    return 0;
}

static int tear_down_keys(void **state)
{
    (void)state;
    jwt_key_free(t.key);
    jwt_key_free(t.other);
    EVP_PKEY_free(t.pairs[0]);
    EVP_PKEY_free(t.pairs[1]);
    return 0;
}

/* --- signatures ------------------------------------------------------------------------------- */

static struct buf sign(const struct jwt_key *key, const char *payload)
{
    struct buf token;

    buf_init(&token);
    assert_int_equal(jwt_sign(key, view_str(payload), &token), 0);
    return token;
}

static int verify(struct kvs_view token)
{
    struct buf payload;
    int err;

    buf_init(&payload);
    err = jwt_verify(t.key, token, &payload);
    if (err == 0) {
        assert_true(view_equal_str(buf_view(&payload), "{\"a\":1}"));
    }
    buf_fini(&payload);
    return err;
}

static void test_signature(void **state)
{
    struct buf token = sign(t.key, "{\"a\":1}");
    struct buf foreign = sign(t.other, "{\"a\":1}");

    (void)state;
    assert_int_equal(verify(buf_view(&token)), 0);
    assert_int_equal(verify(buf_view(&foreign)), KVS_E_INVALID);
    for (size_t i = 0; i < token.len; i++) { /* any byte, dots too */
        uint8_t kept = token.data[i];

        token.data[i] = kept == 'A' ? 'B' : 'A';
        assert_int_equal(verify(buf_view(&token)), KVS_E_INVALID);
        token.data[i] = kept;
    }
    for (size_t len = 0; len < token.len; len++) {
        assert_int_equal(verify(view_make(token.data, len)), KVS_E_INVALID);
    }
    buf_append_str(&token, ".");
    assert_int_equal(verify(buf_view(&token)), KVS_E_INVALID);
    buf_fini(&token);
    buf_fini(&foreign);
}

/* A token with this header, and a signature of our own key that holds. */
static struct buf sign_with_header(const char *header)
{
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    unsigned char signature[512];
    size_t len = sizeof signature;
    struct buf token;

    buf_init(&token);
    base64url_encode(view_str(header), &token);
    buf_append_str(&token, ".");
    base64url_encode(view_str("{\"a\":1}"), &token);
    assert_int_equal(EVP_DigestSignInit(ctx, NULL, EVP_sha256(), NULL, t.pairs[0]), 1);
    assert_int_equal(EVP_DigestSign(ctx, signature, &len, token.data, token.len), 1);
    buf_append_str(&token, ".");
    base64url_encode(view_make(signature, len), &token);
    EVP_MD_CTX_free(ctx);
    return token;
}

/* Only one algorithm is taken, also where the signature would hold. */
static void test_headers(void **state)
{
    static const char *const headers[] = {
        "{\"alg\":\"none\"}",
        "{\"alg\":\"HS256\"}",
        "{\"alg\":\"RS512\"}",
        "{\"alg\":null}",
        "{}",
        "[]",
        "",
        "{\"alg\":\"RS256\"",
        "{\"alg\":\"RS256\",\"crit\":[\"exp\"]}",
    };
    struct buf good = sign_with_header("{\"typ\":\"JWT\",\"alg\":\"RS256\"}");

    (void)state;
    assert_int_equal(verify(buf_view(&good)), 0);
    buf_fini(&good);
    for (size_t i = 0; i < sizeof headers / sizeof headers[0]; i++) {
        struct buf token = sign_with_header(headers[i]);

        if (verify(buf_view(&token)) != KVS_E_INVALID) {
            fail_msg("%s: taken", headers[i]);
        }
        buf_fini(&token);
    }
}

/* No signature at all, whatever the header says. */
static void test_unsigned(void **state)
{
    struct buf token;

    (void)state;
    buf_init(&token);
    base64url_encode(view_str("{\"alg\":\"none\"}"), &token);
    buf_append_str(&token, ".eyJhIjoxfQ.");
    assert_int_equal(verify(buf_view(&token)), KVS_E_INVALID);
    buf_clear(&token);
    base64url_encode(view_str("{\"alg\":\"RS256\"}"), &token);
    buf_append_str(&token, ".eyJhIjoxfQ.");
    assert_int_equal(verify(buf_view(&token)), KVS_E_INVALID);
    buf_fini(&token);
}

/* Answers of Kubernetes' cluster-bootstrap. */
static void test_detached(void **state)
{
    static const struct {
        const char *secret;
        const char *content;
        const char *signature;
    } cases[] = {
        {"my voice is my passcode",
         "Hello from the other side. I must have called a thousand times.",
         "VShe2taLd-YTrmWuRkcL_8QTNDHYxQIEBsAYYiIj1_8"},
        {"my voice is my passcode", "", "7Ui1ALizW4jXphVUB7xUqC9vLYLL9RZeOFfVLoB7Tgk"},
        {"", "Hello from the other side. I must have called a thousand times.",
         "UfkqvDGiIFxrMnFseDj9LYJOLNrvjW8aHhF71mvvAs8"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct buf text;

        buf_init(&text);
        assert_int_equal(jwt_sign_detached(view_str("joshua"), view_str(cases[i].secret),
                                           view_str(cases[i].content), &text),
                         0);
        buf_append_u8(&text, 0);
        assert_memory_equal(text.data, "eyJhbGciOiJIUzI1NiIsImtpZCI6Impvc2h1YSJ9..", 42);
        assert_string_equal((const char *)text.data + 42, cases[i].signature);
        buf_fini(&text);
    }
}

/* --- claims ----------------------------------------------------------------------------------- */

static uint64_t now_ns(void *ctx)
{
    (void)ctx;
    return t.now_s * 1000000000;
}

static const struct clock clock_of_test = {now_ns, now_ns, NULL};

struct bearer {
    struct fixture f;
    struct kube_authenticator *authenticator;
};

#define ACCOUNT(uid) "{'metadata':{'name':'robot','namespace':'x','uid':'" uid "'}}"
#define POD(more)                                                                                  \
    "{'metadata':{'name':'web','namespace':'x','uid':'pod-1'" more "},'spec':{'nodeName':'n1'}}"

static int set_up(void **state)
{
    static struct bearer b;
    struct kube_authenticator_options o = {.clock = &clock_of_test,
                                           .key = t.key,
                                           .issuer = ISSUER,
                                           .accounts = &b.f.accounts,
                                           .pods = &b.f.pods,
                                           .secrets = &b.f.secrets,
                                           .nodes = &b.f.nodes};

    t.now_s = START_S;
    fixture_open(&b.f);
    fixture_add(&b.f, "serviceaccounts", ACCOUNT("account-1"));
    fixture_add(&b.f, "pods", POD(""));
    assert_int_equal(kube_authenticator_new(&o, &b.authenticator, NULL), 0);
    *state = &b;
    return 0;
}

static int tear_down(void **state)
{
    struct bearer *b = *state;

    kube_authenticator_free(b->authenticator);
    fixture_close(&b->f);
    return 0;
}

static struct kube_account_token claims(void)
{
    static const struct kvs_view audience[] = {VIEW_LITERAL(ISSUER), VIEW_LITERAL("vault")};

    return (struct kube_account_token){
        .issuer = VIEW_LITERAL(ISSUER),
        .audiences = audience,
        .n_audiences = 2,
        .issued_s = START_S,
        .not_before_s = START_S,
        .expires_s = START_S + 600,
        .id = VIEW_LITERAL("id-1"),
        .namespace = VIEW_LITERAL("x"),
        .account = {VIEW_LITERAL("robot"), VIEW_LITERAL("account-1")},
        .pod = {VIEW_LITERAL("web"), VIEW_LITERAL("pod-1")},
        .node = {VIEW_LITERAL("n1"), VIEW_LITERAL("node-1")}};
}

static struct buf token_of(const struct kube_account_token *token)
{
    struct buf payload;
    struct buf signed_token;

    buf_init(&payload);
    kube_account_token_write(token, &payload);
    buf_append_u8(&payload, 0);
    signed_token = sign(t.key, (const char *)payload.data);
    buf_fini(&payload);
    return signed_token;
}

static int try_token(struct bearer *b, const struct buf *token, const char *audience)
{
    struct kvs_view asked = view_str(audience);
    struct kube_token_audiences audiences = {&asked, audience[0] == '\0' ? 0 : 1};
    struct kube_user user;
    struct arena arena;
    int err;

    arena_init(&arena, 0);
    err = kube_authenticate(b->authenticator, &arena, buf_view(token), &audiences,
                            &(struct kube_token_use){0}, &user);
    if (err == 0) {
        yyjson_mut_doc *doc = kube_json_new(kube_json_heap());

        assert_json(kube_user_json(doc, &user),
                    "{'username':'system:serviceaccount:x:robot','uid':'account-1','groups':["
                    "'system:serviceaccounts','system:serviceaccounts:x','system:authenticated'],"
                    "'extra':{'authentication.kubernetes.io/credential-id':['JTI=id-1'],"
                    "'authentication.kubernetes.io/node-name':['n1'],"
                    "'authentication.kubernetes.io/node-uid':['node-1'],"
                    "'authentication.kubernetes.io/pod-name':['web'],"
                    "'authentication.kubernetes.io/pod-uid':['pod-1']}}");
        assert_int_equal(audiences.n, 1);
        yyjson_mut_doc_free(doc);
    }
    arena_fini(&arena);
    return err;
}

static void test_account(void **state)
{
    struct bearer *b = *state;
    struct kube_account_token c = claims();
    struct buf token = token_of(&c);

    assert_int_equal(try_token(b, &token, ""), 0);
    assert_int_equal(try_token(b, &token, "vault"), 0);
    assert_int_equal(try_token(b, &token, "bank"), KVS_E_INVALID);
    /* Clocks differ by up to a minute. */
    t.now_s = START_S - 61;
    assert_int_equal(try_token(b, &token, ""), KVS_E_INVALID);
    t.now_s = START_S - 60;
    assert_int_equal(try_token(b, &token, ""), 0);
    t.now_s = START_S + 659;
    assert_int_equal(try_token(b, &token, ""), 0);
    t.now_s = START_S + 660;
    assert_int_equal(try_token(b, &token, ""), KVS_E_INVALID);
    buf_fini(&token);
}

/* What the token is bound to ends it, also if it was good a moment before. */
static void test_bound(void **state)
{
    struct bearer *b = *state;
    struct kube_account_token c = claims();
    struct buf token = token_of(&c);

    assert_int_equal(try_token(b, &token, ""), 0);
    fixture_remove(&b->f, "serviceaccounts", "x/robot");
    assert_int_equal(try_token(b, &token, ""), KVS_E_INVALID);
    fixture_add(&b->f, "serviceaccounts", ACCOUNT("account-2"));
    assert_int_equal(try_token(b, &token, ""), KVS_E_INVALID);
    fixture_add(&b->f, "serviceaccounts", ACCOUNT("account-1"));
    assert_int_equal(try_token(b, &token, ""), 0);
    fixture_add(&b->f, "pods",
                POD(",'deletionTimestamp':'1970-01-12T13:46:50Z'")); /* START_S + 10 */
    assert_int_equal(try_token(b, &token, ""), 0);
    t.now_s = START_S + 69;
    assert_int_equal(try_token(b, &token, ""), 0);
    t.now_s = START_S + 70;
    assert_int_equal(try_token(b, &token, ""), KVS_E_INVALID);
    fixture_remove(&b->f, "pods", "x/web");
    t.now_s = START_S;
    assert_int_equal(try_token(b, &token, ""), KVS_E_INVALID);
    buf_fini(&token);
}

static void test_foreign_claims(void **state)
{
    static const char *const payloads[] = {
        "",
        "7",
        "{}",
        "{\"sub\":\"system:serviceaccount:x:robot\"}",
        /* the subject is another one than the account */
        "{\"iss\":\"" ISSUER "\",\"aud\":\"" ISSUER
        "\",\"exp\":2000000,\"nbf\":1,\"iat\":1,\"sub\":"
        "\"system:serviceaccount:x:other\",\"kubernetes.io\":{\"namespace\":\"x\","
        "\"serviceaccount\":"
        "{\"name\":\"robot\",\"uid\":\"account-1\"}}}",
        /* times as texts, or before the epoch */
        "{\"iss\":\"" ISSUER "\",\"aud\":\"" ISSUER
        "\",\"exp\":\"2000000\",\"nbf\":1,\"iat\":1,\"sub\":"
        "\"system:serviceaccount:x:robot\",\"kubernetes.io\":{\"namespace\":\"x\","
        "\"serviceaccount\":"
        "{\"name\":\"robot\",\"uid\":\"account-1\"}}}",
        /* no audience */
        "{\"iss\":\"" ISSUER "\",\"exp\":2000000,\"nbf\":1,\"iat\":1,\"sub\":"
        "\"system:serviceaccount:x:robot\",\"kubernetes.io\":{\"namespace\":\"x\","
        "\"serviceaccount\":"
        "{\"name\":\"robot\",\"uid\":\"account-1\"}}}",
        /* another issuer with our key */
        "{\"iss\":\"other\",\"aud\":\"" ISSUER "\",\"exp\":2000000,\"nbf\":1,\"iat\":1,\"sub\":"
        "\"system:serviceaccount:x:robot\",\"kubernetes.io\":{\"namespace\":\"x\","
        "\"serviceaccount\":"
        "{\"name\":\"robot\",\"uid\":\"account-1\"}}}",
    };
    struct bearer *b = *state;

    for (size_t i = 0; i < sizeof payloads / sizeof payloads[0]; i++) {
        struct buf token = sign(t.key, payloads[i]);

        assert_int_equal(try_token(b, &token, ""), KVS_E_INVALID);
        buf_fini(&token);
    }
}

/* More tokens than are remembered: the first ones are checked again, and still good. */
static void test_many(void **state)
{
    struct bearer *b = *state;
    struct kube_account_token c = claims();
    struct buf first = token_of(&c);

    assert_int_equal(try_token(b, &first, ""), 0);
    for (int i = 0; i < 3; i++) {
        struct buf again = token_of(&c);

        c.expires_s++;
        assert_int_equal(try_token(b, &again, ""), 0);
        buf_fini(&again);
    }
    assert_int_equal(try_token(b, &first, ""), 0);
    buf_fini(&first);
}

/* --- the file --------------------------------------------------------------------------------- */

static void test_token_file(void **state)
{
    static const char text[] = "secret1,alice,u1,\"devs,ops\"\r\n\n\"se\"\"cret2\",bob,u2\n"
                               "secret3,carol,u3,devs\nsecret1,mallory,u4\n";
    struct token_file *f;
    const struct kube_user *user;

    (void)state;
    assert_int_equal(token_file_read("f", view_str(text), &f, NULL), 0);
    user = token_file_find(f, view_str("secret1"));
    assert_non_null(user);
    assert_true(view_equal_str(user->name, "alice")); /* the first line counts */
    assert_int_equal(user->n_groups, 3);
    assert_true(kube_user_in(user, "ops"));
    assert_true(kube_user_in(user, "system:authenticated"));
    user = token_file_find(f, view_str("se\"cret2"));
    assert_non_null(user);
    assert_int_equal(user->n_groups, 1);
    assert_null(token_file_find(f, view_str("")));
    assert_null(token_file_find(f, view_str("secret")));
    token_file_free(f);
}

/* As people and spreadsheets save it. */
static void test_token_file_by_hand(void **state)
{
    static const char *const texts[] = {
        "t1, alice, u1, \"devs, ops\"\nt2,bob,u2\n", "t1,alice,u1,\"devs ,ops\"\rt2,bob,u2\r",
        "\"t1\",\"alice\" ,\"u1\",\"devs,ops\"\r\n,,,\r\n \r\nt2,bob,u2,\r\n",
        "t1;alice;u1;devs,ops\r\n;;;\r\nt2;bob;u2;\r\n",
        "t1\talice\tu1\t\"devs,ops\"\nt2\tbob\tu2\t\n"};

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        const struct kube_user *user;
        struct token_file *f;

        assert_int_equal(token_file_read("f", view_str(texts[i]), &f, NULL), 0);
        user = token_file_find(f, view_str("t1"));
        assert_non_null(user);
        assert_true(view_equal_str(user->name, "alice"));
        assert_true(view_equal_str(user->uid, "u1"));
        assert_int_equal(user->n_groups, 3);
        assert_true(kube_user_in(user, "devs") && kube_user_in(user, "ops"));
        user = token_file_find(f, view_str("t2"));
        assert_non_null(user);
        assert_int_equal(user->n_groups, 1);
        token_file_free(f);
    }
}

static void test_bad_token_file(void **state)
{
    static const char *const texts[] = {"secret",
                                        "secret,alice",
                                        ",alice,u1",
                                        "\"open,alice,u1",
                                        "secret|alice|u1",
                                        "s,\"a\"lice,u1",
                                        "s,a,u,x\ns;a;u;\"x,y,z,z\""};

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct kvs_error error = {0};
        struct token_file *f;

        assert_int_equal(token_file_read("tokens.csv", view_str(texts[i]), &f, &error),
                         KVS_E_INVALID);
        assert_non_null(strstr(error.msg, ": expected at least 3 comma-separated columns"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_signature),
        cmocka_unit_test(test_headers),
        cmocka_unit_test(test_unsigned),
        cmocka_unit_test(test_detached),
        cmocka_unit_test_setup_teardown(test_account, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_bound, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_foreign_claims, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_many, set_up, tear_down),
        cmocka_unit_test(test_token_file),
        cmocka_unit_test(test_token_file_by_hand),
        cmocka_unit_test(test_bad_token_file),
    };

    return cmocka_run_group_tests(tests, set_up_keys, tear_down_keys);
}
