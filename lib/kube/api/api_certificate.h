/* CertificateSigningRequests: one that no signer could use is rejected on creation, and only users
 * with a permission for the signer may approve or sign. Messages are those of Kubernetes 1.32. */
#ifndef KUBE_API_CERTIFICATE_H
#define KUBE_API_CERTIFICATE_H

#include "kube/api/api_int.h"

/* Authorizes the user for the signer before the request starts, since that may need a webhook.
 * API_WAITS; KVS_E_NOMEM. */
KVS_MUST_USE int api_certificate_prepare(struct api_call *c);

/* Part of a request's `check`. KVS_E_INVALID with the status set; KVS_E_NOMEM. */
KVS_MUST_USE int
api_certificate_check(struct api_call *c, struct kube_request *q, yyjson_mut_val *old);

/* Checks the permission for the signer itself, then for its whole domain. API_WAITS; KVS_E_NOMEM.
 */
KVS_MUST_USE int
api_signer_allows(struct api_call *c, const char *verb, struct kvs_view signer, bool *ret_allowed);

/* Compares a member of the status of two objects. */
bool api_status_differs(yyjson_mut_val *a, yyjson_mut_val *b, const char *member);

#endif
