/* ClusterTrustBundles and PodCertificateRequests, and the rules that they share with their
 * projections in pods. Any thread that owns the objects. */
#ifndef KUBE_KINDS_SIGNERS_H
#define KUBE_KINDS_SIGNERS_H

#include "kube/object/kinds/status.h"

enum { SIGNER_LIFETIME_MIN_S = 3600 };

/* These two read the member signerName. */
void signer_check_name(const struct check *c);
int signer_lifetime_max_s(const struct check *c);

/* The annotations that a pod passes to its signer. */
void signer_check_annotations(const struct check *c, const char *name);

strategy_check_fn trust_bundle_validate, pod_certificate_validate;
edit_fn pod_certificate_default;
status_check_fn pod_certificate_check_status;

#endif
