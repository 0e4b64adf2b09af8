#include "base/ca_bundle.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/attr.h"

const char *ca_bundle_path(const char *default_dir)
{
    static const char *const bundles[] = {
        "/etc/ssl/certs/ca-certificates.crt",                /* Arch, Gentoo */
        "/etc/pki/tls/certs/ca-bundle.crt",                  /* Red Hat */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
    };

    if (getenv("SSL_CERT_FILE") == NULL && getenv("SSL_CERT_DIR") == NULL &&
        access(default_dir, F_OK) != 0) {
        for (size_t i = 0; i < ARRAY_LEN(bundles); i++) {
            if (access(bundles[i], R_OK) == 0) {
                return bundles[i];
            }
        }
    }
    return NULL;
}
