/* What is asked of the other side's certificate beyond its chain to a CA: that no list revokes it,
 * that it has an allowed name, and until when it is good. */
#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "base/view.h"
#include "loop/stream_int.h"
#include "loop/tls_int.h"

bool tls_use_crl_file(SSL_CTX *ctx, const char *file)
{
    X509_LOOKUP *lookup = X509_STORE_add_lookup(SSL_CTX_get_cert_store(ctx), X509_LOOKUP_file());

    if (lookup == NULL) {
        return false;
    }
    if (X509_load_crl_file(lookup, file, X509_FILETYPE_ASN1) > 0) {
        return true;
    }
    ERR_clear_error();
    return X509_load_crl_file(lookup, file, X509_FILETYPE_PEM) > 0;
}

/* As in etcd, a list counts although it is older than its next update. */
static bool verify_is_revoked(X509_STORE_CTX *store, X509 *cert)
{
    STACK_OF(X509_CRL) *lists = X509_STORE_CTX_get1_crls(store, X509_get_issuer_name(cert));
    bool revoked = false;

    for (int i = 0; i < sk_X509_CRL_num(lists) && !revoked; i++) {
        X509_REVOKED *entry;

        revoked = X509_CRL_get0_by_cert(sk_X509_CRL_value(lists, i), &entry, cert) == 1;
    }
    sk_X509_CRL_pop_free(lists, X509_CRL_free);
    return revoked;
}

const ASN1_STRING *tls_common_name(const X509 *cert)
{
    const X509_NAME *subject = X509_get_subject_name(cert);
    int last = -1;

    for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;) {
        last = at;
    }
    return last < 0 ? NULL : X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last));
}

static bool verify_has_common_name(X509 *cert, const char *name)
{
    const ASN1_STRING *entry = tls_common_name(cert);
    unsigned char *utf8 = NULL;
    int len = entry == NULL ? -1 : ASN1_STRING_to_UTF8(&utf8, entry);
    bool same = len >= 0 && (size_t)len == strlen(name) && memcmp(utf8, name, (size_t)len) == 0;

    OPENSSL_free(utf8);
    return same;
}

static bool verify_has_host(X509 *cert, const char *name)
{
    struct in6_addr ip;

    if (inet_pton(AF_INET, name, &ip) == 1 || inet_pton(AF_INET6, name, &ip) == 1) {
        return X509_check_ip_asc(cert, name, 0) == 1;
    }
    return X509_check_host(cert, name, 0, TLS_HOST_FLAGS, NULL) == 1;
}

/* `list` has commas between its names; NULL allows every certificate. */
static bool
verify_is_allowed(X509 *cert, const char *list, bool (*has)(X509 *cert, const char *name))
{
    struct kvs_view item;

    if (list == NULL) {
        return true;
    }
    while (view_next_item(&list, &item)) {
        char name[NET_HOST_MAX];

        if (item.len < sizeof name) {
            memcpy(name, item.data, item.len);
            name[item.len] = '\0';
            if (has(cert, name)) {
                return true;
            }
        }
    }
    return false;
}

/* Go's programs do not look at the common name for a host, either. */
static const char *verify_text(X509_STORE_CTX *store, X509 *cert)
{
    int error = X509_STORE_CTX_get_error(store);

    if ((error == X509_V_ERR_HOSTNAME_MISMATCH || error == X509_V_ERR_IP_ADDRESS_MISMATCH) &&
        X509_get_ext_by_NID(cert, NID_subject_alt_name, -1) < 0) {
        return "the certificate has no subject alternative names (its common name is not used as a "
               "host name)";
    }
    return X509_verify_cert_error_string(error);
}

/* May sign any certificate, and is good today. What it permits of names, only OpenSSL checks. */
static bool ca_is_good(X509 *ca)
{
    return X509_check_ca(ca) > 0 && (X509_get_key_usage(ca) & KU_KEY_CERT_SIGN) != 0 &&
           X509_get_ext_by_NID(ca, NID_name_constraints, -1) < 0 &&
           X509_cmp_timeframe(NULL, X509_get0_notBefore(ca), X509_get0_notAfter(ca)) == 0;
}

/* OpenSSL looks at one issuer, and at none if a certificate names itself: it takes that for one
 * that signed itself. Go looks at every CA of that name. Both count for webhooks, whose generators
 * name a CA and its certificate alike, or a new CA like the last. */
static bool verify_is_by_namesake(X509_STORE_CTX *store, X509 *cert)
{
    STACK_OF(X509) *cas = X509_STORE_CTX_get1_certs(store, X509_get_issuer_name(cert));
    bool found = false;

    for (int i = 0; i < sk_X509_num(cas) && !found; i++) {
        X509 *ca = sk_X509_value(cas, i);

        found = ca_is_good(ca) && X509_verify(cert, X509_get0_pubkey(ca)) == 1;
    }
    sk_X509_pop_free(cas, X509_free);
    ERR_clear_error(); /* of signatures that are another CA's */
    return found;
}

static bool verify_may_have_namesake(X509_STORE_CTX *store)
{
    int error = X509_STORE_CTX_get_error(store);

    return X509_STORE_CTX_get_error_depth(store) == 0 &&
           (error == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT ||
            error == X509_V_ERR_CERT_SIGNATURE_FAILURE);
}

/* Of the peer's own certificate, Go checks only the extended key usage, which may also be "any". */
static bool verify_has_purpose(X509_STORE_CTX *store, X509 *cert, const SSL *ssl)
{
    uint32_t wanted = XKU_ANYEKU | (SSL_is_server(ssl) ? XKU_SSL_CLIENT : XKU_SSL_SERVER);

    return X509_STORE_CTX_get_error(store) == X509_V_ERR_INVALID_PURPOSE &&
           X509_STORE_CTX_get_error_depth(store) == 0 &&
           (X509_get_extended_key_usage(cert) & wanted) != 0;
}

int tls_verify_cb(int ok, X509_STORE_CTX *store)
{
    SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct tls_session *t = SSL_get_app_data(ssl);
    const struct tls_options *o = tls_context_options(t->context);
    X509 *cert = X509_STORE_CTX_get_current_cert(store);

    if (ok != 1 && verify_may_have_namesake(store) && verify_is_by_namesake(store, cert)) {
        X509_STORE_CTX_set_error(store, X509_V_OK);
        return 1; /* it will be asked about again, as of one whose issuer was found */
    }
    /* With admit_unverified the checks go on after an error, which must not be cleared here. */
    if (ok != 1 && t->refusal == NULL && verify_has_purpose(store, cert, ssl)) {
        X509_STORE_CTX_set_error(store, X509_V_OK);
        return 1;
    }
    if (ok != 1) {
        t->refusal = verify_text(store, cert);
        return ok;
    }
    if (verify_is_revoked(store, cert)) {
        X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REVOKED);
        t->refusal = "the certificate has been revoked";
        return 0;
    }
    if (X509_STORE_CTX_get_error_depth(store) == 0 &&
        (!verify_is_allowed(cert, o->allowed_cn, verify_has_common_name) ||
         !verify_is_allowed(cert, o->allowed_hostname, verify_has_host))) {
        X509_STORE_CTX_set_error(store, X509_V_ERR_APPLICATION_VERIFICATION);
        t->refusal = "the certificate has none of the allowed names";
        return 0;
    }
    return 1;
}

static time_t chain_expiry(const STACK_OF(X509) * chain)
{
    time_t now = time(NULL);
    time_t first = 0;

    for (int i = 0; i < sk_X509_num(chain); i++) {
        int days;
        int seconds;

        if (ASN1_TIME_diff(&days, &seconds, NULL, X509_get0_notAfter(sk_X509_value(chain, i))) ==
            1) {
            time_t end = now + (time_t)days * 86400 + seconds;

            first = first == 0 || end < first ? end : first;
        }
    }
    return first;
}

time_t tls_verify_expiry(const SSL *ssl)
{
    return chain_expiry(SSL_get0_verified_chain(ssl));
}

time_t tls_verify_proxy(const struct tls_context *t, SSL *ssl)
{
    X509_STORE *cas = tls_context_proxies(t);
    X509 *cert = SSL_get0_peer_certificate(ssl);
    X509_STORE_CTX *check = cas == NULL || cert == NULL ? NULL : X509_STORE_CTX_new();
    time_t expires_at = 0;

    if (check != NULL && X509_STORE_CTX_init(check, cas, cert, SSL_get_peer_cert_chain(ssl)) == 1 &&
        X509_STORE_CTX_set_default(check, "ssl_client") == 1) {
        X509_VERIFY_PARAM *how = X509_STORE_CTX_get0_param(check);

        (void)X509_VERIFY_PARAM_set_flags(how, X509_V_FLAG_PARTIAL_CHAIN);
        X509_VERIFY_PARAM_set_auth_level(how, SSL_get_security_level(ssl));
        if (X509_verify_cert(check) == 1) {
            expires_at = chain_expiry(X509_STORE_CTX_get0_chain(check));
        }
    }
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return expires_at;
}
