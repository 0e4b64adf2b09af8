/* Internals of the autoscaler: one evaluation of one HorizontalPodAutoscaler. */
#ifndef KUBE_CONTROLLERS_AUTOSCALER_INT_H
#define KUBE_CONTROLLERS_AUTOSCALER_INT_H

#include "kube/control/controllers/autoscaling/autoscale_count.h"
#include "kube/control/controllers/autoscaling/autoscale_limit.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/scale.h"
#include "kube/control/controllers/sync.h"

/* What is scaled. */
struct autoscaler_target {
    struct scale scale;
    struct autoscale_tolerance tolerance;
    struct kube_label_selector selector; /* borrowed */
};

/* A metrics API's response for one metric. */
struct autoscaler_figures {
    yyjson_mut_val *items;
    struct kvs_view refusal; /* why there are no items; empty on success */
};

/* The target's pods, sorted by name, and their usage if a metric needs it. */
struct autoscaler_pods {
    struct kube_item **items;
    yyjson_mut_val **objects;
    size_t n;
    yyjson_mut_val **used; /* PodMetrics of each; NULL: none */
    struct kvs_view refusal;
};

/* The replica count for one metric, or why it could not be computed. */
struct autoscaler_metric {
    int64_t replicas;
    struct kvs_view name;       /* "cpu resource utilization (percentage of request)" */
    yyjson_mut_val *status;     /* for currentMetrics */
    const char *failure_reason; /* "FailedGetResourceMetric"; NULL: success */
    struct kvs_view failure;
    struct kvs_view long_failure; /* as quoted in the summary of all failures */
};

/* --- autoscaler_target.c ---------------------------------------------------------------------- */

/* Finds the pods and, if resource metrics were fetched, their usage. */
void autoscaler_read_pods(struct control_sync *s,
                          yyjson_mut_val *object,
                          const struct autoscaler_target *t,
                          struct autoscaler_pods *ret_pods);

/* The metrics of each pod, or NULL, in the order of `pods`. Matches the name in `member`
 * ("metadata"). */
yyjson_mut_val **autoscaler_by_pod(struct control_sync *s,
                                   const struct autoscaler_pods *pods,
                                   yyjson_mut_val *figures,
                                   const char *member);

/* --- autoscaler_ask.c ------------------------------------------------------------------------- */

/* True if all metrics are fetched. Otherwise requests the rest, and the key is synced again. */
bool autoscaler_ask(struct control_sync *s,
                    yyjson_mut_val *object,
                    const struct autoscaler_target *t);

/* The fetched values for one of spec.metrics. */
struct autoscaler_figures autoscaler_told(struct control_sync *s,
                                          yyjson_mut_val *object,
                                          yyjson_mut_val *metric,
                                          const struct autoscaler_target *t);

/* --- autoscaler_metric.c ---------------------------------------------------------------------- */

/* Evaluates one of spec.metrics. */
struct autoscaler_metric autoscaler_measure(struct control_sync *s,
                                            yyjson_mut_val *object,
                                            yyjson_mut_val *metric,
                                            const struct autoscaler_target *t,
                                            const struct autoscaler_pods *pods);

/* An amount by its name, in thousandths; false: there is none. */
bool autoscaler_amount(yyjson_mut_val *amounts, struct kvs_view name, int64_t *ret_milli);
void autoscaler_put_amount(struct control_sync *s,
                           yyjson_mut_val *to,
                           const char *name,
                           int64_t milli);

/* A failed metric, whose long message is "failed to get `what`: `why`". */
struct autoscaler_metric autoscaler_fail(struct control_sync *s,
                                         const char *reason,
                                         struct kvs_view what,
                                         struct kvs_view why);

/* --- autoscaler_value.c ----------------------------------------------------------------------- */

/* Evaluate Object and External metrics, which have one value for all pods. */
struct autoscaler_metric autoscaler_measure_object(struct control_sync *s,
                                                   yyjson_mut_val *object,
                                                   yyjson_mut_val *metric,
                                                   const struct autoscaler_target *t,
                                                   const struct autoscaler_pods *pods);
struct autoscaler_metric autoscaler_measure_external(struct control_sync *s,
                                                     yyjson_mut_val *object,
                                                     yyjson_mut_val *metric,
                                                     const struct autoscaler_target *t,
                                                     const struct autoscaler_pods *pods);

#endif
