/* Keys from a seed. The expected values were computed with Python's `cryptography`. */
#include "test_base.h"

#include <openssl/pem.h>
#include <string.h>

#include "base/view.h"
#include "kube/access/pki/authority.h"
#include "kube/access/pki/derive.h"
#include "kube/access/pki/request.h"

#define SEED "0123456789abcdefghijklmnopqrstuv"

static const char public_key[] =
    "-----BEGIN PUBLIC KEY-----\n"
    "MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE1xuSVSRaB2iXLnMurhpmGyCSJgYk\n"
    "VbJffx2h7rHuNSB7xHSnZYTRRCpNhyVAcF9NoGajVX7kn7CJzsJJRgTdOQ==\n"
    "-----END PUBLIC KEY-----\n";

/* The private key of this longer seed begins with a zero byte. */
#define SEED_OF_SMALL_KEY SEED "474"

static const char public_of_small_key[] =
    "-----BEGIN PUBLIC KEY-----\n"
    "MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEEmERH4rCDA1hb/n7En/zzpiYwDz6\n"
    "oXcYmTAO6v6iACC/RWH9IOhOOMRd4rYE82kvkVUroOlh/8G4E1LJXmvmiw==\n"
    "-----END PUBLIC KEY-----\n";

static void check_key(const char *seed, const char *expected)
{
    BUF(text);
    BUF(random);
    char *written;

    assert_int_equal(kube_pki_derive_key(view_str(seed), &text, NULL), 0);
    assert_int_equal(kube_pki_new_key(&random, NULL), 0);
    assert_int_equal(text.len, random.len);
    assert_memory_equal(text.data, random.data,
                        28 + 48); /* the label, and the DER before the key */

    BIO *in = BIO_new_mem_buf(text.data, (int)text.len);
    BIO *out = BIO_new(BIO_s_mem());
    EVP_PKEY *key = PEM_read_bio_PrivateKey(in, NULL, NULL, NULL);
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(NULL, key, NULL);

    assert_int_equal(EVP_PKEY_pairwise_check(context), 1);
    assert_int_equal(PEM_write_bio_PUBKEY(out, key), 1);
    assert_int_equal(BIO_get_mem_data(out, &written), strlen(expected));
    assert_memory_equal(written, expected, strlen(expected));
    EVP_PKEY_CTX_free(context);
    EVP_PKEY_free(key);
    BIO_free(out);
    BIO_free(in);
}

TEST(a_seed_gives_its_key)
{
    check_key(SEED, public_key);
    check_key(SEED_OF_SMALL_KEY, public_of_small_key);
}

TEST(the_key_is_appended)
{
    BUF(text);

    assert_int_equal(kube_pki_derive_key(view_str(SEED), &text, NULL), 0);
    size_t len = text.len;

    assert_int_equal(kube_pki_derive_key(view_str(SEED), &text, NULL), 0);
    assert_int_equal(text.len, 2 * len);
    assert_memory_equal(text.data, text.data + len, len);
}

TEST(bytes_depend_on_their_purpose)
{
    static const uint8_t for_token[] = {0x6f, 0x31, 0xc4, 0x72, 0xe6, 0xff, 0xc6, 0x49, 0xe2,
                                        0x68, 0xab, 0x7e, 0xaa, 0x05, 0x20, 0x42, 0xaa, 0x6f,
                                        0x25, 0x98, 0xcb, 0xae, 0xa0, 0x92, 0x3b, 0xa6, 0x10,
                                        0x00, 0x49, 0xeb, 0xb1, 0x84, 0xab, 0x0e, 0xc3, 0x29};
    static const uint8_t for_nothing[] = {0x33, 0x05, 0x24, 0x03, 0x5c, 0x5c, 0xaa, 0x9a};
    uint8_t bytes[sizeof for_token];

    assert_int_equal(kube_pki_derive_bytes(view_str(SEED), "token", bytes, sizeof for_token), 0);
    assert_memory_equal(bytes, for_token, sizeof for_token);
    assert_int_equal(kube_pki_derive_bytes(view_str(SEED), "", bytes, sizeof for_nothing), 0);
    assert_memory_equal(bytes, for_nothing, sizeof for_nothing);
}

TEST(limits_are_checked)
{
    const struct kvs_view seed = view_str(SEED);
    const struct kvs_view short_seed = view_skip(seed, 1);
    char purpose[KUBE_PKI_PURPOSE_MAX + 2] = {0};
    uint8_t bytes[KUBE_PKI_DERIVED_MAX + 1];
    struct kvs_error error;
    BUF(text);

    assert_int_equal(kube_pki_derive_key(short_seed, &text, &error), KVS_E_INVALID);
    assert_string_equal(error.msg, "the seed has 31 bytes, but needs at least 32");
    assert_int_equal(text.len, 0);
    assert_int_equal(kube_pki_derive_bytes(short_seed, "a", bytes, 1), KVS_E_INVALID);
    assert_int_equal(kube_pki_derive_bytes(seed, "a", bytes, 0), KVS_E_INVALID);
    assert_int_equal(kube_pki_derive_bytes(seed, "a", bytes, sizeof bytes), KVS_E_INVALID);
    memset(purpose, 'a', sizeof purpose - 1);
    assert_int_equal(kube_pki_derive_bytes(seed, purpose, bytes, 1), KVS_E_INVALID);
    assert_int_equal(kube_pki_derive_bytes(seed, purpose + 1, bytes, sizeof bytes - 1), 0);
}

static void make_authority(const char *seed, struct buf *cert, struct buf *key)
{
    assert_int_equal(kube_pki_derive_key(view_str(seed), key, NULL), 0);
    assert_int_equal(kube_pki_new_authority(buf_view(key), "ca", cert, NULL), 0);
}

/* Their pins differ all the same, because a pin covers the whole certificate. */
TEST(authorities_of_one_seed_accept_the_same_certificates)
{
    const struct kube_pki_subject subject = {.common_name = "user", .client = true, .days = 1};
    BUF(first);
    BUF(first_key);
    BUF(second);
    BUF(second_key);
    BUF(other);
    BUF(other_key);
    BUF(leaf);

    make_authority(SEED, &first, &first_key);
    make_authority(SEED, &second, &second_key);
    make_authority(SEED_OF_SMALL_KEY, &other, &other_key);
    assert_false(view_equal(buf_view(&first), buf_view(&second)));

    const struct kube_pki_authority issuer = {buf_view(&first), buf_view(&first_key)};

    assert_int_equal(kube_pki_issue(&issuer, buf_view(&other_key), &subject, &leaf, NULL), 0);
    assert_true(kube_pki_is_issued_by(buf_view(&leaf), buf_view(&second)));
    assert_false(kube_pki_is_issued_by(buf_view(&leaf), buf_view(&other)));
}
