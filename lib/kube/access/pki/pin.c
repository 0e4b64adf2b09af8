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

bool kube_pki_pin(struct kvs_view cert, uint8_t ret_pin[KUBE_PKI_PIN_BYTES])
{
    BIO *bio = pki_open_text(cert);
    X509 *first = bio == NULL ? NULL : PEM_read_bio_X509(bio, NULL, NULL, NULL);
    bool ok = first != NULL && X509_digest(first, EVP_sha256(), ret_pin, NULL) == 1;

    X509_free(first);
    BIO_free(bio);
    return ok;
}

static bool pin_append_match(const SSL *ssl, const uint8_t *pin, struct buf *to)
{
    STACK_OF(X509) *chain = SSL_get_peer_cert_chain(ssl);

    for (int i = 0; i < sk_X509_num(chain); i++) {
        X509 *cert = sk_X509_value(chain, i);
        uint8_t hash[KUBE_PKI_PIN_BYTES];

        if (X509_digest(cert, EVP_sha256(), hash, NULL) == 1 &&
            memcmp(hash, pin, sizeof hash) == 0) {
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
