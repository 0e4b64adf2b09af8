/* Sends one span for each sampled request to an OpenTelemetry collector, by OTLP over gRPC.
 * Requests never wait for it: spans that cannot be sent are dropped. Loop thread. */
#ifndef KUBE_API_TRACING_H
#define KUBE_API_TRACING_H

#include "kube/api/api_int.h"

/* KVS_E_NOMEM, KVS_E_INTERNAL. */
KVS_MUST_USE int api_tracer_new(struct kube_api *api,
                                const struct kube_tracing_options *options,
                                struct api_tracer **ret_tracer);
void api_tracer_free(struct api_tracer *t); /* NULL is allowed */

/* At the end of a call, if the server has a tracer. */
void api_trace(const struct api_call *c, unsigned code);

#endif
