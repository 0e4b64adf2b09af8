/* Shared by the validation of jobs. */
#ifndef KUBE_STRATEGY_BATCH_INT_H
#define KUBE_STRATEGY_BATCH_INT_H

#include "kube/object/kinds/pods/pod_int.h"

struct check job_enter(const struct kube_change *change,
                       yyjson_mut_val *object,
                       struct kube_errors *errors,
                       struct kube_path *path);

/* `job` is the spec of a job or of a job template. */
void job_check_spec(const struct check *job);
void job_check_failure_policy(const struct check *job);
void job_check_success_policy(const struct check *job);

/* The member is a list of indexes below `completions`, such as "1,3-5". */
void job_check_indexes(const struct check *c, const char *name, int64_t completions);
/* The first index that is in both lists; -1 if there is none. Invalid intervals are skipped. */
int64_t job_shared_index(struct kvs_view a, struct kvs_view b, int64_t completions);

/* True for a container or init container of its template. */
bool job_has_container(const struct check *job, struct kvs_view name);

#endif
