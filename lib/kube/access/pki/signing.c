#include "kube/access/pki/signing.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "base/error.h"
#include "base/view.h"
#include "kube/access/pki/pki_int.h"

#define CLIENT_SIGNER "kubernetes.io/kube-apiserver-client"

enum { BACKDATED_S = 300 };

/* --- usages ----------------------------------------------------------------------------------- */

static const struct {
    const char *name;
    const char *key;      /* of the extension keyUsage, in OpenSSL's words; or */
    const char *extended; /* of extendedKeyUsage */
} usages[] = {
    {"signing", "digitalSignature", NULL},
    {"digital signature", "digitalSignature", NULL},
    {"content commitment", "nonRepudiation", NULL},
    {"key encipherment", "keyEncipherment", NULL},
    {"key agreement", "keyAgreement", NULL},
    {"data encipherment", "dataEncipherment", NULL},
    {"cert sign", "keyCertSign", NULL},
    {"crl sign", "cRLSign", NULL},
    {"encipher only", "encipherOnly", NULL},
    {"decipher only", "decipherOnly", NULL},
    {"any", NULL, "anyExtendedKeyUsage"},
    {"server auth", NULL, "serverAuth"},
    {"client auth", NULL, "clientAuth"},
    {"code signing", NULL, "codeSigning"},
    {"email protection", NULL, "emailProtection"},
    {"timestamping", NULL, "timeStamping"},
    {"ocsp signing", NULL, "OCSPSigning"},
};

/* Appends the usages of one of the two extensions; false if one is not known. */
static bool usages_print(const struct kube_pki_request *r, bool extended, struct buf *to)
{
    for (size_t i = 0; i < r->n_usages; i++) {
        const char *word = NULL;
        size_t at = 0;

        while (at < ARRAY_LEN(usages) && !view_equal_str(r->usages[i], usages[at].name)) {
            at++;
        }
        if (at == ARRAY_LEN(usages)) {
            return false;
        }
        word = extended ? usages[at].extended : usages[at].key;
        if (word != NULL) {
            buf_printf(to, "%s%s", to->len == 0 ? "" : ",", word);
        }
    }
    buf_append_u8(to, 0);
    return !to->failed;
}

static bool usages_have(const struct kube_pki_request *r, const char *name)
{
    for (size_t i = 0; i < r->n_usages; i++) {
        if (view_equal_str(r->usages[i], name)) {
            return true;
        }
    }
    return false;
}

/* All of them are what a signer allows: its purpose, which has to be there, and two that depend on
 * the kind of key. */
static int usages_check(const struct kube_pki_request *r,
                        const char *purpose,
                        const char *what,
                        struct kvs_error *error)
{
    for (size_t i = 0; i < r->n_usages; i++) {
        struct kvs_view usage = r->usages[i];

        if (!view_equal_str(usage, purpose) && !view_equal_str(usage, "digital signature") &&
            !view_equal_str(usage, "key encipherment")) {
            return error_set(error, KVS_E_INVALID, "invalid usage for %s certificate: %.*s", what,
                             (int)usage.len, (const char *)usage.data);
        }
    }
    return usages_have(r, purpose)
               ? 0
               : error_set(error, KVS_E_INVALID, "missing required usage for %s certificate: %s",
                           what, purpose);
}

/* Of a kubelet: its purpose and signatures; also encipherment, which only RSA keys need. */
static int
usages_check_node(const struct kube_pki_request *r, const char *purpose, struct kvs_error *error)
{
    return usages_check(r, purpose, "", NULL) == 0 && usages_have(r, "digital signature")
               ? 0
               : error_set(error, KVS_E_INVALID,
                           "usages did not match [%s digital signature key encipherment]", purpose);
}

/* --- who asks --------------------------------------------------------------------------------- */

/* What Go's certificates keep of a name. */
static bool is_kept(int nid)
{
    switch (nid) {
    case NID_commonName:
    case NID_countryName:
    case NID_localityName:
    case NID_organizationName:
    case NID_organizationalUnitName:
    case NID_postalCode:
    case NID_serialNumber:
    case NID_stateOrProvinceName:
    case NID_streetAddress:
        return true;
    default:
        return false;
    }
}

/* Appends an entry as UTF-8, whatever its type was. A zero byte would hide the rest from some. */
static int subject_add(X509_NAME *to, const X509_NAME_ENTRY *entry, struct kvs_error *error)
{
    int nid = OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry));
    unsigned char *text = NULL;
    int len = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(entry));
    int err = 0;

    if (len < 0 || memchr(text, '\0', (size_t)len) != NULL) {
        err = error_set(error, KVS_E_INVALID, "the subject contains a name that is not text");
    } else if (is_kept(nid) &&
               X509_NAME_add_entry_by_NID(to, nid, V_ASN1_UTF8STRING, text, len, -1, 0) != 1) {
        err = error_set(error, KVS_E_NOMEM, "out of memory");
    }
    OPENSSL_free(text);
    return err;
}

/* The subject as it is checked and then signed: programs read unusual ones in different ways, and a
 * certificate has to be the same user to all of them. */
static int subject_read(const X509_REQ *from, X509_NAME **ret_subject, struct kvs_error *error)
{
    X509_NAME *wanted = X509_REQ_get_subject_name(from);
    X509_NAME *subject = X509_NAME_new();
    int err = subject == NULL ? error_set(error, KVS_E_NOMEM, "out of memory") : 0;
    int at = X509_NAME_get_index_by_NID(wanted, NID_commonName, -1);

    if (at >= 0 && X509_NAME_get_index_by_NID(wanted, NID_commonName, at) >= 0) {
        err = error_set(error, KVS_E_INVALID, "the subject has more than one common name");
    }
    for (int i = 0; err == 0 && i < X509_NAME_entry_count(wanted); i++) {
        err = subject_add(subject, X509_NAME_get_entry(wanted, i), error);
    }
    if (err != 0) {
        X509_NAME_free(subject);
        return err;
    }
    *ret_subject = subject;
    return 0;
}

/* The text of the first entry of its kind behind `at`, which moves there; empty: there is none. */
static struct kvs_view subject_next(X509_NAME *subject, int nid, int *at)
{
    const ASN1_STRING *text;

    *at = X509_NAME_get_index_by_NID(subject, nid, *at);
    if (*at < 0) {
        return view_make(NULL, 0);
    }
    text = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, *at));
    return view_make(ASN1_STRING_get0_data(text), (size_t)ASN1_STRING_length(text));
}

static bool subject_in_group(X509_NAME *subject, const char *group)
{
    int at = -1;

    do {
        if (view_equal_str(subject_next(subject, NID_organizationName, &at), group)) {
            return true;
        }
    } while (at >= 0);
    return false;
}

static int node_check(X509_NAME *subject, struct kvs_error *error)
{
    static const char node[] = "system:node:";
    int group = -1;
    int user = -1;
    struct kvs_view name = subject_next(subject, NID_commonName, &user);

    if (!view_equal_str(subject_next(subject, NID_organizationName, &group), "system:nodes") ||
        X509_NAME_get_index_by_NID(subject, NID_organizationName, group) >= 0) {
        return error_set(error, KVS_E_INVALID, "subject organization is not system:nodes");
    }
    if (name.len < sizeof node || memcmp(name.data, node, sizeof node - 1) != 0) {
        return error_set(error, KVS_E_INVALID,
                         "subject common name does not begin with system:node:");
    }
    return 0;
}

/* The identity of kube/object/rest/proxy_user.h, and no other group or name. */
static bool is_of_proxy(X509_NAME *subject, unsigned names)
{
    int group = -1;
    int user = -1;

    return names == 0 && X509_NAME_entry_count(subject) == 2 &&
           view_equal_str(subject_next(subject, NID_organizationName, &group), "keelson:proxies") &&
           view_starts_with(subject_next(subject, NID_commonName, &user), "keelson:proxy:");
}

static int masters_check(struct kvs_view signer, X509_NAME *subject, struct kvs_error *error)
{
    return subject_in_group(subject, "system:masters")
               ? error_set(error, KVS_E_INVALID,
                           "use of %.*s signer with system:masters group is not allowed",
                           (int)signer.len, (const char *)signer.data)
               : 0;
}

/* The kinds of names beside the subject that a request has, as bits 1 << GEN_*. */
static unsigned request_names(X509_REQ *from)
{
    STACK_OF(X509_EXTENSION) *extensions = X509_REQ_get_extensions(from);
    GENERAL_NAMES *names = X509V3_get_d2i(extensions, NID_subject_alt_name, NULL, NULL);
    unsigned kinds = 0;

    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        kinds |= 1U << (unsigned)sk_GENERAL_NAME_value(names, i)->type;
    }
    GENERAL_NAMES_free(names);
    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    return kinds;
}

enum { NAMES_OF_SERVERS = 1U << GEN_DNS | 1U << GEN_IPADD };

/* `allowed`: bits as above. */
static int names_check(unsigned kinds, unsigned allowed, struct kvs_error *error)
{
    static const struct {
        unsigned kind;
        const char *name;
    } all[] = {{GEN_DNS, "DNS"}, {GEN_EMAIL, "Email"}, {GEN_IPADD, "IP"}, {GEN_URI, "URI"}};

    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        if ((kinds & ~allowed & 1U << all[i].kind) != 0) {
            return error_set(error, KVS_E_INVALID, "%s subjectAltNames are not allowed",
                             all[i].name);
        }
    }
    return (kinds & ~allowed) == 0
               ? 0
               : error_set(error, KVS_E_INVALID, "subjectAltNames of this kind are not allowed");
}

/* What the signer gives. `names`: request_names. */
static int request_check(const struct kube_pki_request *r,
                         X509_NAME *subject,
                         unsigned names,
                         struct kvs_error *error)
{
    int err = masters_check(r->signer, subject, error);

    if (err != 0) {
        return err;
    }
    if (view_equal_str(r->signer, CLIENT_SIGNER)) {
        return usages_check(r, "client auth", "client", error);
    }
    if (view_equal_str(r->signer, "kubernetes.io/kube-apiserver-client-kubelet")) {
        err = node_check(subject, error);
        err = err == 0 ? names_check(names, 0, error) : err;
        return err == 0 ? usages_check_node(r, "client auth", error) : err;
    }
    if (view_equal_str(r->signer, "kubernetes.io/kubelet-serving")) {
        err = node_check(subject, error);
        if (err == 0 && (names & NAMES_OF_SERVERS) == 0) {
            err = error_set(error, KVS_E_INVALID, "DNS or IP subjectAltName is required");
        }
        err = err == 0 ? names_check(names, NAMES_OF_SERVERS, error) : err;
        return err == 0 ? usages_check_node(r, "server auth", error) : err;
    }
    return 0; /* kubernetes.io/legacy-unknown, of which only old requests are left */
}

/* --- the certificate -------------------------------------------------------------------------- */

/* As Go names it. */
static const char *key_failure(EVP_PKEY *key)
{
    switch (key == NULL ? EVP_PKEY_NONE : EVP_PKEY_get_base_id(key)) {
    case EVP_PKEY_RSA:
        return "crypto/rsa: verification error";
    case EVP_PKEY_EC:
        return "x509: ECDSA verification failure";
    case EVP_PKEY_ED25519:
        return "x509: Ed25519 verification failure";
    default:
        return "x509: unsupported public key";
    }
}

/* From the first PEM block, which has to be one. NULL with the reason in `error`. */
static X509_REQ *request_parse(struct kvs_view pem, struct kvs_error *error)
{
    BIO *bio = pem.len == 0 || pem.len > INT32_MAX ? NULL : BIO_new_mem_buf(pem.data, (int)pem.len);
    X509_REQ *request = NULL;
    unsigned char *der = NULL;
    char *header = NULL;
    char *name = NULL;
    long len = 0;

    if (bio == NULL || PEM_read_bio(bio, &name, &header, &der, &len) != 1 ||
        strcmp(name, PEM_STRING_X509_REQ) != 0) {
        (void)error_set(error, KVS_E_INVALID, "PEM block type must be CERTIFICATE REQUEST");
    } else {
        const unsigned char *at = der;

        request = d2i_X509_REQ(NULL, &at, len);
        if (request == NULL || at != der + len) {
            (void)error_set(error, KVS_E_INVALID,
                            "the PEM block does not contain a certificate request");
            X509_REQ_free(request);
            request = NULL;
        }
    }
    OPENSSL_free(name);
    OPENSSL_free(header);
    OPENSSL_free(der);
    BIO_free(bio);
    return request;
}

static X509_REQ *request_read(struct kvs_view pem, struct kvs_error *error)
{
    X509_REQ *request = request_parse(pem, error);
    EVP_PKEY *key = request == NULL ? NULL : X509_REQ_get0_pubkey(request);

    if (request != NULL && (key == NULL || X509_REQ_verify(request, key) != 1)) {
        (void)error_set(error, KVS_E_INVALID, "%s", key_failure(key));
        X509_REQ_free(request);
        return NULL;
    }
    return request;
}

static bool
cert_extend(X509 *cert, X509 *ca, const struct kube_pki_request *r, X509_EXTENSION *names)
{
    struct buf key;
    struct buf extended;
    bool ok;

    buf_init(&key);
    buf_init(&extended);
    ok = usages_print(r, false, &key) && usages_print(r, true, &extended) &&
         pki_extend(cert, ca, NID_basic_constraints, "critical,CA:FALSE") &&
         (key.len == 1 || pki_extend(cert, ca, NID_key_usage, (const char *)key.data)) &&
         (extended.len == 1 ||
          pki_extend(cert, ca, NID_ext_key_usage, (const char *)extended.data)) &&
         pki_extend_key_id(cert, ca) && (names == NULL || X509_add_ext(cert, names, -1) == 1);
    buf_fini(&key);
    buf_fini(&extended);
    return ok;
}

static bool cert_write(X509 *cert, struct buf *to)
{
    BIO *bio = BIO_new(BIO_s_mem());
    bool ok = bio != NULL && PEM_write_bio_X509(bio, cert) == 1 && pki_append_bio(bio, to);

    BIO_free(bio);
    return ok;
}

/* Clocks of a cluster differ a little. What lives shortly begins shortly before: kubelets renew a
 * certificate by the part of its life that is over. */
static int64_t cert_backdated_s(int64_t seconds)
{
    return seconds / 4 < BACKDATED_S ? seconds / 4 : BACKDATED_S;
}

/* A certificate that outlived its CA would be renewed too late. */
static bool cert_end_with(X509 *cert, const X509 *ca)
{
    return ASN1_TIME_compare(X509_get0_notAfter(cert), X509_get0_notAfter(ca)) <= 0 ||
           X509_set1_notAfter(cert, X509_get0_notAfter(ca)) == 1;
}

/* An installed machine keeps its UID, by which it can be revoked. It must not be locked out when
 * the clock is set back; but it computes the renewal of a shorter certificate from its start. */
static bool cert_for_machine(X509 *cert, const X509 *ca, const X509_REQ *from, int64_t seconds)
{
    const char *uid = pki_machine_uid(X509_REQ_get_subject_name(from));
    bool is_short = seconds < (int64_t)365 * PKI_DAY_S ||
                    ASN1_TIME_compare(X509_get0_notAfter(cert), X509_get0_notAfter(ca)) == 0;

    return uid == NULL || (pki_name_add(X509_get_subject_name(cert), PKI_UID, uid) &&
                           (is_short || X509_set1_notBefore(cert, X509_get0_notBefore(ca)) == 1));
}

static int cert_make(X509_REQ *from,
                     X509_NAME *subject,
                     X509_EXTENSION *names,
                     const char *ca_cert_file,
                     const char *ca_key_file,
                     const struct kube_pki_request *r,
                     struct buf *to,
                     struct kvs_error *error)
{
    X509 *cert = pki_new_for(X509_REQ_get0_pubkey(from), cert_backdated_s(r->seconds), r->seconds);
    EVP_PKEY *ca_key;
    X509 *ca;
    int err = pki_read_pair(ca_cert_file, ca_key_file, &ca, &ca_key, error);

    if (err == 0 && X509_cmp_current_time(X509_get0_notAfter(ca)) < 0) {
        err = error_set(error, KVS_E_TLS, "%.200s: the CA has expired", ca_cert_file);
    }
    if (err == 0 &&
        (cert == NULL || X509_set_subject_name(cert, subject) != 1 || !cert_end_with(cert, ca) ||
         !cert_extend(cert, ca, r, names) || !cert_for_machine(cert, ca, from, r->seconds) ||
         !pki_sign(cert, ca, ca_key) || !cert_write(cert, to))) {
        const char *reason = ERR_reason_error_string(ERR_peek_error());

        err = error_set(error, KVS_E_TLS, "%.150s: cannot create the certificate: %s", ca_cert_file,
                        reason != NULL ? reason : "a usage is not supported");
        ERR_clear_error();
    }
    X509_free(cert);
    EVP_PKEY_free(ca_key);
    X509_free(ca);
    return err;
}

int kube_pki_sign(const char *ca_cert_file,
                  const char *ca_key_file,
                  const struct kube_pki_request *request,
                  struct buf *to_cert,
                  struct kvs_error *error)
{
    X509_REQ *from = request_read(request->pem, error);
    STACK_OF(X509_EXTENSION) * extensions;
    X509_NAME *subject = NULL;
    int at;
    int err;

    if (from == NULL) {
        return KVS_E_INVALID;
    }
    extensions = X509_REQ_get_extensions(from);
    at = extensions == NULL ? -1 : X509v3_get_ext_by_NID(extensions, NID_subject_alt_name, -1);
    err = subject_read(from, &subject, error);
    if (err == 0) {
        err = request_check(request, subject, request_names(from), error);
    }
    if (err == 0) {
        err = cert_make(from, subject, at < 0 ? NULL : X509v3_get_ext(extensions, at), ca_cert_file,
                        ca_key_file, request, to_cert, error);
    }
    X509_NAME_free(subject);
    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    X509_REQ_free(from);
    return err;
}

/* Appends a zero byte and the name. */
static bool name_append(const GENERAL_NAME *name, struct buf *to)
{
    const ASN1_STRING *value = name->type == GEN_DNS ? name->d.dNSName : name->d.iPAddress;
    const unsigned char *bytes = ASN1_STRING_get0_data(value);
    size_t len = (size_t)ASN1_STRING_length(value);
    char text[INET6_ADDRSTRLEN];

    buf_append_u8(to, 0);
    if (name->type == GEN_DNS) {
        buf_append(to, bytes, len);
        return len > 0 && memchr(bytes, 0, len) == NULL;
    }
    if ((len != 4 && len != 16) ||
        inet_ntop(len == 4 ? AF_INET : AF_INET6, bytes, text, sizeof text) == NULL) {
        return false;
    }
    buf_append_str(to, text);
    return true;
}

/* The request has only DNS and IP names, if any. */
static bool names_append(X509_REQ *from, struct buf *to)
{
    STACK_OF(X509_EXTENSION) *extensions = X509_REQ_get_extensions(from);
    GENERAL_NAMES *names = X509V3_get_d2i(extensions, NID_subject_alt_name, NULL, NULL);
    bool ok = true;

    for (int i = 0; ok && i < sk_GENERAL_NAME_num(names); i++) {
        ok = name_append(sk_GENERAL_NAME_value(names, i), to);
    }
    GENERAL_NAMES_free(names);
    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    return ok;
}

static int node_request(const struct kube_pki_request *request, const char *signer, struct buf *to)
{
    X509_REQ *from =
        view_equal_str(request->signer, signer) ? request_read(request->pem, NULL) : NULL;
    X509_NAME *subject = NULL;
    int err = from == NULL ? KVS_E_INVALID : subject_read(from, &subject, NULL);

    if (err == 0) {
        err = request_check(request, subject, request_names(from), NULL);
    }
    if (err == 0 && strcmp(signer, CLIENT_SIGNER) == 0 &&
        !is_of_proxy(subject, request_names(from))) {
        err = KVS_E_INVALID;
    }
    if (err == 0) {
        int at = -1;

        buf_append_view(to, subject_next(subject, NID_commonName, &at));
        err = names_append(from, to) ? 0 : KVS_E_INVALID;
    }
    X509_NAME_free(subject);
    X509_REQ_free(from);
    return to->failed ? KVS_E_NOMEM : err;
}

int kube_pki_node_request(const struct kube_pki_request *request, struct buf *to_user)
{
    return node_request(request,
                        view_equal_str(request->signer, CLIENT_SIGNER) ? CLIENT_SIGNER
                                                                       : CLIENT_SIGNER "-kubelet",
                        to_user);
}

int kube_pki_serving_request(const struct kube_pki_request *request, struct buf *to_names)
{
    return node_request(request, "kubernetes.io/kubelet-serving", to_names);
}

int kube_pki_check_request(struct kvs_view pem, struct kvs_error *error)
{
    X509_REQ *from = request_read(pem, error);

    X509_REQ_free(from);
    return from == NULL ? KVS_E_INVALID : 0;
}

int kube_pki_check_client(struct kvs_view pem, struct kvs_error *error)
{
    X509_REQ *from = request_read(pem, error);
    X509_NAME *subject = NULL;
    int err = from == NULL ? KVS_E_INVALID : subject_read(from, &subject, error);

    if (err == 0) {
        err = masters_check(VIEW_LITERAL(CLIENT_SIGNER), subject, error);
    }
    X509_NAME_free(subject);
    X509_REQ_free(from);
    return err;
}

bool kube_pki_request_is_for(struct kvs_view pem, struct kvs_view user)
{
    X509_REQ *from = request_read(pem, NULL);
    X509_NAME *subject = NULL;
    int at = -1;
    bool is_for = from != NULL && subject_read(from, &subject, NULL) == 0 &&
                  view_equal(subject_next(subject, NID_commonName, &at), user);

    X509_NAME_free(subject);
    X509_REQ_free(from);
    return is_for;
}
