/* Works around three faults of containerd with commands that read input (kubectl exec -i):
 *
 *   It closes a command's input when its stdout or stderr ends. `sh -c 'cat > file'` then
 *   receives only the first part of the input, and succeeds.
 *   If a command exits without reading all input, it waits until the rest has been read.
 *   If input still arrives when it closes the connection, output and the exit status can be lost.
 *
 * So the output pipes are held open until the process has exited and the output has been forwarded.
 * The remaining input is drained, and the client is paused while containerd closes. */
#ifndef KUBELET_PIPES_H
#define KUBELET_PIPES_H

#include "kube/node/kubelet/driver/runtime/state_files.h"

struct pipes;

/* Guards each command that starts in the container from now on and may be the call's. `call` is the
 * relayed request and must outlive the result. NULL if the setup fails; commands then run
 * unguarded. */
struct pipes *
pipes_guard(struct kubelet *k, struct rpc_call *call, const struct state_files *files);

/* NULL is allowed. */
void pipes_release(struct pipes *p);

#endif
