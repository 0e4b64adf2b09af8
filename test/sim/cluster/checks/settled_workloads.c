/* The final state of workloads, budgets and quotas. Stories make a new revision of a template by
 * changing its image. */
#include <stdlib.h>

#include "checks.h"

#define IMAGE          "/spec/containers/0/image"
#define TEMPLATE_IMAGE "/spec/template" IMAGE

struct tally {
    int all;
    int active;
    int ready; /* of the active ones */
    int ready_or_leaving;
};

static struct tally count_pods(const struct object *owner)
{
    struct tally t = {0};

    EACH_OBJECT(pod, KUBE_RES_POD) {
        /* A ReplicaSet also counts the pods that it is not allowed to adopt. */
        bool is_claimed = same(pod->owner, "") && strstr(owner->kind, "Replica") != NULL;

        if ((is_claimed || same(pod->owner, owner->uid)) &&
            object_matches(pod, object_get(owner, "/spec/template/metadata/labels"))) {
            t.all++;
            t.active += object_pod_is_active(pod);
            t.ready += object_pod_is_active(pod) && object_has(pod, "Ready");
            t.ready_or_leaving += !object_pod_is_finished(pod) && object_has(pod, "Ready");
        }
    }
    return t;
}

static void check_generation(const struct object *o)
{
    settled_number(o, "/status/observedGeneration", object_int(o, "/metadata/generation"));
}

static void check_ownership(const struct object *owner, enum kube_resource_id id)
{
    yyjson_val *labels = object_get(owner, owner->id == KUBE_RES_REPLICATION_CONTROLLER
                                               ? "/spec/selector"
                                               : "/spec/selector/matchLabels");

    EACH_OBJECT(o, id) {
        if (same(o->namespace, owner->namespace) && object_pod_is_active(o) &&
            same(o->owner, object_matches(o, labels) ? "" : owner->uid)) {
            unsettled("ownership", o->name, "%s has not adopted or released it", owner->name);
        }
    }
}

static void check_replica_set(const struct object *set)
{
    struct tally pods = count_pods(set);
    int wanted = object_int(set, "/spec/replicas");

    if (pods.active != wanted) {
        unsettled(pods.active < wanted ? "missing" : "surplus", set->name, "it has %d of %d pods",
                  pods.active, wanted);
    }
    check_ownership(set, KUBE_RES_POD);
    check_generation(set);
    settled_number(set, "/status/replicas", pods.active);
    settled_number(set, "/status/readyReplicas", pods.ready);
    settled_number(set, "/status/availableReplicas", pods.ready);
}

static void check_deployment(const struct object *d)
{
    int current = 0;
    int outdated = 0;
    int n_empty = 0;
    int ready = 0;

    EACH_OBJECT(set, KUBE_RES_REPLICA_SET) {
        if (same(set->owner, d->uid)) {
            bool is_current = object_is(set, TEMPLATE_IMAGE, object_text(d, TEMPLATE_IMAGE));

            *(is_current ? &current : &outdated) += object_int(set, "/spec/replicas");
            n_empty += !is_current && !set->is_deleting;
            ready += object_int(set, "/status/readyReplicas");
        }
    }
    if (outdated > 0 || current != object_int(d, "/spec/replicas")) {
        unsettled("rollout", d->name, "it has %d current and %d old replicas", current, outdated);
    } else if (n_empty > object_int(d, "/spec/revisionHistoryLimit")) {
        unsettled("history", d->name, "it keeps %d old ReplicaSets", n_empty);
    }
    check_ownership(d, KUBE_RES_REPLICA_SET);
    check_generation(d);
    settled_number(d, "/status/readyReplicas", ready);
}

static void check_updated(const struct object *set, const struct object *pod)
{
    if (object_is(set, "/spec/updateStrategy/type", "RollingUpdate") &&
        !object_is(pod, IMAGE, object_text(set, TEMPLATE_IMAGE))) {
        unsettled("rollout", pod->name, "it has an old image");
    }
}

static void check_stateful_set(const struct object *set)
{
    int first = object_int(set, "/spec/ordinals/start");
    int end = first + object_int(set, "/spec/replicas");
    struct tally pods = count_pods(set);

    for (int i = first; i < end; i++) {
        const char *name = sim_text("%s-%d", set->name, i);
        const struct object *pod = objects_find(KUBE_RES_POD, set->namespace, name);

        if (pod == NULL || !same(pod->owner, set->uid) || !object_pod_is_active(pod)) {
            unsettled("missing", name, "the StatefulSet lacks this pod");
        } else if (i - first >= object_int(set, "/spec/updateStrategy/rollingUpdate/partition")) {
            check_updated(set, pod);
        }
    }
    EACH_OBJECT(pod, KUBE_RES_POD) {
        if (same(pod->owner, set->uid) && !pod->is_deleting) {
            long ordinal = strtol(strrchr(pod->name, '-') + 1, NULL, 10);

            if (ordinal < first || ordinal >= end) {
                unsettled("surplus", pod->name, "the StatefulSet does not need this pod");
            }
        }
    }
    check_generation(set);
    settled_number(set, "/status/replicas", pods.all);
    settled_number(set, "/status/readyReplicas", pods.ready_or_leaving);
}

static void check_daemon_set(const struct object *set)
{
    int desired = 0;

    EACH_OBJECT(node, KUBE_RES_NODE) {
        int wanted = object_matches(node, object_get(set, "/spec/template/spec/nodeSelector"));
        int n = 0;

        EACH_OBJECT(pod, KUBE_RES_POD) {
            if (same(pod->owner, set->uid) && object_pod_is_active(pod) &&
                object_is(pod, "/spec/nodeName", node->name)) {
                check_updated(set, pod);
                n++;
            }
        }
        if (n != wanted) {
            unsettled(n < wanted ? "missing" : "surplus", set->name, "it has %d pods on %s", n,
                      node->name);
        }
        desired += wanted;
    }
    check_generation(set);
    settled_number(set, "/status/desiredNumberScheduled", desired);
    if (count_pods(set).all == desired && count_pods(set).ready == desired) {
        settled_number(set, "/status/numberAvailable",
                       object_int(set, "/status/currentNumberScheduled"));
    }
}

static bool job_is_finished(const struct object *job)
{
    return object_has(job, "Complete") || object_has(job, "Failed");
}

static void check_job(const struct object *job)
{
    bool is_suspended = object_int(job, "/spec/suspend");
    int active = count_pods(job).active;

    if (!job_is_finished(job) && !is_suspended) {
        unsettled("job", job->name, "it has not finished");
        if (object_get(job, "/status/startTime") == NULL) {
            unsettled("status", job->name, "the Job has no start time");
        }
        if (object_get(job, "/spec/activeDeadlineSeconds") != NULL &&
            !object_has(job, "FailureTarget") && !object_has(job, "SuccessCriteriaMet")) {
            unsettled("deadline", job->name, "its deadline has not ended it");
        }
    } else if (job_is_finished(job) && object_get(job, "/spec/ttlSecondsAfterFinished") != NULL) {
        unsettled("history", job->name, "the Job has outlived its TTL");
    } else if (active > 0) {
        unsettled("surplus", job->name, "the Job still has %d active pods", active);
    }
    if (object_has(job, "Complete") && object_get(job, "/spec/successPolicy") == NULL &&
        safety_count_successes(job->uid) < object_int(job, "/spec/completions")) {
        unsettled("early", job->name, "it is complete without enough successes");
    }
}

static void check_cron_job(const struct object *cron)
{
    int n_complete = 0;

    EACH_OBJECT(job, KUBE_RES_JOB) {
        n_complete += same(job->owner, cron->uid) && object_has(job, "Complete");
    }
    if (n_complete > object_int(cron, "/spec/successfulJobsHistoryLimit")) {
        unsettled("history", cron->name, "it keeps %d complete Jobs", n_complete);
    }
    EACH_ITEM(reference, object_get(cron, "/status/active")) {
        const struct object *job = objects_by_uid(json_text(reference, "/uid"));

        if (job == NULL || job_is_finished(job)) {
            unsettled("status", cron->name, "it lists %s as active", json_text(reference, "/name"));
        }
    }
}

static void check_finalizer(const struct object *pod)
{
    if (object_pod_is_finished(pod) && object_get(pod, "/metadata/finalizers/0") != NULL) {
        unsettled("finalizer", pod->name, "it has finished, but was not counted");
    }
}

static void check_budget(const struct object *budget)
{
    int healthy = 0;

    EACH_OBJECT(pod, KUBE_RES_POD) {
        healthy += object_matches(pod, object_get(budget, "/spec/selector/matchLabels")) &&
                   !pod->is_deleting && object_has(pod, "Ready");
    }
    if (!object_is(budget, "/status/conditions/0/reason", "SyncFailed")) {
        settled_number(budget, "/status/currentHealthy", healthy);
    }
}

static void check_quota(const struct object *quota)
{
    int used = 0;

    EACH_OBJECT(pod, KUBE_RES_POD) {
        used += same(pod->namespace, quota->namespace) && !object_pod_is_finished(pod);
    }
    if (object_get(quota, "/spec/scopes") == NULL &&
        !object_is(quota, "/status/used/pods", sim_text("%d", used))) {
        unsettled("status", quota->name, "the quota does not count %d pods", used);
    }
}

void settled_workloads(void)
{
    static const struct {
        enum kube_resource_id id;
        void (*check)(const struct object *o);
    } kinds[] = {
        {KUBE_RES_REPLICA_SET, check_replica_set},
        {KUBE_RES_REPLICATION_CONTROLLER, check_replica_set},
        {KUBE_RES_DEPLOYMENT, check_deployment},
        {KUBE_RES_STATEFUL_SET, check_stateful_set},
        {KUBE_RES_DAEMON_SET, check_daemon_set},
        {KUBE_RES_JOB, check_job},
        {KUBE_RES_CRON_JOB, check_cron_job},
        {KUBE_RES_POD, check_finalizer},
        {KUBE_RES_POD_DISRUPTION_BUDGET, check_budget},
        {KUBE_RES_RESOURCE_QUOTA, check_quota},
    };

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        EACH_OBJECT(o, kinds[i].id) {
            if (!o->is_deleting) {
                kinds[i].check(o);
            }
        }
    }
}
