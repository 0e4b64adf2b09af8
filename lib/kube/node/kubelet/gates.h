/* Reads the kubelet's feature gates. Unlike in the other programs, a gate that cannot be set only
 * causes a warning: one configuration often serves kubelets of several versions. Any thread. */
#ifndef KUBE_KUBELET_GATES_H
#define KUBE_KUBELET_GATES_H

#include "kube/object/schema/gates.h"

/* Applies "A=true,B=false" to `gates`. Appends a line to `warnings` for each gate that will have no
 * effect. */
void kubelet_gates_read(const char *list, struct kube_gates *gates, struct buf *warnings);

#endif
