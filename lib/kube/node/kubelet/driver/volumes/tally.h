/* The metrics of mounts and of mounted volumes, by the names of Kubernetes' volume plugins. */
#ifndef KUBELET_TALLY_H
#define KUBELET_TALLY_H

#include "kube/node/kubelet/driver/kubelet.h"

/* The steps in which a pod's volumes are set up, in their order. */
enum tally_step { TALLY_FILES, TALLY_NFS, TALLY_LOCAL, TALLY_EXTERNAL, TALLY_CSI };

void tally_begin(struct pod *p);
/* Each volume of the step counts with the duration and the result of the whole step. */
void tally_step_ended(struct pod *p, enum tally_step step, bool ok);
void tally_write(struct kubelet *k, struct buf *to);

#endif
