/* A chart's Job, with its input and permissions. Nothing here prints. */
#ifndef CLUSTER_CHARTS_JOB_H
#define CLUSTER_CHARTS_JOB_H

#include "cluster/charts/input.h"

/* `action` is "install" or "delete". */
const char *chart_job_name(const struct chart *c, const char *action);
struct api_response chart_job_get(const struct chart *c, const char *action);
/* Creates what is missing; `job` may be NULL. Returns the response that failed, or else the last.
 */
struct api_response
chart_job_start(const struct chart *c, const struct chart_input *input, yyjson_mut_val *job);
/* Each is NULL if there is none. */
struct chart_job_trouble {
    const char *failure;  /* the last output of an attempt that has failed */
    const char *obstacle; /* why its pod is not created, scheduled or started */
};

/* `job` may be NULL. */
struct chart_job_trouble chart_job_examine(const struct chart *c, yyjson_mut_val *job);
/* The Job stays until its pods have ended, so that two never run Helm at once. */
struct api_response chart_job_delete(const struct chart *c, yyjson_mut_val *job);
/* Removes the Job's account and permissions, which any pod of the namespace could use. */
struct api_response chart_job_revoke(const struct chart *c);

#endif
