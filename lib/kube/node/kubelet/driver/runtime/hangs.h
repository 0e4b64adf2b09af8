/* Finds pods for which the runtime does not answer, as when their shim is stopped or stuck. The
 * runtime's lists come from its own memory and do not show that, so each pod's statistics are
 * requested once a minute. */
#ifndef KUBELET_HANGS_H
#define KUBELET_HANGS_H

#include "kube/node/kubelet/driver/kubelet.h"

void hangs_open(struct kubelet *k);
void hangs_close(struct kubelet *k);

#endif
