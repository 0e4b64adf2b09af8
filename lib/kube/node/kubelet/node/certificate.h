/* The kubelet's certificates: builds signing requests, reads their status, and computes the renewal
 * time. Pure; any thread. */
#ifndef KUBE_KUBELET_CERTIFICATE_H
#define KUBE_KUBELET_CERTIFICATE_H

#include "base/buf.h"
#include "kvstore/err.h"

struct kubelet_certificate_kind {
    const char *file;   /* "kubelet-client": prefix of its file names */
    const char *signer; /* "kubernetes.io/kube-apiserver-client-kubelet" */
    const char *usages[3];
};

enum { KUBELET_CERTIFICATE_USAGES = 3 };

extern const struct kubelet_certificate_kind kubelet_certificate_client;
extern const struct kubelet_certificate_kind kubelet_certificate_server;

/* Appends the CertificateSigningRequest `name` (empty: the API server chooses one) for `pem`.
 * KVS_E_NOMEM. */
KVS_MUST_USE int kubelet_certificate_ask(struct buf *to,
                                         const struct kubelet_certificate_kind *kind,
                                         struct kvs_view name,
                                         struct kvs_view pem);

enum kubelet_certificate_state {
    KUBELET_CERTIFICATE_PENDING,  /* neither approved nor denied */
    KUBELET_CERTIFICATE_APPROVED, /* it is not signed yet */
    KUBELET_CERTIFICATE_ISSUED,
    KUBELET_CERTIFICATE_REFUSED, /* denied, or signing failed */
};

struct kubelet_certificate_answer {
    enum kubelet_certificate_state state;
    char name[254];
    char uid[40];
    struct buf request; /* PEM */
    struct buf pem;     /* the issued certificate, or the reason for the refusal */
};

void kubelet_certificate_answer_init(struct kubelet_certificate_answer *a);
void kubelet_certificate_answer_fini(struct kubelet_certificate_answer *a);

/* Parses the object, replacing the contents of `a`. KVS_E_MALFORMED. */
KVS_MUST_USE int kubelet_certificate_read(struct kubelet_certificate_answer *a,
                                          struct kvs_view json);

/* The renewal time: after 70 to 90 % of the certificate's lifetime, chosen by the random number
 * `chance`. All times are in seconds since 1970. */
int64_t kubelet_certificate_due(int64_t from_s, int64_t until_s, uint64_t chance);

#endif
