/* What Kubernetes' --tls-* flags ask of a server. The flags fill it in; loop/tls.h applies it. */
#ifndef BASE_TLS_POLICY_H
#define BASE_TLS_POLICY_H

#include <stdbool.h>
#include <stddef.h>

/* All zero is the default. Borrows its strings. */
struct tls_policy {
    bool only_tls13;
    /* IANA names with commas. As in Go, they restrict TLS 1.2 only. NULL: the default. */
    const char *cipher_suites;
    /* Certificates chosen by the client's server name: "CERT,KEY" or "CERT,KEY:NAME,*.NAME". */
    const char *const *named;
    size_t n_named;
};

#endif
