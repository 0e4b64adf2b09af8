/* Failures of each index, where spec.backoffLimitPerIndex limits them. How often an index has
 * failed is written on its pods: each new one gets the count of the one before, which stays until
 * then. */
#include "kube/control/controllers/workloads/job_int.h"

#include <stdlib.h>

#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

static int failure_order(const void *left, const void *right)
{
    const struct job_pod *a = *(const struct job_pod *const *)left;
    const struct job_pod *b = *(const struct job_pod *const *)right;

    if (a->index != b->index) {
        return a->index < b->index ? -1 : 1;
    }
    return b->pod.facts.index_failures - a->pod.facts.index_failures;
}

static bool job_pod_is_failure(const struct job *j, const struct job_pod *p)
{
    const struct pod *pod = &p->pod;

    return p->index >= 0 && p->part != JOB_POD_IGNORED &&
           (pod->phase == POD_FAILED || (pod->item->is_deleting && p->part == JOB_POD_FAILED)) &&
           !index_set_has(&j->done, p->index);
}

void job_count_failed_indexes(struct job *j)
{
    int64_t limit = kube_json_get_int(j->spec, "backoffLimitPerIndex", 0);
    int32_t *given_up = arena_calloc(j->s->arena, j->n_pods + 1, sizeof *given_up);
    struct index_set before;
    struct index_set more;
    size_t n = 0;

    j->failures = arena_calloc(j->s->arena, j->n_pods + 1, sizeof(void *));
    if (given_up == NULL || j->failures == NULL) {
        j->s->edit.failed = true;
        return;
    }
    for (size_t i = 0; i < j->n_pods && j->has_index_limit; i++) {
        const struct job_pod *p = &j->pods[i];

        if (!job_pod_is_failure(j, p)) {
            continue;
        }
        j->failures[j->n_failures++] = p;
        /* A pod that was released has been counted, or was stopped by the job itself. */
        if (p->pod.facts.is_job_tracked &&
            (p->fails_index || p->pod.facts.index_failures >= limit)) {
            given_up[n++] = p->index;
        }
    }
    if (j->n_failures > 0) {
        qsort(j->failures, j->n_failures, sizeof(void *), failure_order);
    }
    before = index_set_read(j->s, kube_json_get_str(j->status, "failedIndexes"), j->completions);
    more = index_set_of(j->s, given_up, n);
    j->failed_indexes = index_set_join(j->s, &before, &more);
}

/* The failed pod of an index that knows of most failures; NULL if there is none. */
static const struct job_pod *job_index_worst(const struct job *j, int32_t index)
{
    size_t low = 0;
    size_t high = j->n_failures;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (j->failures[middle]->index < index) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < j->n_failures && j->failures[low]->index == index ? j->failures[low] : NULL;
}

int32_t job_index_last_failure(const struct job *j, int32_t index, int64_t *ret_last_s)
{
    const struct job_pod *worst = job_index_worst(j, index);

    *ret_last_s = worst == NULL ? 0 : job_pod_end_s(&worst->pod);
    return worst == NULL ? 0 : worst->pod.facts.index_failures + 1;
}

/* No further pod will come then. A namespace deletes its Jobs only after their pods have gone. */
static bool job_is_leaving(const struct job *j)
{
    const struct kube_item *namespace =
        control_item(j->s->control, "namespaces", VIEW_LITERAL(""), kube_meta_namespace(j->object));

    return kube_meta_is_deleting(j->object) || (namespace != NULL && namespace->is_deleting);
}

bool job_index_holds(const struct job *j, const struct job_pod *pod)
{
    const struct job_pod *worst = job_index_worst(j, pod->index);

    if (worst != pod || j->end.type != NULL || job_is_leaving(j) ||
        index_set_has(&j->failed_indexes, pod->index)) {
        return false;
    }
    for (size_t i = 0; i < j->n_pods; i++) {
        if (j->pods[i].index == pod->index && pod_is_active(&j->pods[i].pod)) {
            return false;
        }
    }
    return true;
}
