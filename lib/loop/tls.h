/* TLS contexts: certificates from files, read again when the files change. */
#ifndef LOOP_TLS_H
#define LOOP_TLS_H

#include <stdbool.h>

#include "base/attr.h"
#include "kvstore/err.h"
#include "loop/addr.h"

struct tls_context;
struct tls_policy;

enum tls_version {
    TLS_VERSION_DEFAULT, /* least: 1.2; most: what the library has */
    TLS_VERSION_1_2,
    TLS_VERSION_1_3,
};

/* Strings are copied. */
struct tls_options {
    const char *cert_file; /* PEM chain; a server needs it */
    const char *key_file;
    const char *ca_file;   /* who signs the other side; NULL on a client: the system's */
    const char *cert_text; /* PEM, instead of cert_file; likewise the others */
    const char *key_text;
    const char *ca_text;    /* clients only */
    const char *crl_file;   /* revocation lists, PEM or DER; NULL */
    const char *allowed_cn; /* the other side's certificate has one of these common names, ... */
    const char *allowed_hostname; /* ... is good for one of these hosts: lists with commas; NULL */
    /* Server: who signs front proxies, which are known by stream_peer.is_proxy; NULL: nobody. */
    const char *proxy_ca_file;
    bool require_peer_cert;    /* server: refuse a client without a certificate. ca_file NULL: the
                                * system's CAs sign them */
    bool admit_unverified;     /* server: a client whose certificate does not hold is let in, and
                                * known by stream_peer.verified */
    bool insecure_skip_verify; /* client: accept any server */
    const char *server_name;   /* client: the name to check instead of the host; NULL */
    const char *ciphers;       /* TLS 1.2 list in OpenSSL's words; NULL: the default */
    const char *cipher_suites; /* TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,...; of a version that has
                                * none of them nothing is spoken. NULL: the default */
    enum tls_version min_version;
    enum tls_version max_version;
    const struct tls_policy *policy; /* server: base/tls_policy.h; outlives the context; NULL */
};

/* Reads the files. `error` (may be NULL) says what is wrong with which file. KVS_E_TLS,
 * KVS_E_NOMEM, KVS_E_INVALID. Use from one thread at a time. */
KVS_MUST_USE int tls_context_new_server(const struct tls_options *options,
                                        struct tls_context **ret_context,
                                        struct kvs_error *error);
KVS_MUST_USE int tls_context_new_client(const struct tls_options *options,
                                        struct tls_context **ret_context,
                                        struct kvs_error *error);

/* From now on the context shows the certificate in `file`, which holds its key, too; call it again
 * when the file has changed, to be sure of the next stream. Streams in use keep what they have. On
 * failure nothing changes; errors as above. */
KVS_MUST_USE int
tls_context_use_pair(struct tls_context *t, const char *file, struct kvs_error *error);

/* Streams that use the context keep it as long as they need it. NULL is allowed. */
void tls_context_free(struct tls_context *t);

enum { SELF_SIGNED_PATH_MAX = 4096 };

struct tls_self_signed {
    char cert[SELF_SIGNED_PATH_MAX];
    char key[SELF_SIGNED_PATH_MAX];
};

/* A certificate for `hosts` that signs itself, in DIR/cert.pem and DIR/key.pem. The one of the last
 * start stays as long as it has not expired. Blocking; any thread. KVS_E_TLS with words in `error`
 * (may be NULL). */
KVS_MUST_USE int tls_self_signed(const char *dir,
                                 const struct net_addr *hosts,
                                 size_t n_hosts,
                                 unsigned years,
                                 struct tls_self_signed *ret_files,
                                 struct kvs_error *error);

/* Takes changed files over, and warns once of each change that could not be. */
struct log;
void tls_context_log_reload(struct tls_context *t, struct log *log);

/* How often changed files were taken over, and how often that failed (the old ones stay in use). */
unsigned tls_context_reloads(const struct tls_context *t);
unsigned tls_context_reload_failures(const struct tls_context *t);

#endif
