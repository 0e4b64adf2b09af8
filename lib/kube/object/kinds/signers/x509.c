#include "kube/object/kinds/signers/x509.h"

#include "base/base64.h"

enum { STUB_MAX = 10 * 1024 };

X509 *signer_read_certificate(struct kvs_view der)
{
    const uint8_t *end = der.data;
    X509 *cert = d2i_X509(NULL, &end, (long)der.len);

    if (cert != NULL && (end != (const uint8_t *)der.data + der.len ||
                         (X509_get_extension_flags(cert) & EXFLAG_INVALID) != 0 ||
                         ASN1_STRING_type(X509_get0_serialNumber(cert)) == V_ASN1_NEG_INTEGER)) {
        X509_free(cert);
        cert = NULL;
    }
    ERR_clear_error();
    return cert;
}

X509_REQ *signer_read_stub(const struct check *spec)
{
    struct kvs_view text = kube_json_get_str(spec->object, "stubPKCS10Request");
    struct kube_path path = kube_path_child(spec->path, "stubPKCS10Request");
    ARENA(arena);
    uint8_t *der = arena_alloc(&arena, text.len / 4 * 3 + 3);
    const uint8_t *end = der;
    X509_REQ *stub;
    size_t bad_at;
    size_t len;

    if (der == NULL) {
        spec->errors->failed = true;
        return NULL;
    }
    if (!base64_decode(der, text, &len, &bad_at)) {
        len = 0;
    }
    if (len > STUB_MAX) {
        kube_errors_too_long(spec->errors, &path, STUB_MAX);
        return NULL;
    }
    stub = d2i_X509_REQ(NULL, &end, (long)len);
    if (stub == NULL || end != der + len || X509_REQ_get0_pubkey(stub) == NULL) {
        kube_errors_invalid(spec->errors, &path, kube_bad_omitted(), "must be a valid PKCS#10 CSR");
        X509_REQ_free(stub);
        stub = NULL;
    }
    ERR_clear_error();
    return stub;
}
