/* Keeps a client of `kubectl attach` that does not read from holding up its container's end.
 *
 * containerd reports an exit only after it has written all output to every attached client. Until
 * then the container counts as running, and can be neither restarted nor deleted. So when the
 * process has exited, the relay takes the rest of the output into memory. */
#ifndef KUBELET_ATTACHMENT_H
#define KUBELET_ATTACHMENT_H

#include "kube/node/kubelet/driver/runtime/state_files.h"

struct attachment;

/* `call` is the relayed request and must outlive the result. NULL if the process is not found. */
struct attachment *
attachment_guard(struct kubelet *k, struct rpc_call *call, const struct state_files *files);

/* NULL is allowed. */
void attachment_release(struct attachment *a);

#endif
