/* A kubelet's certificates: what it asks the cluster for, what has become of that, and when the
 * next one is due. Pure; any thread. */
#ifndef KUBE_KUBELET_CERTIFICATE_H
#define KUBE_KUBELET_CERTIFICATE_H

#include "base/buf.h"
#include "kvstore/err.h"

struct kubelet_certificate_kind {
    const char *file;   /* "kubelet-client": beginning of its files' names */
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
    KUBELET_CERTIFICATE_PENDING,  /* nobody has decided */
    KUBELET_CERTIFICATE_APPROVED, /* it is not signed yet */
    KUBELET_CERTIFICATE_ISSUED,
    KUBELET_CERTIFICATE_REFUSED, /* denied, or the signer does not give it */
};

struct kubelet_certificate_answer {
    enum kubelet_certificate_state state;
    char name[254];
    char uid[40];
    struct buf request; /* PEM */
    struct buf pem;     /* of what was issued, or why it was refused */
};

void kubelet_certificate_answer_init(struct kubelet_certificate_answer *a);
void kubelet_certificate_answer_fini(struct kubelet_certificate_answer *a);

/* Reads the object, in place of what `a` has. KVS_E_MALFORMED, KVS_E_NOMEM. */
KVS_MUST_USE int kubelet_certificate_read(struct kubelet_certificate_answer *a,
                                          struct kvs_view json);

/* When to ask for the next one: after 70 to 90 % of its life, by `chance`, which is any number. In
 * seconds since 1970, as the arguments. */
int64_t kubelet_certificate_due(int64_t from_s, int64_t until_s, uint64_t chance);

#endif
