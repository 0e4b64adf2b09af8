/* A job in one sync. Parts: job.c decides, job_pods.c makes and removes pods, job_track.c counts
 * them and writes the status, job_policy.c knows what failures mean. */
#ifndef KUBE_CONTROLLERS_JOB_INT_H
#define KUBE_CONTROLLERS_JOB_INT_H

#include "kube/control/runner/control.h"
#include "kube/control/controllers/workloads/index_set.h"
#include "kube/control/controllers/pods.h"

#define JOB_FINALIZER "batch.kubernetes.io/job-tracking"
#define JOB_INDEX     "batch.kubernetes.io/job-completion-index"

/* Failures of an index before a pod: in the annotations of each. */
#define JOB_INDEX_FAILURES "batch.kubernetes.io/job-index-failure-count"

/* More than this many pods are neither made, nor deleted, nor counted in one go. */
enum { JOB_BURST = 500 };

/* What a pod means to the counts. */
enum job_part {
    JOB_POD_OPEN,    /* has not ended */
    JOB_POD_COUNTED, /* has, and is in the counts or in the lists of what is about to be */
    JOB_POD_SUCCEEDED,
    JOB_POD_FAILED,
    JOB_POD_IGNORED, /* failed, but does not count: by the policy, its index or the job's success */
};

struct job_pod {
    struct pod pod;
    enum job_part part;
    int32_t index;                  /* of an indexed job: within its completions; else -1 */
    bool fails_index;               /* by the policy: its index is not tried again */
    struct control_effect *release; /* of its finalizer, by this sync; may be NULL */
};

/* How the job ends. Said in the status as `type` at once, and for good when all pods have ended. */
struct job_end {
    const char *type; /* "SuccessCriteriaMet", "FailureTarget"; NULL: it goes on */
    struct kvs_view reason;
    struct kvs_view message;
};

struct job {
    struct control_sync *s;
    yyjson_mut_val *object;
    yyjson_mut_val *spec;
    yyjson_mut_val *status; /* what it will be: a copy */
    struct job_pod *pods;
    size_t n_pods;
    int64_t completions; /* -1: any success will do */
    int64_t parallelism;
    int64_t backoff_limit;
    bool is_indexed;
    bool has_index_limit; /* backoffLimitPerIndex */
    bool is_suspended;
    bool waits_for_end; /* a pod is replaced when it has ended, not when it begins to */
    bool is_resumed;    /* the status still says that it is suspended */
    int64_t n_active;
    int64_t n_ready;
    int64_t n_terminating;
    int64_t succeeded; /* with those not yet counted */
    int64_t failed;
    struct index_set done;           /* indexes that have succeeded */
    struct index_set failed_indexes; /* that are not tried again */
    const struct job_pod **failures; /* of an index that is tried again: by index, worst first */
    size_t n_failures;
    struct job_end end;
};

/* When a pod has ended, as well as that is known. */
static inline int64_t job_pod_end_s(const struct pod *pod)
{
    const struct pod_facts *f = &pod->facts;

    return f->finished_s != 0 ? f->finished_s : f->ready_s != 0 ? f->ready_s : f->created_s;
}

/* --- job_track.c ------------------------------------------------------------------------------ */

/* Fills pods and counts. False after a failure. */
bool job_count(struct job *j, struct kube_item *const *items, size_t n);

/* Writes the status: pods that have ended go into lists there, lose their finalizer, and then are
 * counted, so that each counts once whatever happens in between. */
void job_track(struct job *j);

/* Removes the finalizer. */
struct control_effect *job_release(struct control_sync *s, const struct pod *pod);

/* --- job_pods.c ------------------------------------------------------------------------------- */

/* Orders pods, or the end of some. */
void job_manage(struct job *j);

/* Orders the end of all pods that have not ended, after the status (may be NULL) says why. */
void job_delete_active(struct job *j, struct control_effect *status);

/* --- job_index.c: backoffLimitPerIndex -------------------------------------------------------- */

/* Fills j->failed_indexes. */
void job_count_failed_indexes(struct job *j);

/* How often an index has failed, and when last. */
int32_t job_index_last_failure(const struct job *j, int32_t index, int64_t *ret_last_s);

/* True if a failed pod has to stay until its index has another one, which inherits its count. */
bool job_index_holds(const struct job *j, const struct job_pod *pod);

/* --- job_policy.c ----------------------------------------------------------------------------- */

/* What a failed pod means by spec.podFailurePolicy: sets part and fails_index, and ends the job if
 * a rule says so and it has not ended. */
void job_policy_apply(struct job *j, struct job_pod *pod);

/* True if spec.successPolicy is met by the indexes that have succeeded; `ret_message` says how. */
bool job_policy_is_met(struct job *j, struct kvs_view *ret_message);

#endif
