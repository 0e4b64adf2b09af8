/* The controller of HelmChart objects. Each gets a Job that runs Helm. All servers may run it at
 * once: a Job carries a hash of its input, and each write of a chart names the version it read. */
#ifndef CLUSTER_CHARTS_CHARTS_H
#define CLUSTER_CHARTS_CHARTS_H

#include <stdbool.h>

#define CHARTS_API   "/apis/helm.cattle.io/v1"
#define CHARTS_LABEL "helmcharts.helm.cattle.io/chart"
#define CHARTS_JOBS  "/apis/batch/v1/jobs?labelSelector=" CHARTS_LABEL
/* With this annotation, another controller has claimed a chart. */
#define CHARTS_MANAGED_BY "helmcharts.cattle.io/managed-by"
/* The annotation with the hash: of a Job, and of a chart once that Job has succeeded. */
#define CHARTS_INPUT "keelson.io/helm-input"
/* In place of a hash: another controller has installed the chart as it is now. */
#define CHARTS_INHERITED "inherited"

/* One pass over all charts; the agent repeats it after changes. The fault of a single chart goes
 * into its status. */
bool charts_sync(void);

#endif
