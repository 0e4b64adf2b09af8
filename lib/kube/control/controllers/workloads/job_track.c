/* Counting a job's pods, each exactly once. A pod carries a finalizer until it is counted, so it
 * cannot vanish before:
 *
 *     ended --> in status.uncountedTerminatedPods --> finalizer removed --> counted, out of the
 * list
 *
 * Each arrow is one write; whoever goes on after a crash finds out from the objects where it was.
 * Indexes need no list: what has succeeded is in status.completedIndexes, once. */
#include "kube/control/controllers/workloads/job_int.h"

#include <stdlib.h>
#include <string.h>

#include "base/saturate.h"
#include "base/view.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

/* --- sets of uids ----------------------------------------------------------------------------- */

struct uids {
    struct kvs_view *items;
    size_t n;
};

static int uid_order(const void *a, const void *b)
{
    return view_compare(*(const struct kvs_view *)a, *(const struct kvs_view *)b);
}

static bool uids_have(const struct uids *uids, struct kvs_view uid)
{
    return uids->n > 0 && bsearch(&uid, uids->items, uids->n, sizeof uid, uid_order) != NULL;
}

static struct uids uids_room(struct control_sync *s, size_t n)
{
    struct uids uids = {.items = arena_calloc(s->arena, n + 1, sizeof(struct kvs_view))};

    s->edit.failed = s->edit.failed || uids.items == NULL;
    return uids;
}

static struct uids uids_read(struct job *j, const char *name)
{
    yyjson_mut_val *list = kube_json_get(kube_json_get(j->status, "uncountedTerminatedPods"), name);
    struct uids uids = uids_room(j->s, yyjson_mut_arr_size(list));
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *uid;

    while (!j->s->edit.failed && (uid = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        uids.items[uids.n++] = kube_json_str(uid);
    }
    if (uids.n > 0) {
        qsort(uids.items, uids.n, sizeof(struct kvs_view), uid_order);
    }
    return uids;
}

/* --- counting --------------------------------------------------------------------------------- */

static bool pod_has_failed(const struct job *j, const struct pod *pod)
{
    return pod->phase == POD_FAILED ||
           (!j->waits_for_end && pod->item->is_deleting && pod->phase != POD_SUCCEEDED);
}

/* A job that has succeeded deletes the pods that still run. When calls are slow, such a deletion
 * can overtake the removal of the finalizer, and that must not make the pod a failure. */
static bool pod_is_no_longer_needed(const struct job *j, const struct pod *pod)
{
    return pod->item->is_deleting && condition_is(j->status, "SuccessCriteriaMet", "True");
}

static void job_classify(struct job *j,
                         struct job_pod *p,
                         const struct uids *succeeded,
                         const struct uids *failed)
{
    const struct pod *pod = &p->pod;
    bool has_place = !j->is_indexed || p->index >= 0;

    if (!pod->facts.is_job_tracked) {
        p->part = pod_is_active(pod) ? JOB_POD_OPEN : JOB_POD_COUNTED;
    } else if (uids_have(succeeded, pod->item->uid) || uids_have(failed, pod->item->uid)) {
        p->part = JOB_POD_COUNTED;
    } else if (pod->phase == POD_SUCCEEDED) {
        p->part = has_place ? JOB_POD_SUCCEEDED : JOB_POD_IGNORED;
    } else if (pod_is_no_longer_needed(j, pod)) {
        p->part = JOB_POD_IGNORED;
    } else if (pod_has_failed(j, pod)) {
        p->part = has_place ? JOB_POD_FAILED : JOB_POD_IGNORED;
        if (has_place) {
            job_policy_apply(j, p);
        }
    }
}

/* Indexes of pods that have succeeded join those that the status has. */
static void job_count_indexes(struct job *j)
{
    int32_t *new_done = arena_calloc(j->s->arena, j->n_pods + 1, sizeof *new_done);
    struct index_set before;
    struct index_set more;
    size_t n = 0;

    if (new_done == NULL) {
        j->s->edit.failed = true;
        return;
    }
    for (size_t i = 0; i < j->n_pods; i++) {
        if (j->pods[i].part == JOB_POD_SUCCEEDED) {
            new_done[n++] = j->pods[i].index;
        }
    }
    before = index_set_read(j->s, kube_json_get_str(j->status, "completedIndexes"), j->completions);
    more = index_set_of(j->s, new_done, n);
    j->done = index_set_join(j->s, &before, &more);
    j->succeeded = j->done.count;
}

bool job_count(struct job *j, struct kube_item *const *items, size_t n)
{
    struct uids succeeded = uids_read(j, "succeeded");
    struct uids failed = uids_read(j, "failed");
    struct pod *pods = pods_make(j->s, items, n);

    j->pods = arena_calloc(j->s->arena, n + 1, sizeof *j->pods);
    j->n_pods = n;
    if (pods == NULL || j->pods == NULL || !pods_learn(j->s, j->s->state, pods, n)) {
        j->s->edit.failed = true;
        return false;
    }
    j->succeeded = kube_json_get_int(j->status, "succeeded", 0) + (int64_t)succeeded.n;
    j->failed = kube_json_get_int(j->status, "failed", 0) + (int64_t)failed.n;
    for (size_t i = 0; i < n; i++) {
        struct job_pod *p = &j->pods[i];
        int32_t index = pods[i].facts.index;

        p->pod = pods[i];
        p->index = j->is_indexed && index >= 0 && index < j->completions ? index : -1;
        job_classify(j, p, &succeeded, &failed);
        j->succeeded += p->part == JOB_POD_SUCCEEDED;
        j->failed += p->part == JOB_POD_FAILED;
        j->n_active += pod_is_active(&p->pod);
        j->n_ready += pod_is_active(&p->pod) && p->pod.item->is_ready;
        j->n_terminating += p->pod.item->is_deleting && !pod_is_finished(&p->pod);
    }
    if (j->is_indexed) {
        job_count_indexes(j);
        job_count_failed_indexes(j);
    }
    return !j->s->edit.failed;
}

/* --- letting pods go -------------------------------------------------------------------------- */

struct control_effect *job_release(struct control_sync *s, const struct pod *pod)
{
    const struct kube_item *item = pod->item;
    yyjson_mut_val *patch = edit_new(&s->edit);
    yyjson_mut_val *metadata = edit_object(&s->edit, patch, "metadata");
    yyjson_mut_val *object;

    edit_put(&s->edit, metadata, "finalizers", yyjson_mut_null(s->edit.doc));
    if (pod->facts.n_finalizers > 1) {
        object = control_read(s, item);
        (void)kube_meta_remove_finalizer(object, VIEW_LITERAL(JOB_FINALIZER));
        edit_copy(&s->edit, metadata, "finalizers", kube_meta_finalizers(object));
    }
    edit_text(&s->edit, metadata, "resourceVersion",
              sync_print(s, "%llu", (unsigned long long)item->revision));
    return control_patch(s, "pods", NULL, item->namespace, item->name, patch);
}

/* --- the status ------------------------------------------------------------------------------- */

/* What has lost its finalizer, or is gone, moves from the list to the count. */
static void job_settle(struct job *j, const struct uids *tracked, const char *name)
{
    struct uids listed = uids_read(j, name);
    yyjson_mut_val *lists = edit_object(&j->s->edit, j->status, "uncountedTerminatedPods");
    int64_t counted = 0;

    kube_json_remove(lists, name);
    for (size_t i = 0; i < listed.n; i++) {
        if (uids_have(tracked, listed.items[i])) {
            edit_append(&j->s->edit, lists, name,
                        yyjson_mut_strn(j->s->edit.doc, listed.items[i].data, listed.items[i].len));
        } else {
            counted++;
        }
    }
    edit_count(&j->s->edit, j->status, name,
               saturate_int32(kube_json_get_int(j->status, name, 0) + counted));
}

/* True if the pod may go now: it is counted by what the status will say. */
static bool job_list(struct job *j, const struct job_pod *p)
{
    yyjson_mut_val *lists = kube_json_get(j->status, "uncountedTerminatedPods");
    bool job_fails = j->end.type != NULL && strcmp(j->end.type, "FailureTarget") == 0;
    struct kvs_view uid = p->pod.item->uid;
    const char *name = NULL;

    if (j->has_index_limit && job_index_holds(j, p)) {
        return false;
    }
    if (p->part == JOB_POD_SUCCEEDED && !j->is_indexed) {
        name = "succeeded";
    } else if (p->part == JOB_POD_FAILED || (p->part == JOB_POD_OPEN && job_fails)) {
        name = "failed"; /* What a failed job still runs has failed, too. */
    } else if (p->part == JOB_POD_OPEN) {
        return j->end.type != NULL || kube_meta_is_deleting(j->object);
    }
    if (name != NULL) {
        edit_append(&j->s->edit, lists, name, yyjson_mut_strn(j->s->edit.doc, uid.data, uid.len));
    }
    return true;
}

static struct uids job_tracked(struct job *j)
{
    struct uids tracked = uids_room(j->s, j->n_pods);

    for (size_t i = 0; i < j->n_pods && !j->s->edit.failed; i++) {
        if (j->pods[i].pod.facts.is_job_tracked) {
            tracked.items[tracked.n++] = j->pods[i].pod.item->uid;
        }
    }
    if (tracked.n > 0) {
        qsort(tracked.items, tracked.n, sizeof(struct kvs_view), uid_order);
    }
    return tracked;
}

static void job_say_suspended(struct job *j)
{
    struct condition suspended = {.type = "Suspended",
                                  .status = j->is_suspended ? "True" : "False",
                                  .reason = j->is_suspended ? "JobSuspended" : "JobResumed",
                                  .message = j->is_suspended ? VIEW_LITERAL("Job suspended")
                                                             : VIEW_LITERAL("Job resumed"),
                                  .second_time = "lastProbeTime"};
    bool was_suspended = condition_is(j->status, "Suspended", "True");

    if (j->end.type == NULL && j->is_suspended != was_suspended) {
        condition_put(j->s, j->status, &suspended);
        if (j->is_suspended &&
            kube_gates_is_on(controllers_config(j->s)->gates,
                             KUBE_GATE_MutableSchedulingDirectivesForSuspendedJobs)) {
            kube_json_remove(j->status, "startTime");
        }
        control_event(j->s, j->object, "Normal", j->is_suspended ? "Suspended" : "Resumed",
                      j->is_suspended ? "Job suspended" : "Job resumed");
    }
}

/* The interim condition, and the last one as soon as no pod is left that could change anything.
 * True if that is now. */
static bool job_say_end(struct job *j, bool is_over)
{
    bool is_good = j->end.type != NULL && strcmp(j->end.type, "SuccessCriteriaMet") == 0;
    struct condition end = {.type = j->end.type,
                            .status = "True",
                            .reason = j->end.type == NULL ? NULL : j->end.reason.data,
                            .message = j->end.message,
                            .second_time = "lastProbeTime"};

    if (j->end.type == NULL) {
        return false;
    }
    condition_set(j->s, j->status, &end);
    if (!is_over) {
        return false;
    }
    /* A suspended job can finish without having started. The API server wants a start time all the
     * same, except since 1.34 of a job without work. */
    if (!kube_json_is_set(kube_json_get(j->status, "startTime")) &&
        (j->completions != 0 || kube_gates_minor(controllers_config(j->s)->gates) < 34)) {
        edit_time(&j->s->edit, j->status, "startTime", sync_now_s(j->s));
    }
    end.type = is_good ? "Complete" : "Failed";
    condition_set(j->s, j->status, &end);
    if (is_good) {
        edit_time(&j->s->edit, j->status, "completionTime", sync_now_s(j->s));
    }
    return true;
}

static void
job_write_indexes(struct job *j, const char *name, const struct index_set *set, bool if_empty)
{
    if (set->count > 0 || if_empty) {
        edit_text(&j->s->edit, j->status, name, index_set_print(j->s, set));
    } else {
        kube_json_remove(j->status, name);
    }
}

static void job_write_counts(struct job *j)
{
    /* They are deleted right away, unless that has been tried in vain. */
    int64_t ending = j->end.type == NULL || control_is_stuck(j->s) ? 0 : j->n_active;

    edit_count(&j->s->edit, j->status, "active", j->n_active - ending);
    edit_int(&j->s->edit, j->status, "ready", ending > 0 ? 0 : j->n_ready);
    edit_int(&j->s->edit, j->status, "terminating", j->n_terminating + ending);
    if (j->is_indexed) {
        edit_count(&j->s->edit, j->status, "succeeded", j->done.count);
        job_write_indexes(j, "completedIndexes", &j->done, false);
        if (j->has_index_limit) {
            job_write_indexes(j, "failedIndexes", &j->failed_indexes, true);
        }
    }
}

static struct control_effect *job_write_status(struct job *j, bool is_over)
{
    struct control_effect *e = status_update(j->s, "jobs", j->object, j->status);

    if (!is_over || e == NULL) {
        return e;
    }
    if (strcmp(j->end.type, "SuccessCriteriaMet") == 0) {
        if (j->completions >= 0 && j->succeeded > j->completions) {
            control_event(j->s, j->object, "Warning", "TooManySucceededPods",
                          "More pods have succeeded than spec.completions asks for");
        }
        control_event_done(j->s, e, j->object, "Completed", "Job completed");
    } else {
        control_event(j->s, j->object, "Warning", j->end.reason.data, "%.*s",
                      PRINT_VIEW(j->end.message));
    }
    return e;
}

void job_track(struct job *j)
{
    struct control_sync *s = j->s;
    struct uids tracked = job_tracked(j);
    struct job_pod **go = arena_calloc(s->arena, j->n_pods + 1, sizeof(void *));
    struct control_effect *status;
    size_t n_go = 0;
    bool is_over;

    if (go == NULL || s->edit.failed) {
        s->edit.failed = true;
        return;
    }
    job_settle(j, &tracked, "succeeded");
    job_settle(j, &tracked, "failed");
    for (size_t i = 0; i < j->n_pods && n_go < JOB_BURST; i++) {
        if (j->pods[i].pod.facts.is_job_tracked && job_list(j, &j->pods[i])) {
            go[n_go++] = &j->pods[i];
        }
    }
    job_say_suspended(j);
    is_over = job_say_end(j, tracked.n == 0 && j->n_active == 0 && j->n_terminating == 0 &&
                                 !s->is_overlapping);
    job_write_counts(j);
    status = job_write_status(j, is_over);
    for (size_t i = 0; i < n_go; i++) {
        go[i]->release = control_after(s, job_release(s, &go[i]->pod),
                                       go[i]->part == JOB_POD_COUNTED ? NULL : status);
    }
    if (j->end.type != NULL) {
        job_delete_active(j, status);
    }
}
