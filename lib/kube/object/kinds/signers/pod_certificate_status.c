/* The status of a PodCertificateRequest is written once: a refusal, or a certificate that fits the
 * request. As in Kubernetes, most errors end the validation. */
#include <stdio.h>
#include <stdlib.h>

#include "base/among.h"
#include "base/search.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/signers/signers.h"
#include "kube/object/kinds/signers/x509.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/meta/condition.h"
#include "kube/object/text/pem.h"
#include "kube/object/text/timestamp.h"

#define CHAIN "certificateChain"

enum { CHAIN_MAX = 100 * 1024, SKEW_S = 300, REFRESH_MARGIN_S = 600 };

static void say_member(const struct check *c, const char *name, const char *why)
{
    check_say(c, name, kube_bad_string(kube_json_get_str(c->object, name)), why);
}

static void check_outcome(const struct check *item, void *ctx)
{
    static const char *const types[] = {"Issued", "Denied", "Failed"};
    static const char *const only_true[] = {"True"};
    struct check condition = *item;
    size_t *n_known = ctx;
    struct kube_path path;
    char index[32];

    /* Kubernetes has a dot before this index. */
    (void)snprintf(index, sizeof index, "[%zu]", item->path->index);
    path = kube_path_child(item->path->parent, index);
    condition.path = &path;
    check_plain_choice(&condition, "type", types, ARRAY_LEN(types));
    if (view_is_among(kube_json_get_str(item->object, "type"), types, ARRAY_LEN(types))) {
        if (++*n_known > 1) {
            say_member(&condition, "type",
                       "There may be at most one condition with type \"Issued\", \"Denied\", or "
                       "\"Failed\"");
        }
        check_plain_choice(&condition, "status", only_true, ARRAY_LEN(only_true));
    }
}

/* --- the leaf certificate --------------------------------------------------------------------- */

/* RFC 5322, 3.2.3. */
static bool is_dot_atom(struct kvs_view text)
{
    const uint8_t *bytes = text.data;

    for (size_t i = 0; i < text.len; i++) {
        if (bytes[i] <= ' ' || bytes[i] > '~' || strchr("()<>[]:;@\\,\"", bytes[i]) != NULL) {
            return false;
        }
    }
    return text.len > 0 && view_trim(text, ".").len == text.len && !view_contains(text, "..");
}

static void check_address(const struct check *status, struct kvs_view text)
{
    const char *at = text.len == 0 ? NULL : memchr(text.data, '@', text.len);

    if (at == NULL || !is_dot_atom(view_between(text.data, at)) ||
        !is_dot_atom(view_between(at + 1, (const char *)text.data + text.len))) {
        check_say(status, CHAIN, kube_bad_string(text),
                  "leaf certificate should not contain invalid EmailAddress");
    }
}

static void check_host(const struct check *status, struct kvs_view text)
{
    struct kube_bad_value shown = kube_bad_string(text);

    if (text.len == 0) {
        check_say(status, CHAIN, shown, "leaf certificate should not contain empty DNSName");
    }
    if (view_contains(text, "..")) {
        check_say(status, CHAIN, shown, "leaf certificate's DNSName should not contain '..'");
    }
    if (view_trim(text, ".").len != text.len) {
        check_say(status, CHAIN, shown,
                  "leaf certificate's DNSName should not start or end with '.'");
    }
}

static void check_names(const struct check *status, const X509 *leaf)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(leaf, NID_subject_alt_name, NULL, NULL);

    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

        if (name->type == GEN_DNS || name->type == GEN_EMAIL) {
            struct kvs_view text = view_make(ASN1_STRING_get0_data(name->d.ia5),
                                             (size_t)ASN1_STRING_length(name->d.ia5));

            (name->type == GEN_DNS ? check_host : check_address)(status, text);
        }
    }
    GENERAL_NAMES_free(names);
}

static void check_times(const struct check *status, const X509 *leaf, int64_t max_s)
{
    int64_t from_s = kube_json_get_time(status->object, "notBefore");
    int64_t until_s = kube_json_get_time(status->object, "notAfter");
    int64_t refresh_s = kube_json_get_time(status->object, "beginRefreshAt");
    int64_t life_s = until_s - from_s;
    struct kube_bad_value life_ns =
        kube_bad_int(llabs(life_s) < INT64_MAX / 1000000000 ? life_s * 1000000000 : INT64_MAX);
    struct kube_time now;

    if (ASN1_TIME_cmp_time_t(X509_get0_notBefore(leaf), from_s) != 0) {
        say_member(status, "notBefore",
                   "must be set to the NotBefore time encoded in the leaf certificate");
    } else if (kube_time_parse(status->change->now, &now, NULL) != 0 ||
               llabs(from_s - now.seconds) >= SKEW_S) {
        say_member(status, "notBefore",
                   "must be set to within 5 minutes of kube-apiserver's current time");
    } else if (ASN1_TIME_cmp_time_t(X509_get0_notAfter(leaf), until_s) != 0) {
        say_member(status, "notAfter",
                   "must be set to the NotAfter time encoded in the leaf certificate");
    } else if (life_s < SIGNER_LIFETIME_MIN_S) {
        check_say(status, CHAIN, life_ns, "leaf certificate lifetime must be >= 1 hour");
    } else if (life_s > max_s) {
        pod_say(status, CHAIN, life_ns,
                "leaf certificate lifetime must be <= spec.maxExpirationSeconds (%lld)",
                (long long)max_s);
    } else if (refresh_s < from_s + REFRESH_MARGIN_S) {
        say_member(status, "beginRefreshAt", "must be at least 10 minutes after status.notBefore");
    } else if (refresh_s > until_s - REFRESH_MARGIN_S) {
        say_member(status, "beginRefreshAt", "must be at least 10 minutes before status.notAfter");
    }
}

static void need_time(const struct check *status, const char *name, const char *why)
{
    if (!kube_json_is_set(kube_json_get(status->object, name))) {
        check_need(status, name, why);
    }
}

static void check_leaf(const struct check *status, const X509 *leaf, yyjson_mut_val *object)
{
    static const char consistent[] = "must be present and consistent with the issued certificate";
    struct kube_path path = kube_path_root("spec");
    const struct check spec = {
        .errors = status->errors, .path = &path, .object = kube_json_get(object, "spec")};
    size_t n_errors = status->errors->count;
    const EVP_PKEY *key = X509_get0_pubkey(leaf);
    X509_REQ *stub = signer_read_stub(&spec);

    check_names(status, leaf);
    if (stub == NULL || key == NULL || EVP_PKEY_eq(key, X509_REQ_get0_pubkey(stub)) != 1) {
        say_member(status, CHAIN, "leaf certificate was not issued to the requested public key");
    } else {
        need_time(status, "notBefore", consistent);
        need_time(status, "notAfter", consistent);
        need_time(status, "beginRefreshAt",
                  "must be present and in the range [notbefore+10min, notafter-10min]");
    }
    if (status->errors->count == n_errors) {
        check_times(status, leaf, kube_json_get_int(spec.object, "maxExpirationSeconds", 0));
    }
    X509_REQ_free(stub);
    ERR_clear_error();
}

/* --- the status ------------------------------------------------------------------------------- */

static void check_chain(const struct check *status, yyjson_mut_val *object)
{
    struct kube_path path = kube_path_child(status->path, CHAIN);
    ARENA(arena);
    struct kube_pem pem = {.rest = kube_json_get_str(status->object, CHAIN), .arena = &arena};
    struct kube_bad_value shown = kube_bad_string(pem.rest);
    size_t n_errors = status->errors->count;
    size_t n = 0;

    if (pem.rest.len > CHAIN_MAX) {
        kube_errors_too_long(status->errors, &path, CHAIN_MAX);
        return;
    }
    for (; status->errors->count == n_errors && kube_pem_next(&pem); n++) {
        X509 *cert = signer_read_certificate(pem.der);

        if (!view_equal_str(pem.type, "CERTIFICATE")) { /* The misspelling is Kubernetes'. */
            pod_say(status, CHAIN, shown,
                    "issued certificate chain must consist entirely of %s PEM blocks",
                    n == 0 ? "CERTIFICATE" : "CERTFICATE");
        } else if (cert == NULL) {
            pod_say(status, CHAIN, shown, "%s certificate does not parse as valid X.509",
                    n == 0 ? "leaf" : "intermediate");
        } else if (n == 0) {
            check_leaf(status, cert, object);
        }
        X509_free(cert);
    }
    if (pem.failed) {
        status->errors->failed = true;
    } else if (n == 0) {
        say_member(status, CHAIN, "issued certificate chain must contain at least one certificate");
    }
}

void pod_certificate_check_status(const struct check *status, yyjson_mut_val *object)
{
    size_t n_errors = status->errors->count;
    const char *why = NULL;
    size_t n_known = 0;

    check_each(status, "conditions", check_outcome, &n_known);
    check_each(status, "conditions", check_standard_condition, NULL);
    if (status->errors->count > n_errors || check_equal(status, status->object, status->old)) {
        return;
    }
    if (!kube_json_is_empty(kube_json_get(status->old, "conditions"))) {
        why = "immutable after PodCertificateRequest is issued, denied, or failed";
    } else if (n_known == 0) {
        why = "status is immutable unless transitioning to \"Issued\", \"Denied\", or \"Failed\"";
    } else if (kube_condition_is_true(object, "Issued")) {
        check_chain(status, object);
    } else if (yyjson_mut_obj_size(status->object) > 1) {
        why = "non-condition status fields must be empty when denying or failing the "
              "PodCertificateRequest";
    }
    if (why != NULL) {
        kube_errors_invalid(status->errors, status->path, kube_bad_omitted(), why);
    }
}
