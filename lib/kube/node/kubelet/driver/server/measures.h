/* Metrics of the kubelet's own work, and /metrics. Names, labels and buckets are those of
 * Kubernetes' kubelet. Loop thread. */
#ifndef KUBELET_MEASURES_H
#define KUBELET_MEASURES_H

#include "kube/node/kubelet/driver/server/serve.h"

void measures_open(struct kubelet *k);
void measures_close(struct kubelet *k);

/* Call after each step of the pod's worker. */
void measures_follow(struct pod *p);
/* Call before the worker gets the answer. */
void measures_answered(struct pod *p, const struct kubelet_answer *answer);
/* Call once for each run of a container that has ended. */
void measures_exited(struct kubelet *k, enum kubelet_role role, const struct kubelet_seen *seen);
/* Call at the start and the end of each poll of the runtime. */
void measures_relist_begin(struct kubelet *k);
void measures_relist_end(struct kubelet *k);
void measures_evicted(struct kubelet *k, const char *signal);
void measures_cgroup_changed(struct kubelet *k, const char *operation, uint64_t took_ns);
/* Kubernetes has no such metric. */
void measures_failed(struct kubelet *k, const char *reason);

/* Serves /metrics. */
void measures_serve(const struct serve_request *r);

#endif
