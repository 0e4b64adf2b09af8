#include "kube/access/pki/pem_file.h"

#include <openssl/decoder.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>

#include "base/error.h"
#include "base/text_file.h"
#include "base/view.h"
#include "kube/access/pki/pki_int.h"

enum { FILE_BYTES_MAX = 16 << 20 };

BIO *pki_next_block(struct kvs_view *text)
{
    static const char begin[] = "-----BEGIN ";
    const char *block = text->data;
    const char *next = memmem(block + 1, text->len - 1, begin, sizeof begin - 1);
    size_t len = next == NULL ? text->len : (size_t)(next - block);

    *text = view_skip(*text, len);
    return BIO_new_mem_buf(block, (int)len);
}

/* NULL, or what is wrong. As in Go, damaged blocks are skipped. */
static const char *certs_parse(struct kvs_view text, X509 **ret_first)
{
    static const char mark[] = "CERTIFICATE-----";
    bool has_any = text.len > 0 && memmem(text.data, text.len, mark, sizeof mark - 1) != NULL;

    while (*ret_first == NULL && text.len > 0) {
        BIO *bio = pki_next_block(&text);

        *ret_first = bio == NULL ? NULL : PEM_read_bio_X509_AUX(bio, NULL, NULL, NULL);
        BIO_free(bio);
    }
    if (*ret_first != NULL) {
        return NULL;
    }
    return has_any ? "the certificate is damaged" : "no certificate in PEM format";
}

/* OpenSSL 3.0 spends most of the time on finding decoders, and less if it is told the key's type.
 */
static EVP_PKEY *read_ec_key(BIO *bio)
{
    EVP_PKEY *key = NULL;
    OSSL_DECODER_CTX *decoder =
        OSSL_DECODER_CTX_new_for_pkey(&key, "PEM", NULL, "EC", EVP_PKEY_KEYPAIR, NULL, NULL);

    if (decoder == NULL || OSSL_DECODER_from_bio(decoder, bio) != 1) {
        (void)BIO_reset(bio);
    }
    OSSL_DECODER_CTX_free(decoder);
    return key;
}

EVP_PKEY *pki_parse_key(struct kvs_view text)
{
    static const char mark[] = "PRIVATE KEY-----";
    char password[] = ""; /* without one, OpenSSL would ask at the terminal */
    EVP_PKEY *key = NULL;

    while (key == NULL && text.len > 0) {
        const struct kvs_view from = text;
        BIO *bio = pki_next_block(&text);

        /* OpenSSL takes longer to refuse another block than to read a key. */
        if (bio != NULL && memmem(from.data, from.len - text.len, mark, sizeof mark - 1) != NULL) {
            key = read_ec_key(bio);
            key = key != NULL ? key : PEM_read_bio_PrivateKey(bio, NULL, NULL, password);
        }
        BIO_free(bio);
    }
    ERR_clear_error();
    return key;
}

static const char *key_parse(struct kvs_view text, EVP_PKEY **ret_key)
{
    static const char mark[] = "ENCRYPTED";

    *ret_key = pki_parse_key(text);
    if (*ret_key != NULL) {
        return NULL;
    }
    return text.len > 0 && memmem(text.data, text.len, mark, sizeof mark - 1) != NULL
               ? "the key is encrypted; remove its password with openssl pkey"
               : "no private key in PEM format";
}

/* One of `ret_cert` and `ret_key` is NULL. */
static int
pem_file_read(const char *file, X509 **ret_cert, EVP_PKEY **ret_key, struct kvs_error *error)
{
    BUF(text);
    int err = KVS_E_TLS;

    if (text_file_read(file, FILE_BYTES_MAX, &text, error) == 0) {
        const char *why = ret_cert != NULL ? certs_parse(buf_view(&text), ret_cert)
                                           : key_parse(buf_view(&text), ret_key);

        err = why == NULL ? 0 : error_set(error, KVS_E_TLS, "%s: %s", file, why);
    }
    ERR_clear_error();
    return err;
}

X509 *pki_read_cert(const char *file)
{
    struct kvs_error error;
    X509 *cert = NULL;

    (void)pem_file_read(file, &cert, NULL, &error);
    return cert;
}

EVP_PKEY *pki_read_key(const char *file)
{
    struct kvs_error error;
    EVP_PKEY *key = NULL;

    (void)pem_file_read(file, NULL, &key, &error);
    return key;
}

int pki_read_pair(const char *cert_file,
                  const char *key_file,
                  X509 **ret_cert,
                  EVP_PKEY **ret_key,
                  struct kvs_error *error)
{
    int err;

    *ret_cert = NULL;
    *ret_key = NULL;
    err = pem_file_read(key_file, NULL, ret_key, error);
    if (err != 0 || cert_file == NULL) {
        return err;
    }
    err = pem_file_read(cert_file, ret_cert, NULL, error);
    if (err == 0 && X509_check_private_key(*ret_cert, *ret_key) != 1) {
        ERR_clear_error();
        return error_set(error, KVS_E_TLS, "%s: not the key of the first certificate in %s",
                         key_file, cert_file);
    }
    return err;
}

int kube_pki_check_cert_file(const char *file, struct kvs_error *error)
{
    X509 *cert = NULL;
    int err = pem_file_read(file, &cert, NULL, error);

    X509_free(cert);
    return err;
}

int kube_pki_check_key_file(const char *cert_file, const char *key_file, struct kvs_error *error)
{
    EVP_PKEY *key;
    X509 *cert;
    int err = pki_read_pair(cert_file, key_file, &cert, &key, error);

    EVP_PKEY_free(key);
    X509_free(cert);
    return err;
}
