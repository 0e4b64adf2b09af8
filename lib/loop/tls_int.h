/* Between tls*.c and stream_tls.c. Includes OpenSSL. */
#ifndef LOOP_TLS_INT_H
#define LOOP_TLS_INT_H

#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <time.h>

#include "loop/tls.h"

/* How a certificate is held against a host: by its subject alternative names alone. */
enum {
    TLS_HOST_FLAGS = X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS
};

/* A new session of the context, with files that have changed read again. NULL if out of memory. */
SSL *tls_context_session(struct tls_context *t);

const struct tls_options *tls_context_options(const struct tls_context *t);

/* True if a handshake chooses among certificates by name, which may reload them. */
bool tls_context_has_named(const struct tls_context *t);

/* For as long as a session refers to it; undone by tls_context_free. Returns `t`. */
struct tls_context *tls_context_ref(struct tls_context *t);

/* ---- the other side's certificate, beyond its chain to a CA (tls_verify.c) ---- */

/* Adds the lists of the file to those of `ctx`. False: OpenSSL's queue of errors says why. */
bool tls_use_crl_file(SSL_CTX *ctx, const char *file);

/* SSL_CTX_set_verify's callback. The SSL's app data is its struct tls_session. */
int tls_verify_cb(int ok, X509_STORE_CTX *store);

/* Of several common names the last one counts, as in Go. NULL if there is none. */
const ASN1_STRING *tls_common_name(const X509 *cert);

/* When the first certificate of the other side's chain expires; 0 if there is none. */
time_t tls_verify_expiry(const SSL *ssl);

/* The same of a chain to one of the context's CAs of front proxies; 0: it is no front proxy's. */
time_t tls_verify_proxy(const struct tls_context *t, SSL *ssl);

/* NULL: there are none. Valid until the context is used again. */
X509_STORE *tls_context_proxies(const struct tls_context *t);

/* PEM in memory (tls_pem.c). False: OpenSSL's queue of errors says why. */
bool tls_use_cert_text(SSL_CTX *ctx, const char *text); /* the chain */
bool tls_use_key_text(SSL_CTX *ctx, const char *text);
bool tls_use_ca_text(SSL_CTX *ctx, const char *text);        /* skips damaged certificates */
bool tls_use_client_ca_text(SSL_CTX *ctx, const char *text); /* a server's; refuses them */
/* The same for a file, with one of the above. */
bool tls_use_file(SSL_CTX *ctx, const char *file, bool (*use)(SSL_CTX *ctx, const char *text));
/* The CAs of a file, apart from those of the context; clients are asked for certificates of these,
 * too. NULL as false. */
X509_STORE *tls_read_ca_file(SSL_CTX *ctx, const char *file);

/* Allows these cipher suites and no others, and so none of the TLS versions that have none of them
 * (tls_suites.c). Names as IANA has them, with commas between them. False with the reason in
 * `error` (may be NULL). */
bool tls_use_suites(SSL_CTX *ctx, const char *names, struct kvs_error *error);

/* Applies the versions and cipher suites of a policy. Errors as above. */
bool tls_use_policy(SSL_CTX *ctx, const struct tls_policy *policy, struct kvs_error *error);

/* The context's certificate and key, read again if their files have changed. Borrowed. */
SSL_CTX *tls_context_current(struct tls_context *t);

/* ---- certificates chosen by server name (tls_named.c) ---- */

struct tls_named;

/* Reads those of the policy. KVS_E_INVALID, KVS_E_TLS, KVS_E_NOMEM; `error` may be NULL. */
KVS_MUST_USE int tls_named_new(const struct tls_policy *policy,
                               struct tls_named **ret_named,
                               struct kvs_error *error);
void tls_named_free(struct tls_named *named);                         /* NULL is allowed */
void tls_named_log_reloads(struct tls_named *named, struct log *log); /* likewise */
/* SSL_CTX_set_cert_cb's callback; `named` is a struct tls_named. */
int tls_named_choose(SSL *ssl, void *named);

/* The text of OpenSSL's oldest queued error, which is removed with all others. */
void tls_error_text(char *text, size_t size, const char *what);

#endif
