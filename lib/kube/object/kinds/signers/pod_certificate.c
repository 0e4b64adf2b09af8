/* The spec of a PodCertificateRequest: whose it is, and the proof that the node has the key. */
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/signers/signers.h"
#include "kube/object/kinds/signers/x509.h"
#include "kube/object/kinds/texts.h"

#define STUB "stubPKCS10Request"

enum { LIFETIME_DEFAULT_S = 24 * 3600, UID_MAX = 128 };

void pod_certificate_default(struct kube_edit *e, yyjson_mut_val *object)
{
    edit_default_int(e, edit_object(e, object, "spec"), "maxExpirationSeconds", LIFETIME_DEFAULT_S);
}

static void check_identity(const struct check *spec, const char *name, const char *uid)
{
    struct kube_path path = kube_path_child(spec->path, uid);
    struct kvs_view text = kube_json_get_str(spec->object, uid);

    check_always(spec, name, kube_name_dns1123_subdomain);
    if (text.len == 0) {
        check_say(spec, uid, kube_bad_string(text), "must not be empty");
    } else if (text.len > UID_MAX) {
        kube_errors_too_long(spec->errors, &path, UID_MAX);
    }
}

static bool has_supported_curve(const EVP_PKEY *key)
{
    char name[32];
    int nid =
        EVP_PKEY_get_group_name(key, name, sizeof name, NULL) == 1 ? OBJ_sn2nid(name) : NID_undef;

    return nid == NID_X9_62_prime256v1 || nid == NID_secp384r1 || nid == NID_secp521r1;
}

static void check_stub(const struct check *spec, X509_REQ *stub)
{
    EVP_PKEY *key = X509_REQ_get0_pubkey(stub);
    int type = EVP_PKEY_get_base_id(key);
    int modulus = EVP_PKEY_get_size(key) * 8;
    BUF(shown);

    if (type == EVP_PKEY_EC && !has_supported_curve(key)) {
        buf_append_str(&shown, EVP_PKEY_get_bits(key) == 224 ? "curve P-224" : "unknown curve");
        check_say(spec, STUB, kube_bad_string(buf_view(&shown)),
                  "elliptic public keys must use curve P256, P384, or P521");
    } else if (type == EVP_PKEY_RSA && modulus != 3072 && modulus != 4096) {
        buf_printf(&shown, "%d-bit modulus", modulus);
        check_say(spec, STUB, kube_bad_string(buf_view(&shown)),
                  "RSA keys must have modulus size 3072 or 4096");
    } else if (type != EVP_PKEY_EC && type != EVP_PKEY_RSA && type != EVP_PKEY_ED25519) {
        check_say(spec, STUB, kube_bad_omitted(),
                  "unknown public key type; supported types are Ed25519, ECDSA, and RSA");
    } else if (X509_REQ_get_signature_nid(stub) == NID_md5WithRSAEncryption ||
               X509_REQ_verify(stub, key) != 1) {
        check_say(spec, STUB, kube_bad_omitted(), "invalid signature");
    }
    ERR_clear_error();
}

void pod_certificate_validate(const struct kube_change *change,
                              yyjson_mut_val *object,
                              struct kube_errors *errors)
{
    const struct check root = {.change = change, .errors = errors, .object = object};
    struct kube_path path;
    struct check spec;
    X509_REQ *stub;
    int64_t seconds;

    if (change->old != NULL) {
        check_immutable(&root, change->old, "spec");
        return;
    }
    check_enter(&root, "spec", &path, &spec);
    signer_check_name(&spec);
    signer_check_annotations(&spec, "unverifiedUserAnnotations");
    check_identity(&spec, "podName", "podUID");
    check_identity(&spec, "serviceAccountName", "serviceAccountUID");
    check_identity(&spec, "nodeName", "nodeUID");
    seconds = kube_json_get_int(spec.object, "maxExpirationSeconds", 0);
    if (seconds < SIGNER_LIFETIME_MIN_S || seconds > signer_lifetime_max_s(&spec)) {
        pod_say(&spec, "maxExpirationSeconds", kube_bad_int(seconds),
                "must be in the range [%d, %d]", SIGNER_LIFETIME_MIN_S,
                signer_lifetime_max_s(&spec));
    }
    if (kube_json_get_str(spec.object, STUB).len == 0) {
        check_say(
            &root, "spec", kube_bad_omitted(),
            "exactly one of (stubPKCS10Request) or (pkixPublicKey, proofOfPossession) must be set");
    } else if ((stub = signer_read_stub(&spec)) != NULL) {
        check_stub(&spec, stub);
        X509_REQ_free(stub);
    }
}
