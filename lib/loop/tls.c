/* TLS contexts. A context is rebuilt when one of its files has changed; a broken file leaves the
 * working one in place, so that a half-written certificate does not take the server down. */
#include "loop/tls.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/assert.h"
#include "base/ca_bundle.h"
#include "base/tls_policy.h"
#include "loop/tls_client_ca.h"
#include "loop/tls_credentials.h"
#include "loop/tls_int.h"
#include "base/path.h"

enum { TLS_FILES = 5 };

struct tls_file {
    char *name;              /* NULL: not used */
    struct timespec changed; /* also by chmod, after which the file may be readable */
    off_t size;
    ino_t inode;
};

struct tls_context {
    unsigned refs;
    SSL_CTX *ssl_ctx;
    X509_STORE *proxies;     /* CAs of front proxies; NULL: there are none */
    struct tls_named *named; /* NULL: one certificate for all names */
    bool server;
    struct tls_options options; /* strings are ours */
    struct tls_file files[TLS_FILES];
    struct timespec checked_at; /* files are looked at once a second at most */
    unsigned reloads;
    unsigned reload_failures;
    struct kvs_error unlogged; /* of a reload */
};

void tls_error_text(char *text, size_t size, const char *what)
{
    unsigned long code = ERR_get_error();
    const char *reason = code == 0                ? NULL
                         : ERR_SYSTEM_ERROR(code) ? strerror(ERR_GET_REASON(code))
                                                  : ERR_reason_error_string(code);

    (void)snprintf(text, size, "%s: %s", what, reason != NULL ? reason : "failed");
    ERR_clear_error();
}

static int tls_error(struct kvs_error *error, const char *what, const char *file)
{
    char text[256];

    if (error != NULL) {
        (void)snprintf(text, sizeof text, "%s %s", what, file != NULL ? file : "");
        error->code = KVS_E_TLS;
        tls_error_text(error->msg, sizeof error->msg, text);
    }
    ERR_clear_error();
    return KVS_E_TLS;
}

/* Returns whether the file differs from what was noted, and notes it. */
static bool tls_file_changed(struct tls_file *f)
{
    struct stat st;
    bool changed;

    if (f->name == NULL || stat(f->name, &st) != 0) {
        return false;
    }
    changed = st.st_ctim.tv_sec != f->changed.tv_sec || st.st_ctim.tv_nsec != f->changed.tv_nsec ||
              st.st_size != f->size || st.st_ino != f->inode;
    f->changed = st.st_ctim;
    f->size = st.st_size;
    f->inode = st.st_ino;
    return changed;
}

static int tls_protocol(enum tls_version version)
{
    switch (version) {
    case TLS_VERSION_1_2:
        return TLS1_2_VERSION;
    case TLS_VERSION_1_3:
        return TLS1_3_VERSION;
    case TLS_VERSION_DEFAULT:
        break;
    }
    return 0;
}

static int tls_set_versions(SSL_CTX *ctx, const struct tls_options *o)
{
    int least = tls_protocol(o->min_version);

    return SSL_CTX_set_min_proto_version(ctx, least != 0 ? least : TLS1_2_VERSION) == 1 &&
           SSL_CTX_set_max_proto_version(ctx, tls_protocol(o->max_version)) == 1;
}

static int tls_load_key_pair(SSL_CTX *ctx, const struct tls_options *o, struct kvs_error *error)
{
    bool ok;

    if (o->cert_file == NULL && o->cert_text == NULL) {
        return 0;
    }
    ok = o->cert_text != NULL ? tls_use_cert_text(ctx, o->cert_text)
                              : tls_use_file(ctx, o->cert_file, tls_use_cert_text);
    if (!ok) {
        return tls_error(error, "certificate", o->cert_file);
    }
    ok = o->key_text != NULL ? tls_use_key_text(ctx, o->key_text)
                             : tls_use_file(ctx, o->key_file, tls_use_key_text);
    if (!ok || SSL_CTX_check_private_key(ctx) != 1) {
        return tls_error(error, "private key", o->key_file);
    }
    return 0;
}

static int tls_load_ca(SSL_CTX *ctx, const struct tls_options *o, bool server, struct kvs_error *e)
{
    const char *bundle;

    if (o->ca_text != NULL) {
        return tls_use_ca_text(ctx, o->ca_text) ? 0 : tls_error(e, "CA", NULL);
    }
    if (o->ca_file != NULL) {
        return tls_use_file(ctx, o->ca_file, server ? tls_use_client_ca_text : tls_use_ca_text)
                   ? 0
                   : tls_error(e, "CA file", o->ca_file);
    }
    if (o->insecure_skip_verify) {
        return 0; /* reading the system's takes a tenth of a second, and nobody would ask them */
    }
    bundle = ca_bundle_path(X509_get_default_cert_dir());
    if (bundle != NULL) {
        return SSL_CTX_load_verify_file(ctx, bundle) == 1 ||
                       (!server && tls_use_file(ctx, bundle, tls_use_ca_text))
                   ? 0
                   : tls_error(e, "CA file", bundle);
    }
    return SSL_CTX_set_default_verify_paths(ctx) == 1 ? 0 : tls_error(e, "system CA files", NULL);
}

/* A resumed session would go on with a certificate that has expired or was revoked since. */
static void tls_resume_nothing(SSL_CTX *ctx)
{
    (void)SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET);
    (void)SSL_CTX_set_num_tickets(ctx, 0);
    (void)SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
}

/* What is wrong stays the result of the verification. */
static int tls_admit(int ok, X509_STORE_CTX *store)
{
    (void)tls_verify_cb(ok, store);
    return 1;
}

/* Who has to show what. Any certificate of the CA file is an anchor, as Go has it: the file may
 * hold no more than the CA that signed. */
static int
tls_set_up_peer(SSL_CTX *ctx, const struct tls_options *o, bool server, struct kvs_error *e)
{
    bool has_ca = !server || o->ca_file != NULL || o->ca_text != NULL || o->require_peer_cert;
    int mode = SSL_VERIFY_PEER;
    int err;

    if (!has_ca && o->proxy_ca_file == NULL) {
        return 0; /* nobody is asked for a certificate */
    }
    err = has_ca ? tls_load_ca(ctx, o, server, e) : 0;
    if (err == 0 && o->crl_file != NULL && !tls_use_crl_file(ctx, o->crl_file)) {
        err = tls_error(e, "revocation list", o->crl_file);
    }
    if (server) {
        tls_resume_nothing(ctx);
        mode |= o->require_peer_cert ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0;
    } else if (o->insecure_skip_verify) {
        mode = SSL_VERIFY_NONE;
    }
    (void)X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(ctx), X509_V_FLAG_PARTIAL_CHAIN);
    SSL_CTX_set_verify(ctx, mode, o->admit_unverified ? tls_admit : tls_verify_cb);
    return err;
}

/* The order of Go's servers: AES-128 encrypts a large list a fifth faster than AES-256. Suites that
 * the system's OpenSSL configuration has chosen stay as they are. */
static void tls_prefer_aes128(SSL_CTX *ctx)
{
    static const uint32_t defaults[] = {TLS1_3_CK_AES_256_GCM_SHA384,
                                        TLS1_3_CK_CHACHA20_POLY1305_SHA256,
                                        TLS1_3_CK_AES_128_GCM_SHA256};

    for (int i = 0; i < 3; i++) {
        const SSL_CIPHER *suite = sk_SSL_CIPHER_value(SSL_CTX_get_ciphers(ctx), i);

        if (suite == NULL || SSL_CIPHER_get_id(suite) != defaults[i]) {
            return;
        }
    }
    (void)SSL_CTX_set_ciphersuites(
        ctx, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256");
}

/* OpenSSL would complete a lone certificate from the CA file in every handshake. A server sends
 * the root too, for `keelson join` to pin; from a client it would only be more to parse. */
static void tls_build_chain(SSL_CTX *ctx, bool server)
{
    STACK_OF(X509) *given = NULL;

    (void)SSL_CTX_get0_chain_certs(ctx, &given);
    if (given == NULL && SSL_CTX_get0_certificate(ctx) != NULL) {
        (void)SSL_CTX_build_cert_chain(ctx, SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR |
                                                (server ? 0 : SSL_BUILD_CHAIN_FLAG_NO_ROOT));
        ERR_clear_error();
    }
}

/* Reads the files. What was there stays after a failure; sessions in use hold references of their
 * own. */
static int tls_build(struct tls_context *t, struct kvs_error *error)
{
    const struct tls_options *o = &t->options;
    X509_STORE *proxies = NULL;
    SSL_CTX *ctx;
    int err;

    ERR_clear_error(); /* what others left in the queue would be told as our error */
    ctx = SSL_CTX_new(t->server ? TLS_server_method() : TLS_client_method());
    if (ctx == NULL) {
        return KVS_E_NOMEM;
    }
    (void)SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    (void)SSL_CTX_set_options(ctx, SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION |
                                       SSL_OP_CIPHER_SERVER_PREFERENCE);
    if (t->server && o->policy != NULL) {
        tls_prefer_aes128(ctx);
    }
    if (!tls_set_versions(ctx, o)) {
        err = tls_error(error, "TLS versions", NULL);
    } else if (o->ciphers != NULL && SSL_CTX_set_cipher_list(ctx, o->ciphers) != 1) {
        err = tls_error(error, "cipher list", o->ciphers);
    } else if ((o->cipher_suites != NULL && !tls_use_suites(ctx, o->cipher_suites, error)) ||
               (o->policy != NULL && !tls_use_policy(ctx, o->policy, error))) {
        err = KVS_E_TLS;
    } else {
        err = tls_load_key_pair(ctx, o, error);
    }
    if (err == 0) {
        err = tls_set_up_peer(ctx, o, t->server, error);
    }
    if (err == 0 && o->proxy_ca_file != NULL) {
        proxies = tls_read_ca_file(ctx, o->proxy_ca_file);
        err = proxies != NULL ? 0 : tls_error(error, "CA file", o->proxy_ca_file);
    }
    if (err != 0) {
        SSL_CTX_free(ctx);
        return err;
    }
    tls_build_chain(ctx, t->server);
    if (t->named != NULL) {
        SSL_CTX_set_cert_cb(ctx, tls_named_choose, t->named);
    }
    SSL_CTX_free(t->ssl_ctx);
    X509_STORE_free(t->proxies);
    t->ssl_ctx = ctx;
    t->proxies = proxies;
    return 0;
}

static int tls_copy(const char **at)
{
    if (*at == NULL) {
        return 0;
    }
    *at = kvs_strdup(*at);
    return *at != NULL ? 0 : KVS_E_NOMEM;
}

/* All are copied even after a failure, so that none is left borrowed and freed later. */
static int tls_copy_options(struct tls_options *o)
{
    const char **files[] = {&o->cert_file, &o->key_file, &o->ca_file, &o->crl_file,
                            &o->proxy_ca_file};
    const char **strings[] = {&o->cert_text,        &o->key_text,     &o->ca_text,
                              &o->allowed_cn,       &o->server_name,  &o->ciphers,
                              &o->allowed_hostname, &o->cipher_suites};
    int err = 0;

    /* Files are read again later, when the program may have changed its directory. */
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        if (*files[i] != NULL && (*files[i] = path_absolute(*files[i])) == NULL) {
            err = KVS_E_NOMEM;
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(strings); i++) {
        err |= tls_copy(strings[i]);
    }
    return err == 0 ? 0 : KVS_E_NOMEM;
}

static int tls_check_pair(const struct tls_options *options, bool server, struct kvs_error *error)
{
    bool has_cert = options->cert_file != NULL || options->cert_text != NULL;
    bool has_key = options->key_file != NULL || options->key_text != NULL;

    if (has_cert == has_key && (has_cert || !server)) {
        return 0;
    }
    if (error != NULL) {
        error->code = KVS_E_INVALID;
        (void)snprintf(error->msg, sizeof error->msg, "certificate or key is missing");
    }
    return KVS_E_INVALID;
}

static int tls_context_new(const struct tls_options *options,
                           bool server,
                           struct tls_context **ret_context,
                           struct kvs_error *error)
{
    struct tls_context *t;
    int err = tls_check_pair(options, server, error);

    if (err != 0) {
        return err;
    }
    t = kvs_calloc(1, sizeof *t);
    if (t == NULL) {
        return KVS_E_NOMEM;
    }
    t->refs = 1;
    t->server = server;
    t->options = *options;
    err = tls_copy_options(&t->options);
    t->files[0].name = (char *)(uintptr_t)t->options.cert_file;
    t->files[1].name = (char *)(uintptr_t)t->options.key_file;
    t->files[2].name = (char *)(uintptr_t)t->options.ca_file;
    t->files[3].name = (char *)(uintptr_t)t->options.crl_file;
    t->files[4].name = (char *)(uintptr_t)t->options.proxy_ca_file;
    for (int i = 0; i < TLS_FILES; i++) {
        (void)tls_file_changed(&t->files[i]); /* before reading: a change while reading is seen */
    }
    if (err == 0 && options->policy != NULL && options->policy->n_named > 0) {
        err = tls_named_new(options->policy, &t->named, error);
    }
    if (err == 0) {
        err = tls_build(t, error);
    }
    if (err != 0) {
        tls_context_free(t);
        return err;
    }
    *ret_context = t;
    return 0;
}

int tls_context_new_server(const struct tls_options *options,
                           struct tls_context **ret_context,
                           struct kvs_error *error)
{
    return tls_context_new(options, true, ret_context, error);
}

int tls_context_new_client(const struct tls_options *options,
                           struct tls_context **ret_context,
                           struct kvs_error *error)
{
    return tls_context_new(options, false, ret_context, error);
}

/* Sets a context's certificate, key and CA, and where it looks for changes of them. */
static void tls_show(struct tls_context *t, const struct tls_options *shown)
{
    const char *const files[] = {shown->cert_file, shown->key_file, shown->ca_file};

    t->options.cert_file = shown->cert_file;
    t->options.key_file = shown->key_file;
    t->options.ca_file = shown->ca_file;
    t->options.cert_text = shown->cert_text;
    t->options.key_text = shown->key_text;
    t->options.ca_text = shown->ca_text;
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        t->files[i] = (struct tls_file){.name = (char *)(uintptr_t)files[i]};
        (void)tls_file_changed(&t->files[i]);
    }
}

static void tls_free_shown(const struct tls_options *shown)
{
    const char *const strings[] = {shown->cert_file, shown->key_file, shown->ca_file,
                                   shown->cert_text, shown->key_text, shown->ca_text};

    for (size_t i = 0; i < ARRAY_LEN(strings); i++) {
        kvs_free((char *)(uintptr_t)strings[i]);
    }
}

int tls_context_use_credentials(struct tls_context *t,
                                const struct tls_options *from,
                                struct kvs_error *error)
{
    const struct tls_options before = t->options;
    struct tls_options after = {.cert_file = from->cert_file,
                                .key_file = from->key_file,
                                .ca_file = from->ca_file,
                                .cert_text = from->cert_text,
                                .key_text = from->key_text,
                                .ca_text = from->ca_text};
    int err = tls_check_pair(from, t->server, error);

    if (err != 0) {
        return err;
    }
    err = tls_copy_options(&after);
    if (err == 0) {
        tls_show(t, &after);
        err = tls_build(t, error);
    }
    if (err != 0) {
        tls_show(t, &before);
    }
    tls_free_shown(err == 0 ? &before : &after);
    return err;
}

int tls_context_use_pair(struct tls_context *t, const char *file, struct kvs_error *error)
{
    const struct tls_options pair = {.cert_file = file,
                                     .key_file = file,
                                     .ca_file = t->options.ca_file,
                                     .ca_text = t->options.ca_text};

    return tls_context_use_credentials(t, &pair, error);
}

int tls_context_use_client_ca(struct tls_context *t, const char *pem, struct kvs_error *error)
{
    const char *before = t->options.ca_text;
    const char *after = pem;
    int err = tls_copy(&after);

    kvs_assert(t->server && t->options.ca_file == NULL);
    if (err == 0) {
        t->options.ca_text = after;
        err = tls_build(t, error);
    }
    if (err != 0) {
        t->options.ca_text = before;
    }
    kvs_free((char *)(uintptr_t)(err == 0 ? before : after));
    return err;
}

void tls_context_free(struct tls_context *t)
{
    if (t == NULL || --t->refs > 0) {
        return;
    }
    SSL_CTX_free(t->ssl_ctx);
    X509_STORE_free(t->proxies);
    tls_named_free(t->named);
    for (int i = 0; i < TLS_FILES; i++) {
        kvs_free(t->files[i].name);
    }
    kvs_free((char *)(uintptr_t)t->options.cert_text);
    kvs_free((char *)(uintptr_t)t->options.key_text);
    kvs_free((char *)(uintptr_t)t->options.ca_text);
    kvs_free((char *)(uintptr_t)t->options.allowed_cn);
    kvs_free((char *)(uintptr_t)t->options.allowed_hostname);
    kvs_free((char *)(uintptr_t)t->options.server_name);
    kvs_free((char *)(uintptr_t)t->options.ciphers);
    kvs_free((char *)(uintptr_t)t->options.cipher_suites);
    kvs_free(t);
}

static void tls_context_refresh(struct tls_context *t)
{
    struct timespec now;
    bool changed = false;

    (void)clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
    if (now.tv_sec == t->checked_at.tv_sec) {
        return;
    }
    t->checked_at = now;
    for (int i = 0; i < TLS_FILES; i++) {
        changed = tls_file_changed(&t->files[i]) || changed;
    }
    if (!changed) {
        return;
    }
    t->unlogged = (struct kvs_error){0};
    if (tls_build(t, &t->unlogged) != 0) {
        t->reload_failures++;
    } else {
        t->reloads++;
    }
}

void tls_context_log_reload(struct tls_context *t, struct log *log)
{
    tls_context_refresh(t);
    if (t->unlogged.msg[0] != '\0') {
        log_warn(log, "cannot load a changed certificate or key; the earlier ones stay in use",
                 LOG_STR("reason", t->unlogged.msg));
        t->unlogged = (struct kvs_error){0};
    }
    tls_named_log_reloads(t->named, log);
}

struct tls_context *tls_context_ref(struct tls_context *t)
{
    t->refs++;
    return t;
}

SSL_CTX *tls_context_current(struct tls_context *t)
{
    tls_context_refresh(t);
    return t->ssl_ctx;
}

SSL *tls_context_session(struct tls_context *t)
{
    return SSL_new(tls_context_current(t));
}

const struct tls_options *tls_context_options(const struct tls_context *t)
{
    return &t->options;
}

X509_STORE *tls_context_proxies(const struct tls_context *t)
{
    return t->proxies;
}

unsigned tls_context_reloads(const struct tls_context *t)
{
    return t->reloads;
}

unsigned tls_context_reload_failures(const struct tls_context *t)
{
    return t->reload_failures;
}

bool tls_context_has_named(const struct tls_context *t)
{
    return t->named != NULL;
}
