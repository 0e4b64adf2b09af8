/* The pipes of commands that somebody writes to (kubectl exec -i), looked after from outside.
 * containerd does two things wrong with them:
 *
 *   it ends a command's input when its output or its errors have ended: `sh -c 'cat > file'` gets
 *   the beginning of what is sent, and succeeds;
 *   when a command ends that has not read everything, it waits for somebody to read the rest.
 *
 * So the outputs are held open for as long as the process lives and until they have been passed on,
 * and what is left of its input is read after that. */
#ifndef KUBELET_PIPES_H
#define KUBELET_PIPES_H

#include "kube/node/kubelet/driver/kubelet.h"

struct pipes;

/* Looks after all commands that begin in a container from now on; `call` is the one to be relayed,
 * and outlives this. `config` is what containerd says
 * of itself (CRI_CONFIG). NULL: it says nothing of use, and things take their course. */
struct pipes *pipes_guard(struct kubelet *k,
                          struct rpc_call *call,
                          const Cri__StatusResponse *config,
                          const char *container);

/* NULL is allowed. */
void pipes_release(struct pipes *p);

#endif
