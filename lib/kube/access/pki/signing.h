/* Requests for certificates (PKCS #10), signed with the cluster's CA as the signers of Kubernetes
 * 1.32 do: each of them gives what it is for, and nothing else
 * (k8s.io/docs/reference/access-authn-authz/certificate-signing-requests). Blocking; any thread. */
#ifndef KUBE_PKI_SIGNING_H
#define KUBE_PKI_SIGNING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "kvstore/err.h"

struct kube_pki_request {
    struct kvs_view signer; /* "kubernetes.io/kube-apiserver-client" */
    struct kvs_view pem;
    const struct kvs_view *usages; /* "client auth", "digital signature", ... */
    size_t n_usages;
    int64_t seconds; /* that the certificate is good for */
};

/* Appends the certificate as PEM. KVS_E_INVALID: it asks for what this signer does not give, or is
 * no request, in words in `error`; KVS_E_TLS (the CA cannot be used), KVS_E_NOMEM. */
KVS_MUST_USE int kube_pki_sign(const char *ca_cert_file,
                               const char *ca_key_file,
                               const struct kube_pki_request *request,
                               struct buf *to_cert,
                               struct kvs_error *error);

/* Whether a kubelet asks for its client certificate, which may be granted without a person. Appends
 * the user that it would be: "system:node:NAME", or "keelson:proxy:NAME" for its kube-proxy.
 * KVS_E_INVALID: it is another request; KVS_E_NOMEM. */
KVS_MUST_USE int kube_pki_node_request(const struct kube_pki_request *request, struct buf *to_user);
/* The same for a kubelet's serving certificate. After the user, appends each DNS name and IP
 * address of the request, with a zero byte before each. */
KVS_MUST_USE int kube_pki_serving_request(const struct kube_pki_request *request,
                                          struct buf *to_names);

/* Whether `pem` is a request, signed with its own key. KVS_E_INVALID: why it is none, in words in
 * `error`, as Kubernetes says it. */
KVS_MUST_USE int kube_pki_check_request(struct kvs_view pem, struct kvs_error *error);
/* Whether `pem` has one or more certificates and no other PEM blocks. Errors likewise. */
KVS_MUST_USE int kube_pki_check_certificates(struct kvs_view pem, struct kvs_error *error);
/* Whether a request (a right one) may be made to the signer kubernetes.io/kube-apiserver-client:
 * administrators do not come from there. Errors likewise. */
KVS_MUST_USE int kube_pki_check_client(struct kvs_view pem, struct kvs_error *error);
/* True if `pem` is a request whose only common name is `user`. */
bool kube_pki_request_is_for(struct kvs_view pem, struct kvs_view user);

#endif
