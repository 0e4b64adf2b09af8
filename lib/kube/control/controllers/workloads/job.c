/* Jobs: pods that are to end well a number of times.
 *
 *     count pods --> how does it end? --not yet--> status; make or remove pods
 *                          `--so--> SuccessCriteriaMet or FailureTarget --> pods end --> Complete
 *                                                                                        or Failed
 *
 * Facts: Kubernetes 1.32. */
#include "kube/control/controllers/controllers.h"

#include <string.h>

#include "base/saturate.h"
#include "base/search.h"
#include "base/view.h"
#include "kube/control/controllers/claim.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/workloads/job_int.h"
#include "kube/object/meta/object_meta.h"

static void job_read(struct job *j)
{
    yyjson_mut_val *spec = kube_json_get(j->object, "spec");

    j->spec = spec;
    j->status = kube_json_copy(j->s->edit.doc, kube_json_get(j->object, "status"));
    if (!yyjson_mut_is_obj(j->status)) {
        j->status = edit_new(&j->s->edit);
    }
    j->completions = kube_json_get_int(spec, "completions", -1);
    j->parallelism = kube_json_get_int(spec, "parallelism", 1);
    j->backoff_limit = kube_json_get_int(spec, "backoffLimit", 6);
    j->is_indexed = kube_json_is(spec, "completionMode", "Indexed") && j->completions >= 0;
    j->has_index_limit =
        j->is_indexed && kube_json_is_set(kube_json_get(spec, "backoffLimitPerIndex"));
    j->is_suspended = kube_json_get_bool(spec, "suspend");
    j->is_resumed = !j->is_suspended && condition_is(j->status, "Suspended", "True");
    j->waits_for_end = kube_json_is(spec, "podReplacementPolicy", "Failed");
    if (!j->is_suspended &&
        (j->is_resumed || !kube_json_is_set(kube_json_get(j->status, "startTime")))) {
        edit_time(&j->s->edit, j->status, "startTime", sync_now_s(j->s));
    }
}

/* --- how it ends ------------------------------------------------------------------------------ */

static void job_ends(struct job *j, const char *type, const char *reason, const char *message)
{
    j->end = (struct job_end){type, view_str(reason), view_str(message)};
}

/* What has been said stays said. */
static void job_read_end(struct job *j)
{
    static const char *const types[] = {"SuccessCriteriaMet", "FailureTarget"};

    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        yyjson_mut_val *condition = condition_find(j->status, types[i]);

        if (kube_json_is(condition, "status", "True")) {
            j->end = (struct job_end){types[i], kube_json_get_str(condition, "reason"),
                                      kube_json_get_str(condition, "message")};
            return;
        }
    }
}

/* Containers that are restarted in their pod count as failures, too. */
static bool job_restarts_too_often(const struct job *j)
{
    yyjson_mut_val *template = kube_json_get(kube_json_get(j->spec, "template"), "spec");
    int64_t restarts = 0;

    if (!kube_json_is(template, "restartPolicy", "OnFailure")) {
        return false;
    }
    for (size_t i = 0; i < j->n_pods; i++) {
        const struct pod *pod = &j->pods[i].pod;

        restarts +=
            pod->phase == POD_RUNNING || pod->phase == POD_PENDING ? pod->facts.restarts_all : 0;
    }
    return j->backoff_limit == 0 ? restarts > 0 : restarts >= j->backoff_limit;
}

static bool job_is_late(struct job *j)
{
    int64_t limit_s = kube_json_get_int(j->spec, "activeDeadlineSeconds", -1);
    int64_t deadline_s = saturate_add(kube_json_get_time(j->status, "startTime"), limit_s);

    if (limit_s < 0 || j->is_suspended) {
        return false;
    }
    if (sync_now_s(j->s) < deadline_s) {
        sync_again_at(j->s, deadline_s);
        return false;
    }
    return true;
}

static void job_judge_indexes(struct job *j)
{
    int64_t limit = kube_json_get_int(j->spec, "maxFailedIndexes", INT64_MAX);
    struct kvs_view message;

    if (j->failed_indexes.count > limit) {
        job_ends(j, "FailureTarget", "MaxFailedIndexesExceeded",
                 "Job has exceeded the specified maximal number of failed indexes");
    } else if (j->failed_indexes.count > 0 &&
               j->failed_indexes.count + j->done.count >= j->completions) {
        job_ends(j, "FailureTarget", "FailedIndexes", "Job has failed indexes");
    } else if (job_policy_is_met(j, &message)) {
        j->end = (struct job_end){"SuccessCriteriaMet", VIEW_LITERAL("SuccessPolicy"), message};
    }
}

static void job_judge(struct job *j)
{
    if (j->failed > j->backoff_limit || job_restarts_too_often(j)) {
        job_ends(j, "FailureTarget", "BackoffLimitExceeded",
                 "Job has reached the specified backoff limit");
    } else if (job_is_late(j)) {
        job_ends(j, "FailureTarget", "DeadlineExceeded",
                 "Job was active longer than specified deadline");
    } else if (j->is_indexed) {
        job_judge_indexes(j);
    }
}

/* Enough pods have succeeded, and none is left that might still do something. */
static bool job_is_complete(const struct job *j)
{
    bool enough = j->completions < 0 ? j->succeeded > 0 : j->succeeded >= j->completions;

    return enough && j->n_active == 0;
}

/* --- the whole -------------------------------------------------------------------------------- */

static void job_step(struct job *j)
{
    /* A failure policy may have spoken while pods were counted. */
    if (j->end.type == NULL) {
        job_judge(j);
    }
    if (j->end.type == NULL && job_is_complete(j)) {
        job_ends(j, "SuccessCriteriaMet", "CompletionsReached",
                 "Reached expected number of succeeded pods");
    }
    job_track(j);
    if (j->end.type == NULL && !kube_meta_is_deleting(j->object)) {
        job_manage(j);
    }
}

/* spec.managedBy names another controller: its pods and status are that one's. */
static bool job_is_external(yyjson_mut_val *object)
{
    struct kvs_view manager = kube_json_get_str(kube_json_get(object, "spec"), "managedBy");

    return manager.len > 0 && !view_equal_str(manager, "kubernetes.io/job-controller");
}

static void job_let_go_of(struct control_sync *s, struct kube_item **items, size_t n)
{
    struct pod *pods = pods_make(s, items, n);

    if (pods == NULL || !pods_learn(s, s->state, pods, n)) {
        return;
    }
    for (size_t i = 0; i < n; i++) {
        if (pods[i].facts.is_job_tracked) {
            job_release(s, &pods[i]);
        }
    }
}

/* Pods of a job that has ended or is gone are held by nothing: nobody counts them any more. */
static void job_let_go(struct control_sync *s, struct kvs_view namespace, struct kvs_view uid)
{
    struct control_filter filter = {.namespace = namespace, .owner = uid};
    struct kube_item **items = NULL;
    size_t n = control_find(s, "pods", &filter, &items);

    job_let_go_of(s, items, n);
}

/* The same for a pod that its job has released, since its labels have changed. */
static void job_let_go_one(struct control_sync *s, struct kvs_view namespace, struct kvs_view name)
{
    struct kube_item *item = control_item(s->control, "pods", namespace, name);

    if (item != NULL && item->owner.uid.len == 0) {
        job_let_go_of(s, &item, 1);
    }
}

static void job_sync_object(struct control_sync *s, yyjson_mut_val *object)
{
    struct job j = {.s = s, .object = object};
    struct kube_label_selector selector;
    struct claim claim = {.kind = &owner_job, .owner = object, .selector = &selector};
    struct kube_item **items = NULL;
    size_t n = 0;

    if (!claim_selector(s, &owner_job, object, &selector)) {
        return;
    }
    job_read(&j);
    job_read_end(&j);
    if (claim_find(s, &claim, "pods", &items, &n) && job_count(&j, items, n)) {
        job_step(&j);
    }
    kube_label_selector_fini(&selector);
}

/* A key is "namespace/name", or "namespace/name/uid" for the pods of a job that is gone, or
 * "namespace/pod/" for one that is no job's any more. */
static void job_sync(struct control_sync *s, struct kvs_view key)
{
    struct kvs_view namespace;
    struct kvs_view rest;
    struct kvs_view name;
    struct kvs_view uid;
    yyjson_mut_val *object;
    yyjson_mut_val *status;

    control_split_key(key, &namespace, &rest);
    control_split_key(rest, &name, &uid);
    if (name.len > 0) {
        if (uid.len > 0) {
            job_let_go(s, namespace, uid);
        } else {
            job_let_go_one(s, namespace, name);
        }
        return;
    }
    object = control_get(s, "jobs", namespace, rest);
    if (job_is_external(object)) {
        return;
    }
    status = kube_json_get(object, "status");
    if (condition_is(status, "Complete", "True") || condition_is(status, "Failed", "True")) {
        job_let_go(s, namespace, kube_meta_uid(object));
    } else if (object != NULL) {
        job_sync_object(s, object);
    }
}

/* --- what concerns it ------------------------------------------------------------------------- */

static void job_map_gone(struct control_map *m,
                         const struct kube_item *item,
                         struct kvs_view name,
                         struct kvs_view uid)
{
    char key[600];
    int len = snprintf(key, sizeof key, "%.*s/%.*s/%.*s", PRINT_VIEW(item->namespace),
                       PRINT_VIEW(name), PRINT_VIEW(uid));

    if (len > 0 && (size_t)len < sizeof key) {
        control_map_key(m, view_make(key, (size_t)len));
    }
}

static void
job_map_job(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    if (now == NULL) {
        job_map_gone(m, old, old->name, old->uid);
    } else {
        control_map_self(m, old, now);
    }
}

static bool pod_may_be_tracked(const struct kube_item *pod)
{
    return view_contains(kube_item_json(pod), JOB_FINALIZER);
}

static void
job_map_pod(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    claim_map(m, &owner_job, old, now);
    if (now != NULL && view_equal_str(now->owner.kind, owner_job.kind) &&
        claim_controller(control_map_control(m), &owner_job, now) == NULL) {
        job_map_gone(m, now, now->owner.name, now->owner.uid);
    }
    /* Released now, or while this controller did not watch. */
    if (now != NULL && now->owner.uid.len == 0 &&
        (now->is_deleting || (old != NULL ? view_equal_str(old->owner.kind, owner_job.kind)
                                          : pod_may_be_tracked(now)))) {
        job_map_gone(m, now, now->name, view_make("", 0));
    }
}

static const struct control_watch job_watches[] = {
    {"jobs", job_map_job},
    {"pods", job_map_pod},
    {"namespaces", control_map_none},
    {NULL, NULL},
};

const struct controller controller_job = {
    .name = "job-controller",
    .watches = job_watches,
    .sync = job_sync,
    .may_overlap = true,
    .state_size = sizeof(struct pod_memory),
    .state_fini = pod_memory_fini,
};
