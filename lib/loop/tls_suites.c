/* Cipher suites by the names that Go's programs take, which are IANA's. */
#include <openssl/err.h>
#include <openssl/tls1.h>
#include <string.h>

#include "base/buf.h"
#include "base/error.h"
#include "base/tls_policy.h"
#include "base/view.h"
#include "loop/tls_int.h"

enum { SUITE_NAME_MAX = 80 };

/* OpenSSL's name; NULL: it has no such suite. */
static const char *suite_find(const char *name)
{
    static const char missing[] = "(NONE)";
    const char *found = OPENSSL_cipher_name(name);

    if (strcmp(found, missing) == 0 && strlen(name) < SUITE_NAME_MAX - 8) {
        char whole[SUITE_NAME_MAX]; /* two of Go's names leave out the hash */

        (void)snprintf(whole, sizeof whole, "%.*s_SHA256", SUITE_NAME_MAX - 8, name);
        found = strstr(name, "CHACHA20_POLY1305") != NULL ? OPENSSL_cipher_name(whole) : missing;
    }
    return strcmp(found, missing) == 0 ? NULL : found;
}

static void suite_append(struct buf *list, const char *name)
{
    if (list->len > 0) {
        buf_append_u8(list, ':');
    }
    buf_append_str(list, name);
}

/* Go knows these and hardening guides still list some, but OpenSSL is usually built without. */
static bool suite_is_obsolete(const char *name)
{
    static const char *const obsolete[] = {
        "TLS_RSA_WITH_3DES_EDE_CBC_SHA", "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
        "TLS_RSA_WITH_RC4_128_SHA", "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
        "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA"};

    for (size_t i = 0; i < ARRAY_LEN(obsolete); i++) {
        if (strcmp(name, obsolete[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* TLS 1.3 has suites of its own, whose names do not say how keys are exchanged. */
static bool suites_sort(
    const char *names, bool skip_obsolete, struct buf *old, struct buf *tls13, char *ret_unknown)
{
    struct kvs_view item;

    while (view_next_item(&names, &item)) {
        char name[SUITE_NAME_MAX] = "";
        const char *found;

        (void)snprintf(name, sizeof name, "%.*s", (int)item.len, (const char *)item.data);
        if (skip_obsolete && suite_is_obsolete(name)) {
            continue;
        }
        found = suite_find(name);
        if (found == NULL) {
            memcpy(ret_unknown, name, sizeof name);
            return false;
        }
        suite_append(strstr(name, "_WITH_") == NULL ? tls13 : old, found);
    }
    buf_append_u8(old, 0);
    buf_append_u8(tls13, 0);
    return !old->failed && !tls13->failed;
}

/* A version that none of the suites belongs to is not spoken: it would use others. */
static bool suites_use(SSL_CTX *ctx, const struct buf *old, const struct buf *tls13)
{
    if (tls13->len <= 1) {
        return SSL_CTX_set_cipher_list(ctx, (const char *)old->data) == 1 &&
               SSL_CTX_get_min_proto_version(ctx) != TLS1_3_VERSION &&
               SSL_CTX_set_max_proto_version(ctx, TLS1_2_VERSION) == 1;
    }
    if (SSL_CTX_set_ciphersuites(ctx, (const char *)tls13->data) != 1) {
        return false;
    }
    return old->len > 1 ? SSL_CTX_set_cipher_list(ctx, (const char *)old->data) == 1
                        : SSL_CTX_set_min_proto_version(ctx, TLS1_3_VERSION) == 1;
}

/* Go's servers always offer all suites of TLS 1.3. */
static bool suites_use_as_go(SSL_CTX *ctx, const struct buf *old)
{
    return old->len > 1 ? SSL_CTX_set_cipher_list(ctx, (const char *)old->data) == 1
                        : SSL_CTX_set_min_proto_version(ctx, TLS1_3_VERSION) == 1;
}

static bool suites_apply(SSL_CTX *ctx, const char *names, bool as_go, struct kvs_error *error)
{
    char unknown[SUITE_NAME_MAX] = "";
    BUF(old);
    BUF(tls13);
    bool ok;

    ok = suites_sort(names, as_go, &old, &tls13, unknown) &&
         (as_go ? suites_use_as_go(ctx, &old) : suites_use(ctx, &old, &tls13));
    if (!ok && error != NULL) {
        error_set(error, KVS_E_TLS,
                  unknown[0] != '\0'
                      ? "unexpected TLS cipher suite \"%s\""
                      : "none of the given cipher suites belongs to an allowed TLS version",
                  unknown);
    }
    ERR_clear_error();
    return ok;
}

bool tls_use_suites(SSL_CTX *ctx, const char *names, struct kvs_error *error)
{
    return suites_apply(ctx, names, false, error);
}

bool tls_use_policy(SSL_CTX *ctx, const struct tls_policy *policy, struct kvs_error *error)
{
    if (policy->only_tls13 && SSL_CTX_set_min_proto_version(ctx, TLS1_3_VERSION) != 1) {
        return false;
    }
    return policy->cipher_suites == NULL || policy->cipher_suites[0] == '\0' ||
           suites_apply(ctx, policy->cipher_suites, true, error);
}
