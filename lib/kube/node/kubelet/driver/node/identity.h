/* Who this node is: to the API server, and to those who ask on port 10250. */
#ifndef KUBELET_IDENTITY_H
#define KUBELET_IDENTITY_H

#include "kube/node/kubelet/driver/kubelet.h"

/* --- join.c ----------------------------------------------------------------------------------- */

/* With a bootstrap kubeconfig, and no kubeconfig that holds: gets a certificate by it, and writes
 * the kubeconfig. Runs the loop until then; k->stopping: until a signal came. KVS_E_*, in words in
 * `error`. */
KVS_MUST_USE int join_cluster(struct kubelet *k, struct kvs_error *error);

/* --- identity.c ------------------------------------------------------------------------------- */

/* Renews the certificates that the settings want renewed; once the connections and the port are
 * there. Errors likewise. */
KVS_MUST_USE int identity_open(struct kubelet *k, struct kvs_error *error);
void identity_close(struct kubelet *k);
/* Appends how long the certificates hold that are renewed, for /metrics. */
void identity_metrics(const struct kubelet *k, struct buf *to);

#endif
