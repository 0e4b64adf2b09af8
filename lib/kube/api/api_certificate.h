/* CertificateSigningRequests: one that no signer could use is rejected on creation, and only users
 * with a permission for the signer may approve or sign. Messages are those of Kubernetes 1.32. This
 * is not in kube/object/kinds, which cannot parse certificates. */
#ifndef KUBE_API_CERTIFICATE_H
#define KUBE_API_CERTIFICATE_H

#include "kube/api/api_int.h"

/* Authorizes the user for the signer before the request starts, since that may need a webhook.
 * API_WAITS; KVS_E_NOMEM. */
KVS_MUST_USE int api_certificate_prepare(struct api_call *c);

/* Part of a request's `check`. KVS_E_INVALID with the status set; KVS_E_NOMEM. */
KVS_MUST_USE int
api_certificate_check(struct api_call *c, struct kube_request *q, yyjson_mut_val *old);

#endif
