#include "loop/tls_system.h"

#include <openssl/ssl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/attr.h"

bool tls_use_system_cas(SSL_CTX *ctx)
{
    static const char *const bundles[] = {
        "/etc/ssl/certs/ca-certificates.crt",                /* Arch, Gentoo */
        "/etc/pki/tls/certs/ca-bundle.crt",                  /* Red Hat */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
    };

    if (getenv(X509_get_default_cert_file_env()) == NULL &&
        getenv(X509_get_default_cert_dir_env()) == NULL &&
        access(X509_get_default_cert_dir(), F_OK) != 0) {
        for (size_t i = 0; i < ARRAY_LEN(bundles); i++) {
            if (access(bundles[i], R_OK) == 0) {
                return SSL_CTX_load_verify_locations(ctx, bundles[i], NULL) == 1;
            }
        }
    }
    return SSL_CTX_set_default_verify_paths(ctx) == 1;
}
