/* The system's CAs. Packages bundle Debian's OpenSSL, which knows only Debian's path to them. */
#ifndef LOOP_TLS_SYSTEM_H
#define LOOP_TLS_SYSTEM_H

#include <stdbool.h>

struct ssl_ctx_st;

/* Adds the system's CAs to `ctx`, or those of $SSL_CERT_FILE and $SSL_CERT_DIR. A system without
 * any is no error. On failure, OpenSSL's error queue has the cause. */
bool tls_use_system_cas(struct ssl_ctx_st *ctx);

#endif
