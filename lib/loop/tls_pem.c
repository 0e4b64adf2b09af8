/* Certificates and keys: texts in memory, as kubeconfigs carry them, and files in any encoding. */
#include <errno.h>
#include <openssl/decoder.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>

#include "base/text_file.h"
#include "loop/tls_int.h"

enum { FILE_BYTES_MAX = 16 << 20 };

/* Takes the next block off the text. One that is cut short must not swallow its successor. */
static BIO *pem_open_block(const char **text)
{
    const char *block = *text;
    const char *next = strstr(block, "\n-----BEGIN ");

    *text = next == NULL ? block + strlen(block) : next + 1;
    return BIO_new_mem_buf(block, (int)(*text - block));
}

/* Sets `ret_cert` to the next certificate, or to NULL at the end. As in Go, what is not valid PEM
 * is skipped. Valid PEM with a damaged certificate in it is an error only if `is_strict`. */
static bool pem_next_cert(const char **text, bool is_strict, X509 **ret_cert)
{
    bool ok = true;

    *ret_cert = NULL;
    while (ok && *ret_cert == NULL && **text != '\0') {
        BIO *bio = pem_open_block(text);
        unsigned char *der = NULL;
        long len;

        ok = bio != NULL;
        if (ok && PEM_bytes_read_bio(&der, &len, NULL, PEM_STRING_X509_TRUSTED, bio, NULL,
                                     (void *)(uintptr_t) "") == 1) {
            const unsigned char *at = der;

            *ret_cert = d2i_X509_AUX(NULL, &at, len);
            ok = *ret_cert != NULL || !is_strict;
        }
        OPENSSL_free(der);
        BIO_free(bio);
    }
    return ok;
}

/* After a success, drops what OpenSSL has queued about skipped blocks. */
static bool pem_finish(bool ok)
{
    if (ok) {
        ERR_clear_error();
    } else if (ERR_peek_error() == 0) {
        ERR_raise(ERR_LIB_PEM, PEM_R_NO_START_LINE);
    }
    return ok;
}

bool tls_use_cert_text(SSL_CTX *ctx, const char *text)
{
    X509 *cert;
    bool ok = pem_finish(pem_next_cert(&text, true, &cert) && cert != NULL) &&
              SSL_CTX_use_certificate(ctx, cert) == 1;

    X509_free(cert);
    while (ok && *text != '\0') {
        ok = pem_next_cert(&text, true, &cert) &&
             (cert == NULL || SSL_CTX_add1_chain_cert(ctx, cert) == 1);
        X509_free(cert);
    }
    return pem_finish(ok);
}

/* OpenSSL 3.0 spends most of the time on finding decoders, and less if it is told the key's type.
 */
static EVP_PKEY *pem_read_ec_key(BIO *bio)
{
    EVP_PKEY *key = NULL;
    OSSL_DECODER_CTX *decoder =
        OSSL_DECODER_CTX_new_for_pkey(&key, "PEM", NULL, "EC", EVP_PKEY_KEYPAIR, NULL, NULL);

    (void)ERR_set_mark();
    if (decoder == NULL || OSSL_DECODER_from_bio(decoder, bio) != 1) {
        (void)BIO_reset(bio);
    }
    (void)ERR_pop_to_mark();
    OSSL_DECODER_CTX_free(decoder);
    return key;
}

bool tls_use_key_text(SSL_CTX *ctx, const char *text)
{
    static const char mark[] = "PRIVATE KEY-----";
    EVP_PKEY *key = NULL;
    bool ok;

    while (key == NULL && *text != '\0') {
        const char *block = text;
        BIO *bio = pem_open_block(&text);

        /* OpenSSL takes longer to refuse another block than to read a key. */
        if (bio != NULL && memmem(block, (size_t)(text - block), mark, sizeof mark - 1) != NULL) {
            key = pem_read_ec_key(bio);
            key = key != NULL ? key : PEM_read_bio_PrivateKey(bio, NULL, NULL, NULL);
        }
        BIO_free(bio);
    }
    ok = pem_finish(key != NULL) && SSL_CTX_use_PrivateKey(ctx, key) == 1;
    EVP_PKEY_free(key);
    return ok;
}

static bool pem_add_cas(const char *text, bool is_strict, X509_STORE *to, SSL_CTX *ctx)
{
    bool ok = true;
    unsigned n = 0;

    while (ok && *text != '\0') {
        X509 *cert;

        ok = pem_next_cert(&text, is_strict, &cert);
        if (cert != NULL) {
            ok = X509_STORE_add_cert(to, cert) == 1 && SSL_CTX_add_client_CA(ctx, cert) == 1;
            X509_free(cert);
            n++;
        }
    }
    return pem_finish(ok && n > 0);
}

bool tls_use_ca_text(SSL_CTX *ctx, const char *text)
{
    return pem_add_cas(text, false, SSL_CTX_get_cert_store(ctx), ctx);
}

bool tls_use_client_ca_text(SSL_CTX *ctx, const char *text)
{
    return pem_add_cas(text, true, SSL_CTX_get_cert_store(ctx), ctx);
}

/* Ended by a 0 byte. */
static bool pem_read_file(const char *file, struct buf *to)
{
    if (text_file_read(file, FILE_BYTES_MAX, to, NULL) != 0) {
        ERR_raise(ERR_LIB_SYS, errno);
        return false;
    }
    buf_append_u8(to, 0);
    return !to->failed;
}

bool tls_use_file(SSL_CTX *ctx, const char *file, bool (*use)(SSL_CTX *ctx, const char *text))
{
    struct buf text;
    bool ok;

    buf_init(&text);
    ok = pem_read_file(file, &text) && use(ctx, (const char *)text.data);
    buf_fini(&text);
    return ok;
}

X509_STORE *tls_read_ca_file(SSL_CTX *ctx, const char *file)
{
    X509_STORE *cas = X509_STORE_new();
    struct buf text;

    buf_init(&text);
    if (cas == NULL || !pem_read_file(file, &text) ||
        !pem_add_cas((const char *)text.data, true, cas, ctx)) {
        X509_STORE_free(cas);
        cas = NULL;
    }
    buf_fini(&text);
    return cas;
}
