/* Checks the settings of the CPU, memory and topology managers. At start-up. */
#ifndef KUBELET_PLACEMENT_H
#define KUBELET_PLACEMENT_H

#include "kube/node/kubelet/driver/options.h"

/* Fills s->placement. KVS_E_INVALID, with a message in `why`. */
KVS_MUST_USE int placement_read(struct kubelet_settings *s, struct buf *why);

#endif
