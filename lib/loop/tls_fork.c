#include "loop/tls_fork.h"

#include <openssl/rand.h>
#include <openssl/ssl.h>

#include "base/error.h"

void tls_before_fork(void)
{
    SSL_CTX_free(SSL_CTX_new(TLS_method()));
}

int tls_after_fork(struct kvs_error *error)
{
    EVP_RAND_CTX *all[] = {RAND_get0_primary(NULL), RAND_get0_public(NULL),
                           RAND_get0_private(NULL)};

    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        if (all[i] == NULL || EVP_RAND_reseed(all[i], 1, NULL, 0, NULL, 0) != 1) {
            return error_set(error, KVS_E_TLS, "cannot seed OpenSSL's random generator");
        }
    }
    return 0;
}
