/* The node's client certificate, and the serving certificate of port 10250. */
#ifndef KUBELET_IDENTITY_H
#define KUBELET_IDENTITY_H

#include "kube/node/kubelet/driver/kubelet.h"

/* --- join.c ----------------------------------------------------------------------------------- */

/* If there is a bootstrap kubeconfig and no valid kubeconfig, obtains a certificate and writes the
 * kubeconfig. Runs the loop until that is done or a signal sets k->stopping. KVS_E_*; sets
 * `error`. */
KVS_MUST_USE int join_cluster(struct kubelet *k, struct kvs_error *error);
/* Whether join_cluster would use the bootstrap kubeconfig. */
bool join_is_due(struct kubelet *k);

/* --- identity.c ------------------------------------------------------------------------------- */

/* Starts the certificate rotation that the settings enable. Call after the clients and the server
 * are open. Errors as join_cluster. */
KVS_MUST_USE int identity_open(struct kubelet *k, struct kvs_error *error);
void identity_close(struct kubelet *k);
/* Appends the remaining lifetimes and renewal errors of rotated certificates, for /metrics. */
void identity_metrics(const struct kubelet *k, struct buf *to);

#endif
