/* Commands in containers and requests to them, as probes and hooks define them. */
#ifndef KUBELET_HANDLERS_H
#define KUBELET_HANDLERS_H

#include "kube/node/kubelet/probe.h"
#include "kube/node/kubelet/driver/kubelet.h"

/* `output` is what it said, for people; it dies with the callback. */
typedef void handler_done_fn(void *ctx, enum kubelet_probe_answer answer, const char *output);

/* Runs the container's probe of this `name`, a constant: "livenessProbe". `done` is called exactly
 * once, later; also when the kubelet ends. The pod lives until then. */
void handler_probe(struct pod *p,
                   int container,
                   const char *name,
                   int64_t timeout_ms,
                   handler_done_fn *done,
                   void *ctx);

/* Likewise its hook "postStart" or "preStop". */
void handler_hook(struct pod *p,
                  int container,
                  const char *name,
                  int64_t timeout_ms,
                  handler_done_fn *done,
                  void *ctx);

/* The kubelet is stopping: cuts the connections and sleeps of all probes and hooks. */
void handlers_close(struct kubelet *k);

#endif
