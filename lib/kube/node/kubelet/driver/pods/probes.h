/* Schedules and runs the probes of a pod's containers. */
#ifndef KUBELET_PROBES_H
#define KUBELET_PROBES_H

#include "kube/node/kubelet/worker/probe.h"
#include "kube/node/kubelet/driver/kubelet.h"

void probes_init(struct pod *p);
void probes_fini(struct pod *p);
/* Starts or stops probes to match the states of the containers. */
void probes_follow(struct pod *p);
/* Appends /metrics/probes. */
void probes_metrics(const struct kubelet *k, struct buf *to);

#endif
