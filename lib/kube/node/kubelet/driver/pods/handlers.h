/* The actions of probes and lifecycle hooks. */
#ifndef KUBELET_HANDLERS_H
#define KUBELET_HANDLERS_H

#include "kube/node/kubelet/worker/probe.h"
#include "kube/node/kubelet/driver/kubelet.h"

/* `output` is for events and messages. It is valid only during the callback. */
typedef void handler_done_fn(void *ctx, enum kubelet_probe_answer answer, const char *output);

/* Runs the container's probe `name`, a constant such as "livenessProbe". `done` is called exactly
 * once, later, also when the kubelet stops. The pod is held until then. */
void handler_probe(struct pod *p,
                   int container,
                   const char *name,
                   int64_t timeout_ms,
                   handler_done_fn *done,
                   void *ctx);

/* Does the same for the hook "postStart" or "preStop". */
void handler_hook(struct pod *p,
                  int container,
                  const char *name,
                  int64_t timeout_ms,
                  handler_done_fn *done,
                  void *ctx);

/* Aborts the connections and sleeps of all probes and hooks. Call when the kubelet stops. */
void handlers_close(struct kubelet *k);

#endif
