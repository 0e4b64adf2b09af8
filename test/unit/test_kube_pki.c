/* The cluster's own certificates: what they are good for, when they are made again, and when not.
 */
#include "test_base.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/text_file.h"
#include "base/view.h"
#include "kube/access/pki/identity.h"
#include "kube/access/pki/pair.h"
#include "kube/access/pki/pki.h"
#include "kube/access/pki/pki_int.h"
#include "kube/access/pki/request.h"
#include "kube/access/pki/signing.h"

enum { PATH_LEN = 128 };

struct fixture {
    char dir[64];
    char ca[PATH_LEN], ca_key[PATH_LEN], cert[PATH_LEN], key[PATH_LEN];
    char other_ca[PATH_LEN], other_key[PATH_LEN];
};

static int set_up(void **state)
{
    static struct fixture f;

    (void)snprintf(f.dir, sizeof f.dir, "/tmp/keelson-pki-XXXXXX");
    assert_non_null(mkdtemp(f.dir));
    (void)snprintf(f.ca, PATH_LEN, "%s/ca.crt", f.dir);
    (void)snprintf(f.ca_key, PATH_LEN, "%s/ca.key", f.dir);
    (void)snprintf(f.cert, PATH_LEN, "%s/a.crt", f.dir);
    (void)snprintf(f.key, PATH_LEN, "%s/a.key", f.dir);
    (void)snprintf(f.other_ca, PATH_LEN, "%s/other.crt", f.dir);
    (void)snprintf(f.other_key, PATH_LEN, "%s/other.key", f.dir);
    assert_int_equal(kube_pki_ensure_ca(f.ca, f.ca_key, "kubernetes", NULL), 0);
    *state = &f;
    return 0;
}

static int tear_down(void **state)
{
    const struct fixture *f = *state;
    char command[PATH_LEN];

    (void)snprintf(command, sizeof command, "rm -rf '%s'", f->dir);
    return system(command);
}

static X509 *read_cert(const char *file)
{
    FILE *in = fopen(file, "r");
    X509 *cert = in == NULL ? NULL : PEM_read_X509(in, NULL, NULL, NULL);

    assert_non_null(cert);
    (void)fclose(in);
    return cert;
}

static bool same_cert(const char *file, X509 *before)
{
    X509 *now = read_cert(file);
    bool same = X509_cmp(now, before) == 0;

    X509_free(now);
    return same;
}

static void ensure(const struct fixture *f, const char *name, unsigned days)
{
    const char *const names[] = {"localhost", "127.0.0.1", name};
    const struct kube_pki_subject subject = {
        .common_name = "server", .names = names, .n_names = 3, .server = true, .days = days};

    assert_int_equal(kube_pki_ensure(f->ca, f->ca_key, f->cert, f->key, &subject, NULL), 0);
}

/* As long as it serves, it stays; with a name more or near its end it is another one of that key.
 */
static void test_renewal(void **state)
{
    const struct fixture *f = *state;
    X509 *first;
    X509 *second;

    ensure(f, "10.0.0.1", 365);
    first = read_cert(f->cert);
    ensure(f, "10.0.0.1", 365);
    assert_true(same_cert(f->cert, first));
    ensure(f, "10.0.0.2", 365);
    assert_false(same_cert(f->cert, first));
    second = read_cert(f->cert);
    assert_int_equal(X509_check_ip_asc(second, "10.0.0.2", 0), 1);
    assert_int_equal(EVP_PKEY_eq(X509_get0_pubkey(first), X509_get0_pubkey(second)), 1);
    ensure(f, "10.0.0.2", 4 * 366); /* 365 days are less than a quarter of that */
    assert_false(same_cert(f->cert, second));
    X509_free(first);
    X509_free(second);
}

static void test_key_or_ca_lost(void **state)
{
    const struct fixture *f = *state;
    X509 *before;
    X509 *after;
    X509 *ca;

    ensure(f, "a", 365);
    before = read_cert(f->cert);
    assert_int_equal(unlink(f->key), 0);
    ensure(f, "a", 365);
    assert_false(same_cert(f->cert, before));
    X509_free(before);
    before = read_cert(f->cert);
    assert_int_equal(unlink(f->ca), 0);
    assert_int_equal(unlink(f->ca_key), 0);
    assert_int_equal(kube_pki_ensure_ca(f->ca, f->ca_key, "kubernetes", NULL), 0);
    ensure(f, "a", 365);
    after = read_cert(f->cert);
    ca = read_cert(f->ca);
    assert_int_equal(X509_verify(after, X509_get0_pubkey(ca)), 1);
    X509_free(before);
    X509_free(after);
    X509_free(ca);
}

/* Certificates that somebody has brought, and those whose CA is kept elsewhere. */
static void test_not_ours(void **state)
{
    const struct fixture *f = *state;
    const struct kube_pki_subject subject = {.common_name = "theirs", .server = true, .days = 10};
    X509 *before;

    assert_int_equal(kube_pki_ensure_ca(f->other_ca, f->other_key, "company", NULL), 0);
    assert_int_equal(kube_pki_ensure(f->other_ca, f->other_key, f->cert, f->key, &subject, NULL),
                     0);
    before = read_cert(f->cert);
    ensure(f, "a", 365);
    assert_true(same_cert(f->cert, before));
    X509_free(before);
    assert_int_equal(unlink(f->cert), 0);
    ensure(f, "a", 365);
    before = read_cert(f->cert);
    assert_int_equal(unlink(f->ca_key), 0);
    ensure(f, "b", 365);
    assert_true(same_cert(f->cert, before));
    X509_free(before);
}

/* The form of this certificate is all that says that an earlier release made it. */
static void test_earlier_release(void **state)
{
    static const char pem[] = "-----BEGIN CERTIFICATE-----\n"
                              "MIIBijCCATCgAwIBAgIQJASK29c55d5ig/ROuA3lyDAKBggqhkjOPQQDAjAZMRcw\n"
                              "FQYDVQQDDA5mcm9udC1wcm94eS1jYTAeFw0yNjEyMjYyMzEwMDVaFw0yNzEyMjcw\n"
                              "MDEwMDVaMB0xGzAZBgNVBAMMEmZyb250LXByb3h5LWNsaWVudDBZMBMGByqGSM49\n"
                              "AgEGCCqGSM49AwEHA0IABAbzKeddgEhpCnsHewyxUu9mYl9LKEU0er7F/wvBLsA1\n"
                              "8l/cSG26Ys4TVwCcbrDMGVr6QR8wW6R6TqElFyj2pO+jVjBUMAwGA1UdEwEB/wQC\n"
                              "MAAwDgYDVR0PAQH/BAQDAgWgMBMGA1UdJQQMMAoGCCsGAQUFBwMCMB8GA1UdIwQY\n"
                              "MBaAFAkA/dE2i39EbBydGr4OAyfGHZ50MAoGCCqGSM49BAMCA0gAMEUCIQD60oYD\n"
                              "FrHikU2Yk9DPc8+wdBBhiDKDTCFqqh5KyI3TswIgHdwWd0olorftlKHy8Y+7HTcf\n"
                              "aCb9v8SqZK9OSfgxVRY=\n"
                              "-----END CERTIFICATE-----\n";
    BIO *bio = pki_open_text(view_str(pem));
    X509 *cert = PEM_read_bio_X509(bio, NULL, NULL, NULL);

    (void)state;
    assert_int_equal(pki_own_days(cert), 365);
    X509_EXTENSION_free(X509_delete_ext(cert, 0));
    assert_int_equal(pki_own_days(cert), 0);
    X509_free(cert);
    BIO_free(bio);
}

static void read_text(const char *file, struct buf *to)
{
    struct kvs_error error;

    assert_int_equal(text_file_read(file, 1 << 20, to, &error), 0);
}

static void check_join(struct kvs_view a, struct kvs_view b, struct kvs_view expected)
{
    struct buf joined;

    buf_init(&joined);
    assert_int_equal(kube_pki_join(a, b, &joined), 0);
    assert_int_equal(joined.len, expected.len);
    assert_memory_equal(joined.data, expected.data, expected.len);
    buf_fini(&joined);
}

/* What several servers trust: each CA once, in order, and none that has expired. */
static void test_join(void **state)
{
    const struct fixture *f = *state;
    struct buf one, other, both, old, noisy;
    X509 *expired = read_cert(f->ca);
    BIO *bio = BIO_new(BIO_s_mem());
    char *text;
    long len;

    buf_init(&one);
    buf_init(&other);
    buf_init(&both);
    buf_init(&old);
    buf_init(&noisy);
    assert_int_equal(kube_pki_ensure_ca(f->other_ca, f->other_key, "other", NULL), 0);
    read_text(f->ca, &one);
    read_text(f->other_ca, &other);
    buf_append_view(&both, buf_view(&one));
    buf_append_view(&both, buf_view(&other));
    (void)X509_gmtime_adj(X509_getm_notAfter(expired), -600);
    assert_int_equal(PEM_write_bio_X509(bio, expired), 1);
    len = BIO_get_mem_data(bio, &text);
    buf_append(&old, text, (size_t)len);
    buf_append_str(&noisy, "# the cluster's\n");
    buf_append_view(&noisy, buf_view(&one));

    check_join(view_str(""), buf_view(&one), buf_view(&one));
    check_join(buf_view(&one), buf_view(&other), buf_view(&both));
    check_join(buf_view(&both), buf_view(&one), buf_view(&both));
    check_join(buf_view(&old), buf_view(&one), buf_view(&one));
    check_join(buf_view(&noisy), view_str("nonsense"), buf_view(&one));
    buf_append_str(&noisy, "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
    buf_append_str(&noisy, "-----BEGIN CERTIFICATE-----\nMIIB\n");
    buf_append_view(&noisy, buf_view(&other));
    check_join(buf_view(&noisy), view_str(""), buf_view(&both));
    BIO_free(bio);
    X509_free(expired);
    buf_fini(&one);
    buf_fini(&other);
    buf_fini(&both);
    buf_fini(&old);
    buf_fini(&noisy);
}

static void test_node(void **state)
{
    const struct fixture *f = *state;
    char config[PATH_LEN];
    char cert_file[PATH_LEN];
    char text[64];
    struct kvs_error error = {0};
    X509_NAME *subject;
    X509 *cert;

    assert_int_equal(
        kube_pki_ensure_node(f->dir, "n1", "https://a:6443", config, sizeof config, &error), 0);
    assert_int_equal(access(config, R_OK), 0);
    (void)snprintf(cert_file, sizeof cert_file, "%s/kubelet-n1.crt", f->dir);
    cert = read_cert(cert_file);
    subject = X509_get_subject_name(cert);
    (void)X509_NAME_get_text_by_NID(subject, NID_commonName, text, sizeof text);
    assert_string_equal(text, "system:node:n1");
    (void)X509_NAME_get_text_by_NID(subject, NID_organizationName, text, sizeof text);
    assert_string_equal(text, "system:nodes");
    X509_free(cert);
    assert_int_equal(kube_pki_ensure_node(f->dir, "n1", "https://a:6443", config, 10, &error),
                     KVS_E_TOO_LONG);
}

/* Names of nodes may be longer than X.509 would have them. */
static void test_long_name(void **state)
{
    const struct fixture *f = *state;
    char name[201];
    char text[300];
    char cert_file[400];
    struct kvs_error error = {0};
    X509 *cert;

    memset(name, 'n', sizeof name - 1);
    name[sizeof name - 1] = '\0';
    assert_int_equal(kube_pki_ensure_node(f->dir, name, "https://a:6443", NULL, 0, &error), 0);
    (void)snprintf(cert_file, sizeof cert_file, "%s/kubelet-%s.crt", f->dir, name);
    cert = read_cert(cert_file);
    assert_int_equal(
        X509_NAME_get_text_by_NID(X509_get_subject_name(cert), NID_commonName, text, sizeof text),
        strlen("system:node:") + strlen(name));
    X509_free(cert);
}

/* --- requests --------------------------------------------------------------------------------- */

static void add_name(X509_NAME *subject, const char *field, int type, const char *text, int len)
{
    assert_int_equal(
        X509_NAME_add_entry_by_txt(subject, field, type, (const unsigned char *)text, len, -1, 0),
        1);
}

/* A request of a new key, as PEM. Frees `subject`. */
static void make_request_of(X509_NAME *subject, const char *san, struct buf *to)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509_REQ *request = X509_REQ_new();
    BIO *bio = BIO_new(BIO_s_mem());
    char *data;
    long len;

    assert_int_equal(X509_REQ_set_subject_name(request, subject), 1);
    X509_NAME_free(subject);
    if (san != NULL) {
        STACK_OF(X509_EXTENSION) *list = sk_X509_EXTENSION_new_null();

        assert_true(sk_X509_EXTENSION_push(
                        list, X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, san)) > 0);
        assert_int_equal(X509_REQ_add_extensions(request, list), 1);
        sk_X509_EXTENSION_pop_free(list, X509_EXTENSION_free);
    }
    assert_int_equal(X509_REQ_set_pubkey(request, key), 1);
    assert_true(X509_REQ_sign(request, key, EVP_sha256()) > 0);
    assert_int_equal(PEM_write_bio_X509_REQ(bio, request), 1);
    len = BIO_get_mem_data(bio, &data);
    buf_append(to, data, (size_t)len);
    BIO_free(bio);
    X509_REQ_free(request);
    EVP_PKEY_free(key);
}

static void
make_request(const char *organization, const char *name, const char *san, struct buf *to)
{
    X509_NAME *subject = X509_NAME_new();

    add_name(subject, "O", MBSTRING_UTF8, organization, -1);
    add_name(subject, "CN", MBSTRING_UTF8, name, -1);
    make_request_of(subject, san, to);
}

/* Each signer gives what it is for, and says why not. */
static void test_signers(void **state)
{
    static const struct {
        const char *signer;
        const char *organization;
        const char *name;
        const char *san;
        const char *usages;  /* with commas */
        const char *refusal; /* NULL: signed */
    } cases[] = {
        {"kube-apiserver-client", "developers", "jane", NULL, "client auth", NULL},
        {"kube-apiserver-client", "developers", "jane", NULL, "server auth",
         "invalid usage for client certificate: server auth"},
        {"kube-apiserver-client", "developers", "jane", NULL, "digital signature",
         "missing required usage for client certificate: client auth"},
        {"kube-apiserver-client", "system:masters", "jane", NULL, "client auth",
         "use of kubernetes.io/kube-apiserver-client signer with system:masters group is not "
         "allowed"},
        {"kube-apiserver-client-kubelet", "system:nodes", "system:node:n1", NULL,
         "client auth,digital signature", NULL},
        {"kube-apiserver-client-kubelet", "system:nodes", "system:node:n1", NULL,
         "key encipherment,client auth,digital signature", NULL},
        {"kube-apiserver-client-kubelet", "system:nodes", "system:node:n1", NULL, "client auth",
         "usages did not match [client auth digital signature key encipherment]"},
        {"kube-apiserver-client-kubelet", "system:nodes", "system:node:n1", NULL,
         "client auth,digital signature,server auth",
         "usages did not match [client auth digital signature key encipherment]"},
        {"kube-apiserver-client-kubelet", "developers", "system:node:n1", NULL, "client auth",
         "subject organization is not system:nodes"},
        {"kube-apiserver-client-kubelet", "system:nodes", "n1", NULL, "client auth",
         "subject common name does not begin with system:node:"},
        {"kube-apiserver-client-kubelet", "system:nodes", "system:node:n1", "DNS:n1", "client auth",
         "DNS subjectAltNames are not allowed"},
        {"kube-apiserver-client-kubelet", "system:nodes", "system:node:n1", "IP:10.0.0.1",
         "client auth", "IP subjectAltNames are not allowed"},
        {"kubelet-serving", "system:nodes", "system:node:n1", "DNS:n1,IP:10.0.0.1",
         "server auth,digital signature", NULL},
        {"kubelet-serving", "system:nodes", "system:node:n1", "URI:https://n1", "server auth",
         "DNS or IP subjectAltName is required"},
        {"kubelet-serving", "system:nodes", "system:node:n1", "DNS:n1,URI:https://n1",
         "server auth", "URI subjectAltNames are not allowed"},
        {"kubelet-serving", "system:nodes", "system:node:n1", NULL, "server auth",
         "DNS or IP subjectAltName is required"},
        {"legacy-unknown", "anybody", "anything", "DNS:x", "server auth", NULL},
        {"legacy-unknown", "system:masters", "anything", NULL, "client auth",
         "use of kubernetes.io/legacy-unknown signer with system:masters group is not allowed"},
    };
    const struct fixture *f = *state;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kvs_view usages[4];
        struct kube_pki_request request = {.usages = usages, .seconds = 3600};
        const char *rest = cases[i].usages;
        struct kvs_error error = {0};
        char signer[80];
        struct buf pem;
        struct buf cert;
        int err;

        while (view_next_item(&rest, &usages[request.n_usages])) {
            request.n_usages++;
        }
        buf_init(&pem);
        buf_init(&cert);
        make_request(cases[i].organization, cases[i].name, cases[i].san, &pem);
        (void)snprintf(signer, sizeof signer, "kubernetes.io/%s", cases[i].signer);
        request.signer = view_str(signer);
        request.pem = buf_view(&pem);
        err = kube_pki_sign(f->ca, f->ca_key, &request, &cert, &error);
        assert_int_equal(err, cases[i].refusal == NULL ? 0 : KVS_E_INVALID);
        if (err == 0) {
            BIO *bio = BIO_new_mem_buf(cert.data, (int)cert.len);
            X509 *made = PEM_read_bio_X509(bio, NULL, NULL, NULL);
            X509 *ca = read_cert(f->ca);

            assert_int_equal(X509_verify(made, X509_get0_pubkey(ca)), 1);
            assert_int_equal(X509_check_ca(made), 0);
            assert_int_equal(X509_check_host(made, "n1", 0, 0, NULL),
                             strcmp(cases[i].signer, "kubelet-serving") == 0);
            X509_free(ca);
            X509_free(made);
            BIO_free(bio);
        } else {
            assert_string_equal(error.msg, cases[i].refusal);
        }
        buf_fini(&pem);
        buf_fini(&cert);
    }
}

#define BMP(text) MBSTRING_BMP, (text), sizeof(text) - 1

/* One certificate is one user, however its subject is written. */
static void test_unusual_subjects(void **state)
{
    static const struct {
        const char *field;
        int type;
        const char *text;
        int len;
        const char *refusal; /* NULL: signed as "jane" */
    } cases[] = {
        {"OU", MBSTRING_UTF8, "unit", -1, NULL},
        {"O", BMP("\0d\0e\0v"), NULL},
        {"O", BMP("\0s\0y\0s\0t\0e\0m\0:\0m\0a\0s\0t\0e\0r\0s"),
         "use of kubernetes.io/kube-apiserver-client signer with system:masters group is not "
         "allowed"},
        {"CN", MBSTRING_UTF8, "admin", -1, "the subject has more than one common name"},
        {"O", V_ASN1_UTF8STRING, "system:masters\0x", 16,
         "the subject contains a name that is not text"},
    };
    const struct fixture *f = *state;
    const struct kvs_view usage = view_str("client auth");

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        X509_NAME *subject = X509_NAME_new();
        struct kvs_error error = {0};
        struct buf pem;
        struct buf cert;

        buf_init(&pem);
        buf_init(&cert);
        add_name(subject, "CN", BMP("\0j\0a\0n\0e"));
        add_name(subject, cases[i].field, cases[i].type, cases[i].text, cases[i].len);
        make_request_of(subject, NULL, &pem);
        if (kube_pki_sign(f->ca, f->ca_key,
                          &(struct kube_pki_request){
                              .signer = view_str("kubernetes.io/kube-apiserver-client"),
                              .pem = buf_view(&pem),
                              .usages = &usage,
                              .n_usages = 1,
                              .seconds = 3600,
                          },
                          &cert, &error) == 0) {
            BIO *bio = BIO_new_mem_buf(cert.data, (int)cert.len);
            X509 *made = PEM_read_bio_X509(bio, NULL, NULL, NULL);
            X509_NAME *name = X509_get_subject_name(made);
            const ASN1_STRING *text = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, 0));

            assert_null(cases[i].refusal);
            assert_int_equal(ASN1_STRING_type(text), V_ASN1_UTF8STRING);
            assert_int_equal(ASN1_STRING_length(text), 4);
            assert_memory_equal(ASN1_STRING_get0_data(text), "jane", 4);
            X509_free(made);
            BIO_free(bio);
        } else {
            assert_string_equal(error.msg, cases[i].refusal);
        }
        buf_fini(&pem);
        buf_fini(&cert);
    }
}

/* What a request has to be to be taken at all. */
static void test_checked_requests(void **state)
{
    struct kvs_error error = {0};
    struct buf pem;
    char *end;

    (void)state;
    buf_init(&pem);
    make_request("developers", "jane", NULL, &pem);
    assert_int_equal(kube_pki_check_request(buf_view(&pem), &error), 0);
    assert_int_equal(kube_pki_check_client(buf_view(&pem), &error), 0);
    end = memmem(pem.data, pem.len, "\n-----END", 9);
    end[-4] = end[-4] == 'A' ? 'B' : 'A'; /* near the end of the signature */
    assert_int_equal(kube_pki_check_request(buf_view(&pem), &error), KVS_E_INVALID);
    assert_string_equal(error.msg, "x509: ECDSA verification failure");
    assert_int_equal(kube_pki_check_request(view_make(NULL, 0), &error), KVS_E_INVALID);
    assert_string_equal(error.msg, "PEM block type must be CERTIFICATE REQUEST");
    buf_clear(&pem);
    make_request("system:masters", "jane", NULL, &pem);
    assert_int_equal(kube_pki_check_request(buf_view(&pem), &error), 0);
    assert_int_equal(kube_pki_check_client(buf_view(&pem), &error), KVS_E_INVALID);
    buf_fini(&pem);
}

/* --- a node's own ----------------------------------------------------------------------------- */

/* From a key to a file with the certificate, as a kubelet does it. */
static void test_pair(void **state)
{
    static const char *const names[] = {"n1", "10.0.0.1"};
    static const struct kvs_view usages[] = {{"server auth", 11}, {"digital signature", 17}};
    const struct kube_pki_subject node = {.common_name = "system:node:n1",
                                          .organization = "system:nodes",
                                          .names = names,
                                          .n_names = 2};
    const struct kube_pki_subject other = {.common_name = "system:node:n2"};
    const struct fixture *f = *state;
    struct kube_pki_request request = {.signer = view_str("kubernetes.io/kubelet-serving"),
                                       .usages = usages,
                                       .n_usages = 2,
                                       .seconds = 40};
    struct kube_pki_life life = {0, 0};
    struct kvs_error error = {0};
    char file[PATH_LEN];
    struct buf key;
    struct buf pem;
    struct buf cert;
    struct buf both;

    buf_init(&key);
    buf_init(&pem);
    buf_init(&cert);
    buf_init(&both);
    assert_int_equal(kube_pki_new_key(&key, &error), 0);
    assert_int_equal(kube_pki_new_request(buf_view(&key), &node, &pem, &error), 0);
    assert_true(kube_pki_request_is_of(buf_view(&pem), buf_view(&key)));
    request.pem = buf_view(&pem);
    assert_int_equal(kube_pki_sign(f->ca, f->ca_key, &request, &cert, &error), 0);
    (void)snprintf(file, sizeof file, "%s/kubelet-server-current.pem", f->dir);
    for (int i = 0; i < 2; i++) { /* the second takes the place of the first */
        assert_int_equal(
            kube_pki_store_pair(f->dir, "kubelet-server", buf_view(&cert), buf_view(&key), &error),
            0);
    }
    assert_int_equal(text_file_read(file, 1 << 20, &both, &error), 0);
    assert_int_equal(kube_pki_check_pair(buf_view(&both), buf_view(&both), &node, &life, &error),
                     0);
    assert_int_equal(life.until_s - life.from_s, 50); /* a quarter of its life lies behind it */
    assert_int_equal(kube_pki_check_pair(buf_view(&both), buf_view(&both), &other, &life, &error),
                     KVS_E_INVALID);
    assert_string_equal(error.msg, "the certificate is not for system:node:n2");
    buf_clear(&key);
    assert_int_equal(kube_pki_new_key(&key, &error), 0);
    assert_false(kube_pki_request_is_of(buf_view(&pem), buf_view(&key)));
    assert_int_equal(kube_pki_check_pair(buf_view(&both), buf_view(&key), NULL, &life, &error),
                     KVS_E_TLS);
    assert_string_equal(error.msg, "the private key does not match the certificate");
    buf_fini(&key);
    buf_fini(&pem);
    buf_fini(&cert);
    buf_fini(&both);
}

/* The name that Kubernetes 1.20's kubelet gives to the request of this key. */
static void test_request_name(void **state)
{
    static const char key[] = "-----BEGIN PRIVATE KEY-----\n"
                              "MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQg1FkfghhyL2iXJ9LC\n"
                              "NZM81BaJWb0fCfS1/xhpvM2h4GChRANCAAQH90z4/aek8S6HyPqyRHJLZA/xV/3V\n"
                              "T44S37eop//5v49oQ6EDvJx8uFG965CwPOOBGYdGNGIVBUuHCdHoOI4t\n"
                              "-----END PRIVATE KEY-----\n";
    static const char *const usages[] = {"digital signature", "key encipherment", "client auth"};
    const struct kube_pki_subject node = {.common_name = "system:node:n1",
                                          .organization = "system:nodes"};
    struct kvs_error error = {0};
    struct buf name;

    (void)state;
    buf_init(&name);
    assert_int_equal(kube_pki_request_name(view_str(key), &node, usages, 3, &name, &error), 0);
    buf_append_u8(&name, 0);
    assert_string_equal((const char *)name.data,
                        "node-csr-J-qzFreeTVNNqyxC-BwtCJUdYV2yqPylccqqRcA4jaY");
    buf_fini(&name);
}

static void test_no_request(void **state)
{
    const struct fixture *f = *state;
    const struct kube_pki_request request = {.signer = view_str("kubernetes.io/legacy-unknown"),
                                             .pem = view_str("-----BEGIN CERTIFICATE REQUEST-----"),
                                             .seconds = 3600};
    struct kvs_error error = {0};
    struct buf cert;

    buf_init(&cert);
    assert_int_equal(kube_pki_sign(f->ca, f->ca_key, &request, &cert, &error), KVS_E_INVALID);
    assert_int_equal(cert.len, 0);
    buf_fini(&cert);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_renewal, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_key_or_ca_lost, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_not_ours, set_up, tear_down),
        cmocka_unit_test(test_earlier_release),
        cmocka_unit_test_setup_teardown(test_join, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_node, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_long_name, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_signers, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_unusual_subjects, set_up, tear_down),
        cmocka_unit_test(test_checked_requests),
        cmocka_unit_test_setup_teardown(test_pair, set_up, tear_down),
        cmocka_unit_test(test_request_name),
        cmocka_unit_test_setup_teardown(test_no_request, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
