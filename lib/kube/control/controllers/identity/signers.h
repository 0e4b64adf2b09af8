/* The controllers of ClusterTrustBundles and PodCertificateRequests. */
#ifndef KUBE_CONTROLLERS_SIGNERS_H
#define KUBE_CONTROLLERS_SIGNERS_H

#include "kube/control/runner/control.h"

extern const struct controller controller_serving_bundle;
extern const struct controller controller_pod_certificate_cleaner;

#endif
