/* Encryption of stored objects: the ciphers against values that other programs made, what of a
 * configuration is refused, and which provider seals and opens what. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/storage/encryption/config.h"
#include "kube/storage/encryption/seal.h"
#include "test_base.h"

#define PLAIN   "{\"kind\":\"Secret\"}"
#define CONTEXT "/registry/secrets/default/a"

/* --- ciphers ---------------------------------------------------------------------------------- */

static void hex_read(const char *hex, struct buf *to)
{
    unsigned byte;

    buf_clear(to);
    for (; *hex != '\0'; hex += 2) {
        assert_int_equal(sscanf(hex, "%2x", &byte), 1);
        buf_append_u8(to, (uint8_t)byte);
    }
}

/* Bytes 0, 1, 2 ... */
static struct seal_key key_of(size_t len)
{
    struct seal_key key = {.len = len};

    for (size_t i = 0; i < len; i++) {
        key.bytes[i] = (uint8_t)i;
    }
    return key;
}

/* Made with Python's cryptography (48.0), by the layouts in cipher.h; iv and nonce count on, too.
 */
static const struct {
    const struct seal_cipher *cipher;
    size_t key_len;
    const char *plain;
    const char *sealed;
} known[] = {
    {&seal_aescbc, 32, PLAIN,
     "6465666768696a6b6c6d6e6f7071727344283a8a80a45cba29966b60a5c5bdab4a4b98a357c1999c0391ccbce1378"
     "672"},
    {&seal_aescbc, 16, PLAIN,
     "6465666768696a6b6c6d6e6f7071727384dae64f6f36421d0828c8a3d20c4f27e85f41babf54108d611eb5aa6d4b4"
     "88d"},
    {&seal_aescbc, 24, "", "6465666768696a6b6c6d6e6f707172734a7d26174e981c8e2bc64165a249a513"},
    {&seal_aesgcm, 32, PLAIN,
     "32333435363738393a3b3c3dbd7984a9ab58a3d94f548fe529888bda1be80e7b049193a14d4c3ab33fcb0a98e1"},
    {&seal_aesgcm, 16, PLAIN,
     "32333435363738393a3b3c3dca1c64a3d29660500b5ff469ba62685abd97b5a695259b95c4e5ca49fb9bae811e"},
    {&seal_seed, 32, PLAIN,
     "c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e732333435363738393a3b3c3da7444"
     "d7aa9403502af454398d96d8772ee2deee9180ea08886484359cdaa666d49"},
};

TEST(test_known_values)
{
    BUF(sealed);
    BUF(plain);

    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        struct seal_key key = key_of(known[i].key_len);

        hex_read(known[i].sealed, &sealed);
        buf_clear(&plain);
        assert_int_equal(known[i].cipher->open(&key, view_str(CONTEXT), buf_view(&sealed), &plain),
                         0);
        assert_true(view_equal_str(buf_view(&plain), known[i].plain));
    }
}

/* The value of golang.org/x/crypto's test, which NaCl's own C code made. */
TEST(test_secretbox)
{
    static const char nonce_and_box[] =
        "020202020202020202020202020202020202020202020202"
        "8442bc313f4626f1359e3b50122b6ce6fe66ddfe7d39d14e637eb4fd5b45beadab55198df6ab5368"
        "439792a23c87db70acb6156dc5ef957ac04f6276cf6093b84be77ff0849cc33e34b7254d5a8f65ad";
    struct seal_key key = {.len = 32};
    uint8_t text[64];
    BUF(sealed);
    BUF(plain);

    memset(key.bytes, 1, key.len);
    memset(text, 3, sizeof text);
    hex_read(nonce_and_box, &sealed);
    assert_int_equal(seal_secretbox.open(&key, view_str(CONTEXT), buf_view(&sealed), &plain), 0);
    assert_true(view_equal(buf_view(&plain), view_make(text, sizeof text)));
}

/* What was sealed opens, of any length; with a byte changed it does not, nor cut off. */
static void check_cipher(const struct seal_cipher *cipher, size_t key_len, bool authenticates)
{
    struct seal_key key = key_of(key_len);
    uint8_t text[150];
    BUF(sealed);
    BUF(plain);

    memset(text, 'x', sizeof text);
    for (size_t len = 0; len <= sizeof text; len += 15) {
        struct kvs_view in = view_make(text, len);

        buf_clear(&sealed);
        buf_clear(&plain);
        assert_int_equal(cipher->seal(&key, view_str(CONTEXT), in, &sealed), 0);
        assert_int_equal(cipher->open(&key, view_str(CONTEXT), buf_view(&sealed), &plain), 0);
        assert_true(view_equal(buf_view(&plain), in));
        for (size_t i = 0; authenticates && i < sealed.len; i++) {
            sealed.data[i] ^= 0x20;
            assert_int_equal(cipher->open(&key, view_str(CONTEXT), buf_view(&sealed), &plain),
                             KVS_E_PERMISSION);
            sealed.data[i] ^= 0x20;
        }
        for (size_t i = 0; authenticates && i < sealed.len; i++) {
            assert_int_equal(
                cipher->open(&key, view_str(CONTEXT), view_make(sealed.data, i), &plain),
                KVS_E_PERMISSION);
        }
        assert_int_equal(plain.len, len);
    }
}

TEST(test_ciphers)
{
    check_cipher(&seal_aescbc, 16, false);
    check_cipher(&seal_aescbc, 24, false);
    check_cipher(&seal_aesgcm, 24, true);
    check_cipher(&seal_aesgcm, 32, true);
    check_cipher(&seal_secretbox, 32, true);
    check_cipher(&seal_seed, 32, true);
}

/* --- configurations --------------------------------------------------------------------------- */

#define HEAD "{\"apiVersion\":\"apiserver.config.k8s.io/v1\",\"kind\":\"EncryptionConfiguration\","

#define KEY16                      "AAECAwQFBgcICQoLDA0ODw=="
#define KEY32                      "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="
#define RULE(resources, providers) "{\"resources\":[" resources "],\"providers\":[" providers "]}"
#define CONFIG(rules)              HEAD "\"resources\":[" rules "]}"
#define SECRETS(providers)         CONFIG(RULE("\"secrets\"", providers))
#define KEYS(method, name, secret)                                                                 \
    "{\"" method "\":{\"keys\":[{\"name\":\"" name "\",\"secret\":\"" secret "\"}]}}"
#define IDENTITY  "{\"identity\":{}}"
#define KMS(more) "{\"kms\":{\"apiVersion\":\"v2\"," more "}}"

TEST(test_bad_configurations)
{
    static const struct {
        const char *text;
        const char *error;
    } cases[] = {
        {"", "the file is not an object of kind EncryptionConfiguration"},
        {"a: [", "yaml: "},
        {"{\"kind\":\"Policy\"}", "kind must be EncryptionConfiguration, not Policy"},
        {"{\"kind\":\"EncryptionConfiguration\",\"apiVersion\":\"v1\"}",
         "apiVersion must be apiserver.config.k8s.io/v1, not v1"},
        {HEAD "\"resources\":[]}", "resources: Required value: at least one is required"},
        {HEAD "\"resources\":{\"a\":1}}", "resources: Invalid value: must be a list"},
        {HEAD "\"resource\":[]}", "Unsupported value: \"resource\": supported values: "},
        {CONFIG(RULE("", IDENTITY)), "resources[0].resources: Required value"},
        {SECRETS(""), "resources[0].providers: Required value"},
        {SECRETS("{\"aescbcc\":{}}"), "resources[0].providers[0]: Unsupported value: \"aescbcc\": "
                                      "supported values: \"identity\", "
                                      "\"aescbc\", \"aesgcm\", \"secretbox\", \"kms\""},
        {SECRETS("{}"), "resources[0].providers[0]: Required value: a provider"},
        {SECRETS("{\"identity\":null}"), "resources[0].providers[0]: Required value: a provider"},
        {SECRETS("{\"identity\":{},\"kms\":{}}"), "more than one provider specified"},
        {SECRETS("{\"aescbc\":{}}"), "resources[0].providers[0].aescbc.keys: Required value"},
        {SECRETS(KEYS("aescbc", "", KEY16)), "aescbc.keys[0].name: Required value"},
        {SECRETS(KEYS("aescbc", "a", "")), "aescbc.keys[0].secret: Required value"},
        {SECRETS(KEYS("aescbc", "a", "not base64!")),
         "aescbc.keys[0].secret: Invalid value: \"REDACTED\": secrets must be base64 encoded"},
        {SECRETS(KEYS("aesgcm", "a", "c2hvcnQ=")),
         "secret is not of the expected length, got 5, expected one of [16 24 32]"},
        {SECRETS(KEYS("secretbox", "a", KEY16)), "got 16, expected one of [32]"},
        {SECRETS(KMS("\"name\":\"a:b\",\"endpoint\":\"unix:///a\"")), "must not contain ':'"},
        {SECRETS(KMS("\"name\":\"a\",\"endpoint\":\"https://a\"")), "must be unix://"},
        {SECRETS(KMS("\"name\":\"a\"")), "kms.endpoint: Required value"},
        {SECRETS(KMS("\"endpoint\":\"unix:///a\"")), "kms.name: Required value"},
        {SECRETS(KMS("\"name\":\"a\",\"endpoint\":\"unix:///a\",\"timeout\":\"0s\"")),
         "kms.timeout: Invalid value: \"0s\""},
        {SECRETS(KMS("\"name\":\"a\",\"endpoint\":\"unix:///a\",\"cachesize\":5")),
         "cachesize is not supported in v2"},
        {SECRETS(KMS("\"name\":\"a\",\"endpoint\":\"unix:///a\"") "," KMS(
             "\"name\":\"a\",\"endpoint\":\"unix:///b\"")),
         "resources[0].providers[1].kms.name: Duplicate value: \"a\""},
        {SECRETS("{\"kms\":{\"name\":\"a\",\"endpoint\":\"unix:///a\"}}"),
         "kms.apiVersion: Invalid value: \"v1\": only v2"},
        {CONFIG(RULE("\"*\"", IDENTITY)), "use '*.' to encrypt all the resources from core"},
        {CONFIG(RULE("\"Secrets\"", IDENTITY)), "should not contain capital letters"},
        {CONFIG(RULE("\"secrets\",\"secrets\"", IDENTITY)), "cannot be specified multiple times"},
        {CONFIG(RULE("\"secrets\",\"*.\"", IDENTITY)), "using overlapping resources"},
        {CONFIG(RULE("\"*.*\",\"jobs.batch\"", IDENTITY)), "using overlapping resources"},
        {CONFIG(RULE("\"events.events.k8s.io\"", IDENTITY)), "Use 'events' instead"},
        {CONFIG(RULE("\"ingresses.extensions\"", IDENTITY)), "'extensions' group has been removed"},
        {CONFIG(RULE("\"pods.*\"", IDENTITY)), "the same resource across groups"},
        {CONFIG(RULE("\"*.\"", IDENTITY) "," RULE("\"secrets\"", IDENTITY)),
         "resources[1].resources[0]: Invalid value: \"secrets\": masked by earlier rule \"*.\""},
        {CONFIG(RULE("\"*.*\"", IDENTITY) "," RULE("\"*.apps\"", IDENTITY)),
         "masked by earlier rule \"*.*\""},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct seal_config *config = NULL;
        struct kvs_error error = {0};

        assert_int_equal(seal_config_read(view_str(cases[i].text), &config, &error), KVS_E_INVALID);
        if (strstr(error.msg, cases[i].error) == NULL) {
            fail_msg("%s\n  gave: %s\n  not: %s", cases[i].text, error.msg, cases[i].error);
        }
    }
}

/* --- values ----------------------------------------------------------------------------------- */

struct sealer_fixture {
    struct loop *loop;
    struct kube_sealer *sealer;
    char path[32];
    struct buf stored;
    struct buf plain;
};

static void fixture_open(struct sealer_fixture *f, const char *config)
{
    struct kube_sealer_options o = {.prefix = "/registry/"};
    struct kvs_error error = {0};
    int fd;

    *f = (struct sealer_fixture){.path = "/tmp/seal-XXXXXX"};
    fd = mkstemp(f->path);
    assert_true(fd >= 0 && write(fd, config, strlen(config)) == (ssize_t)strlen(config));
    close(fd);
    assert_int_equal(loop_new(&f->loop), 0);
    o.loop = f->loop;
    o.path = f->path;
    if (kube_sealer_open(&o, &f->sealer, &error) != 0) {
        fail_msg("%s", error.msg);
    }
    assert_true(kube_sealer_is_ready(f->sealer));
}

static void fixture_close(struct sealer_fixture *f)
{
    kube_sealer_free(f->sealer);
    loop_free(f->loop);
    buf_fini(&f->stored);
    buf_fini(&f->plain);
    assert_int_equal(unlink(f->path), 0);
}

/* How the value of `key` begins in the store. */
static void expect_prefix(struct sealer_fixture *f, const char *key, const char *prefix)
{
    struct kvs_view stored;

    buf_clear(&f->stored);
    assert_int_equal(kube_seal(f->sealer, view_str(key), view_str(PLAIN), &f->stored, &stored), 0);
    if (stored.len < strlen(prefix) || memcmp(stored.data, prefix, strlen(prefix)) != 0) {
        fail_msg("%s: %.*s", key, (int)stored.len, (const char *)stored.data);
    }
}

/* Opens what `f` has stored: as `config` says. */
static void expect_opens(struct sealer_fixture *f, const char *config, int err, bool stale)
{
    struct sealer_fixture other;
    struct kvs_view plain;
    bool is_stale;

    fixture_open(&other, config);
    assert_int_equal(kube_unseal(other.sealer, view_str(CONTEXT), buf_view(&f->stored),
                                 &other.plain, &plain, &is_stale),
                     err);
    if (err == 0) {
        assert_true(view_equal_str(plain, PLAIN));
        assert_int_equal(is_stale, stale);
    }
    fixture_close(&other);
}

TEST(test_rules)
{
    struct sealer_fixture f;

    fixture_open(
        &f,
        CONFIG(RULE("\"secrets\",\"widgets.example.com\"", KEYS("aescbc", "a", KEY16)) "," RULE(
            "\"*.apps\"",
            KEYS("aesgcm", "b", KEY16)) "," RULE("\"configmaps\"",
                                                 IDENTITY) "," RULE("\"*.*\"", KEYS("secretbox",
                                                                                    "c", KEY32))));
    expect_prefix(&f, "/registry/secrets/default/a", "k8s:enc:aescbc:v1:a:");
    expect_prefix(&f, "/registry/example.com/widgets/default/a", "k8s:enc:aescbc:v1:a:");
    expect_prefix(&f, "/registry/deployments/default/a", "k8s:enc:aesgcm:v1:b:");
    expect_prefix(&f, "/registry/configmaps/default/a", PLAIN);
    expect_prefix(&f, "/registry/services/specs/default/a", "k8s:enc:secretbox:v1:c:");
    expect_prefix(&f, "/registry/minions/a", "k8s:enc:secretbox:v1:c:");
    expect_prefix(&f, "/registry/events/default/a", "k8s:enc:secretbox:v1:c:");
    expect_prefix(&f, "/registry/example.com/others/a", "k8s:enc:secretbox:v1:c:");
    expect_prefix(&f, "/registry/ranges/serviceips/10.96.0.1", PLAIN); /* no object */
    expect_prefix(&f, "/other/secrets/default/a", PLAIN);
    fixture_close(&f);
}

TEST(test_rotation)
{
    static const char old[] = SECRETS(KEYS("aescbc", "old", KEY16));
    struct sealer_fixture f;

    fixture_open(&f, old);
    expect_prefix(&f, CONTEXT, "k8s:enc:aescbc:v1:old:");
    expect_opens(&f, old, 0, false);
    expect_opens(&f, SECRETS(KEYS("aescbc", "new", KEY32) "," KEYS("aescbc", "old", KEY16)), 0,
                 true);
    expect_opens(&f,
                 SECRETS("{\"aescbc\":{\"keys\":[{\"name\":\"new\",\"secret\":\"" KEY32
                         "\"},{\"name\":\"old\",\"secret\":\"" KEY16 "\"}]}}"),
                 0, true);
    expect_opens(&f, SECRETS(IDENTITY "," KEYS("aescbc", "old", KEY16)), 0, true);
    expect_opens(&f, SECRETS(KEYS("aescbc", "new", KEY16) "," IDENTITY), KVS_E_PERMISSION, false);
    expect_opens(&f, SECRETS(IDENTITY), KVS_E_PERMISSION, false);
    expect_opens(&f, CONFIG(RULE("\"pods\"", KEYS("aescbc", "old", KEY16))), KVS_E_PERMISSION,
                 false);
    fixture_close(&f);
}

/* Plain text is only taken where the configuration says so. */
TEST(test_plain_text)
{
    struct sealer_fixture f;

    fixture_open(&f, SECRETS(IDENTITY));
    buf_append_str(&f.stored, PLAIN);
    expect_opens(&f, SECRETS(IDENTITY), 0, false);
    expect_opens(&f, SECRETS(KEYS("aesgcm", "a", KEY16) "," IDENTITY), 0, true);
    expect_opens(&f, SECRETS(KEYS("aesgcm", "a", KEY16)), KVS_E_PERMISSION, false);
    fixture_close(&f);
}

/* Without a configuration encrypted values are not taken for objects. */
TEST(test_no_sealer)
{
    struct kvs_view plain;
    bool stale;

    assert_int_equal(kube_unseal(NULL, view_str(CONTEXT), view_str(PLAIN), NULL, &plain, &stale),
                     0);
    assert_true(view_equal_str(plain, PLAIN));
    assert_int_equal(kube_unseal(NULL, view_str(CONTEXT), view_str("k8s:enc:aescbc:v1:a:b"), NULL,
                                 &plain, &stale),
                     KVS_E_PERMISSION);
}
