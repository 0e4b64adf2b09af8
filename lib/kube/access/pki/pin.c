#include "kube/access/pki/pin.h"

#include <openssl/pem.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <string.h>

#include "base/error.h"
#include "kube/access/pki/pki_int.h"

void kube_pki_hash(struct kvs_view data, uint8_t ret_hash[KUBE_PKI_PIN_BYTES])
{
    (void)SHA256(data.data, data.len, ret_hash);
}

typedef int digest_fn(const X509 *cert, const EVP_MD *type, unsigned char *to, unsigned *ret_len);

/* X509_pubkey_digest leaves out the curve, so the same point on a weak one would match. */
static int key_digest(const X509 *cert, const EVP_MD *type, unsigned char *to, unsigned *ret_len)
{
    unsigned char *der = NULL;
    int len = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(cert), &der);
    int ok = len > 0 && EVP_Digest(der, (size_t)len, to, ret_len, type, NULL) == 1;

    OPENSSL_free(der);
    return ok;
}

static bool pin_first(struct kvs_view cert, digest_fn *digest, uint8_t *ret_pin)
{
    BIO *bio = pki_open_text(cert);
    X509 *first = bio == NULL ? NULL : PEM_read_bio_X509(bio, NULL, NULL, NULL);
    bool ok = first != NULL && digest(first, EVP_sha256(), ret_pin, NULL) == 1;

    X509_free(first);
    BIO_free(bio);
    return ok;
}

bool kube_pki_pin(struct kvs_view cert, uint8_t ret_pin[KUBE_PKI_PIN_BYTES])
{
    return pin_first(cert, X509_digest, ret_pin);
}

bool kube_pki_pin_key(struct kvs_view cert, uint8_t ret_pin[KUBE_PKI_PIN_BYTES])
{
    return pin_first(cert, key_digest, ret_pin);
}

static bool pin_matches(const X509 *cert, digest_fn *digest, const uint8_t *pin)
{
    uint8_t hash[KUBE_PKI_PIN_BYTES];

    return digest(cert, EVP_sha256(), hash, NULL) == 1 && memcmp(hash, pin, sizeof hash) == 0;
}

/* Anybody can put a public key into a certificate. But only its owner can sign another one with
 * it, which the second connection needs. */
static bool pin_append_match(const SSL *ssl, const uint8_t *pin, struct buf *to)
{
    STACK_OF(X509) *chain = SSL_get_peer_cert_chain(ssl);

    for (int i = 0; i < sk_X509_num(chain); i++) {
        X509 *cert = sk_X509_value(chain, i);
        if (pin_matches(cert, X509_digest, pin) || pin_matches(cert, key_digest, pin)) {
            BIO *bio = BIO_new(BIO_s_mem());
            bool ok = bio != NULL && PEM_write_bio_X509(bio, cert) == 1 && pki_append_bio(bio, to);

            BIO_free(bio);
            return ok;
        }
    }
    return false;
}

int kube_pki_fetch_pinned(int fd,
                          const uint8_t pin[KUBE_PKI_PIN_BYTES],
                          struct buf *to,
                          struct kvs_error *error)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *ssl = context == NULL ? NULL : SSL_new(context);
    int err = 0;

    if (ssl == NULL || SSL_set_fd(ssl, fd) != 1 || SSL_connect(ssl) != 1) {
        err = error_set(error, KVS_E_TLS, "the TLS handshake failed");
    } else if (!pin_append_match(ssl, pin, to)) {
        err = error_set(error, KVS_E_NOT_FOUND, "the server's CA does not match the token");
    }
    SSL_free(ssl);
    SSL_CTX_free(context);
    return err;
}
