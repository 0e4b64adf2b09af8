/* A server's further certificates, chosen by the name that a client asks for (SNI). */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/tls_policy.h"
#include "base/view.h"
#include "loop/tls_int.h"

struct named_pair {
    struct tls_context *context; /* holds the pair, and reloads it */
    char *text;
    const char *names; /* in `text`, with commas; NULL: only the certificate's own */
};

struct tls_named {
    size_t n;
    struct named_pair pairs[];
};

/* Better matches are greater. */
enum named_match { MATCH_NONE, MATCH_CERT_WILDCARD, MATCH_GIVEN_WILDCARD, MATCH_CERT, MATCH_GIVEN };

static int named_invalid(struct kvs_error *error, const char *entry, const char *why)
{
    return error_set(error, KVS_E_INVALID, "invalid --tls-sni-cert-key \"%s\": %s", entry, why);
}

static bool names_have_address(const char *names)
{
    struct kvs_view name;

    while (view_next_item(&names, &name)) {
        char text[INET6_ADDRSTRLEN];
        struct in6_addr address;

        (void)snprintf(text, sizeof text, "%.*s", (int)name.len, (const char *)name.data);
        if (inet_pton(AF_INET, text, &address) == 1 || inet_pton(AF_INET6, text, &address) == 1) {
            return true;
        }
    }
    return false;
}

static int pair_open(struct named_pair *p, const char *entry, struct kvs_error *error)
{
    struct tls_options options = {0};
    char *colon;
    char *comma;

    p->text = kvs_strdup(entry);
    if (p->text == NULL) {
        return KVS_E_NOMEM;
    }
    colon = strchr(p->text, ':');
    if (colon != NULL) {
        *colon = '\0';
        p->names = colon + 1;
    }
    comma = strchr(p->text, ',');
    if (comma == NULL || (p->names != NULL && p->names[0] == '\0')) {
        return named_invalid(error, entry, "use CERT,KEY or CERT,KEY:NAME,NAME");
    }
    if (p->names != NULL && names_have_address(p->names)) {
        return named_invalid(error, entry,
                             "IP addresses are not supported; use --tls-cert-file for them");
    }
    *comma = '\0';
    options.cert_file = p->text;
    options.key_file = comma + 1;
    return tls_context_new_server(&options, &p->context, error);
}

int tls_named_new(const struct tls_policy *policy,
                  struct tls_named **ret_named,
                  struct kvs_error *error)
{
    struct tls_named *named =
        kvs_calloc(1, sizeof *named + policy->n_named * sizeof named->pairs[0]);
    int err = named == NULL ? KVS_E_NOMEM : 0;

    for (size_t i = 0; err == 0 && i < policy->n_named; i++) {
        err = pair_open(&named->pairs[named->n++], policy->named[i], error);
    }
    if (err != 0) {
        tls_named_free(named);
        return err;
    }
    *ret_named = named;
    return 0;
}

void tls_named_free(struct tls_named *named)
{
    for (size_t i = 0; named != NULL && i < named->n; i++) {
        tls_context_free(named->pairs[i].context);
        kvs_free(named->pairs[i].text);
    }
    kvs_free(named);
}

void tls_named_log_reloads(struct tls_named *named, struct log *log)
{
    for (size_t i = 0; named != NULL && i < named->n; i++) {
        tls_context_log_reload(named->pairs[i].context, log);
    }
}

static bool name_is(const char *pattern, size_t len, const char *host)
{
    return host != NULL && strlen(host) == len && strncasecmp(pattern, host, len) == 0;
}

static enum named_match pair_match(const struct named_pair *p, const char *host)
{
    X509 *cert = SSL_CTX_get0_certificate(tls_context_current(p->context));
    const char *names = p->names == NULL ? "" : p->names;
    enum named_match best = MATCH_NONE;
    struct kvs_view name;

    if (X509_check_host(cert, host, 0, X509_CHECK_FLAG_NO_WILDCARDS, NULL) == 1) {
        best = MATCH_CERT;
    } else if (X509_check_host(cert, host, 0, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, NULL) == 1) {
        best = MATCH_CERT_WILDCARD;
    }
    while (view_next_item(&names, &name)) {
        const char *pattern = name.data;

        if (name_is(pattern, name.len, host)) {
            return MATCH_GIVEN;
        }
        if (best < MATCH_GIVEN_WILDCARD && name.len > 1 && pattern[0] == '*' &&
            name_is(pattern + 1, name.len - 1, strchr(host, '.'))) {
            best = MATCH_GIVEN_WILDCARD;
        }
    }
    return best;
}

int tls_named_choose(SSL *ssl, void *named)
{
    const struct tls_named *all = named;
    const char *host = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
    const struct named_pair *chosen = NULL;
    enum named_match best = MATCH_NONE;
    STACK_OF(X509) *chain = NULL;
    SSL_CTX *ctx;

    for (size_t i = 0; host != NULL && i < all->n; i++) {
        enum named_match match = pair_match(&all->pairs[i], host);

        if (match > best) {
            best = match;
            chosen = &all->pairs[i];
        }
    }
    if (chosen == NULL) {
        return 1;
    }
    ctx = tls_context_current(chosen->context);
    (void)SSL_CTX_get0_chain_certs(ctx, &chain);
    chain = sk_X509_num(chain) > 0 ? chain : NULL; /* OpenSSL then completes it from the CA file */
    SSL_certs_clear(ssl); /* the default one may have a key of another type, and be preferred */
    return SSL_use_cert_and_key(ssl, SSL_CTX_get0_certificate(ctx), SSL_CTX_get0_privatekey(ctx),
                                chain, 1) == 1;
}
