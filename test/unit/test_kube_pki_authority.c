/* A new authority that the old one has signed, as a client that knows only the old one sees it. */
#include "test_base.h"

#include <openssl/pem.h>

#include "base/view.h"
#include "kube/access/pki/authority.h"
#include "kube/access/pki/request.h"

static struct kube_pki_authority authority_new(const char *name, struct buf *cert, struct buf *key)
{
    assert_int_equal(kube_pki_new_key(key, NULL), 0);
    assert_int_equal(kube_pki_new_authority(buf_view(key), name, cert, NULL), 0);
    return (struct kube_pki_authority){buf_view(cert), buf_view(key)};
}

static X509 *parse(const struct buf *text)
{
    BIO *in = BIO_new_mem_buf(text->data, (int)text->len);
    X509 *cert = PEM_read_bio_X509(in, NULL, NULL, NULL);

    BIO_free(in);
    assert_non_null(cert);
    return cert;
}

static bool is_accepted(const struct buf *leaf, const struct buf *link, const struct buf *root)
{
    STACK_OF(X509) *sent = sk_X509_new_null();
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    X509_STORE *store = X509_STORE_new();
    X509 *trusted = parse(root);
    bool ok;

    assert_true(sk_X509_push(sent, parse(leaf)));
    assert_true(sk_X509_push(sent, parse(link)));
    assert_true(X509_STORE_add_cert(store, trusted));
    assert_true(X509_STORE_CTX_init(check, store, sk_X509_value(sent, 0), sent));
    ok = X509_verify_cert(check) == 1;
    X509_STORE_CTX_free(check);
    X509_STORE_free(store);
    X509_free(trusted);
    sk_X509_pop_free(sent, X509_free);
    return ok;
}

TEST(test_cross_signed_chain)
{
    const struct kube_pki_subject subject = {.common_name = "leaf", .client = true, .days = 2};
    BUF(old_cert);
    BUF(old_key);
    BUF(next_cert);
    BUF(next_key);
    BUF(cross);
    BUF(key);
    BUF(leaf);
    const struct kube_pki_authority old = authority_new("old", &old_cert, &old_key);
    const struct kube_pki_authority next = authority_new("next", &next_cert, &next_key);

    assert_int_equal(kube_pki_new_key(&key, NULL), 0);
    assert_int_equal(kube_pki_issue(&next, buf_view(&key), &subject, &leaf, NULL), 0);
    assert_int_equal(kube_pki_cross_sign(&old, view_str("junk"), &cross, NULL), KVS_E_TLS);
    assert_int_equal(kube_pki_cross_sign(&old, next.cert, &cross, NULL), 0);
    assert_false(is_accepted(&leaf, &next_cert, &old_cert));
    assert_true(is_accepted(&leaf, &cross, &old_cert));
    assert_true(is_accepted(&leaf, &cross, &next_cert));
}

TEST(test_authority_from_the_future_is_backdated)
{
    const struct kube_pki_subject subject = {.common_name = "leaf", .client = true, .days = 2};
    BUF(cert);
    BUF(key);
    BUF(leaf);
    BUF(future);
    BUF(repaired);
    struct kube_pki_authority ca = authority_new("ca", &cert, &key);
    struct kube_pki_life life;
    BIO *out = BIO_new(BIO_s_mem());
    X509 *changed = parse(&cert);
    char *text;
    long len;

    assert_int_equal(kube_pki_issue(&ca, ca.key, &subject, &leaf, NULL), 0);
    assert_true(kube_pki_read_life(buf_view(&leaf), &life));
    assert_int_equal(life.from_s, KUBE_PKI_START_S);

    assert_non_null(X509_gmtime_adj(X509_getm_notBefore(changed), 3600));
    assert_true(i2d_re_X509_tbs(changed, NULL) > 0 && PEM_write_bio_X509(out, changed));
    len = BIO_get_mem_data(out, &text);
    buf_append(&future, text, (size_t)len);
    BIO_free(out);
    X509_free(changed);
    assert_false(is_accepted(&leaf, &future, &future));
    ca.cert = buf_view(&future);
    assert_int_equal(kube_pki_backdate(&ca, &repaired, NULL), 0);
    assert_true(is_accepted(&leaf, &repaired, &repaired));
}
