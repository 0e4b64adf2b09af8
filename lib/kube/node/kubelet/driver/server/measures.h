/* What the kubelet measures of its own work, and /metrics: names, labels and buckets of Kubernetes'
 * kubelet. Loop thread. */
#ifndef KUBELET_MEASURES_H
#define KUBELET_MEASURES_H

#include "kube/node/kubelet/driver/server/serve.h"

void measures_open(struct kubelet *k);
void measures_close(struct kubelet *k);

/* The pod's worker has made a step. */
void measures_follow(struct pod *p);
/* The runtime is asked for all sandboxes and containers; that has ended. */
void measures_relist_begin(struct kubelet *k);
void measures_relist_end(struct kubelet *k);
void measures_evicted(struct kubelet *k, const char *signal);

/* Answers /metrics. */
void measures_serve(const struct serve_request *r);

#endif
