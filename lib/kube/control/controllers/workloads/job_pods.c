/* Pods of a job: how many, when, and under which index. */
#include "base/backoff.h"
#include "kube/control/controllers/workloads/job_int.h"

#include <stdlib.h>
#include <string.h>

#include "base/view.h"
#include "kube/control/controllers/claim.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/template.h"
#include "kube/object/meta/object_meta.h"

/* --- after failures --------------------------------------------------------------------------- */

enum { BACKOFF_MIN_S = 10, BACKOFF_MAX_S = 600 };

/* True if it is too early for a pod after `failures` in a row, the last at `last_s`; the job is
 * looked at again when it is time. */
static bool job_backs_off(struct job *j, int64_t failures, int64_t last_s)
{
    int64_t wait_s =
        backoff_after(failures > 1 ? (uint64_t)failures - 1 : 0, BACKOFF_MIN_S, BACKOFF_MAX_S);

    if (failures == 0 || sync_now_s(j->s) >= last_s + wait_s) {
        return false;
    }
    sync_again_at(j->s, last_s + wait_s);
    return true;
}

/* Failures since the last success, of any pod. */
static bool job_is_failing(struct job *j)
{
    int64_t success_s = 0;
    int64_t failure_s = 0;
    int64_t failures = 0;

    for (size_t i = 0; i < j->n_pods; i++) {
        int64_t end_s = job_pod_end_s(&j->pods[i].pod);

        if (j->pods[i].pod.phase == POD_SUCCEEDED && end_s > success_s) {
            success_s = end_s;
        }
    }
    for (size_t i = 0; i < j->n_pods; i++) {
        int64_t end_s = job_pod_end_s(&j->pods[i].pod);

        if (j->pods[i].pod.phase == POD_FAILED && end_s > success_s) {
            failures++;
            failure_s = end_s > failure_s ? end_s : failure_s;
        }
    }
    return job_backs_off(j, failures, failure_s);
}

/* --- fewer ------------------------------------------------------------------------------------ */

static struct control_effect *job_delete(struct job *j, const struct pod *pod)
{
    struct control_sync *s = j->s;
    const struct kube_item *item = pod->item;
    struct control_effect *e =
        control_delete(s, "pods", item->namespace, item->name, item->uid, -1, NULL);

    control_event_done(s, e, j->object, "SuccessfulDelete",
                       sync_print(s, "Deleted pod: %.*s", PRINT_VIEW(item->name)).data);
    control_event_failed(s, e, j->object, "FailedDelete", "Error deleting: %M");
    return e;
}

void job_delete_active(struct job *j, struct control_effect *status)
{
    for (size_t i = 0; i < j->n_pods; i++) {
        const struct job_pod *p = &j->pods[i];
        /* The deletion would conflict with the release, but does not need it. */
        bool waits = p->release != NULL && !control_is_stuck(j->s);

        if (pod_is_active(&p->pod)) {
            struct control_effect *e = job_delete(j, &p->pod);

            control_subject(control_after(j->s, e, waits ? p->release : status), p->pod.item->uid);
        }
    }
}

/* The active pods, those first that may go first; in the arena. */
static struct pod *job_active_pods(struct job *j)
{
    struct pod *active = arena_calloc(j->s->arena, (size_t)j->n_active + 1, sizeof *active);
    size_t n = 0;

    if (active == NULL) {
        j->s->edit.failed = true;
        return NULL;
    }
    for (size_t i = 0; i < j->n_pods; i++) {
        if (pod_is_active(&j->pods[i].pod)) {
            active[n++] = j->pods[i].pod;
        }
    }
    pods_sort_for_deletion(j->s, active, n, NULL, 0);
    return active;
}

struct job_place {
    int32_t index;
    size_t at;
};

static int place_order(const void *left, const void *right)
{
    const struct job_place *a = left;
    const struct job_place *b = right;

    if (a->index != b->index) {
        return a->index < b->index ? -1 : 1;
    }
    return a->at < b->at ? -1 : 1;
}

/* An index has one pod, the one that would go last. Moves the others, and those without an index,
 * to the front, and returns how many they are. */
static size_t job_move_surplus(struct job *j, struct pod *active)
{
    size_t n = (size_t)j->n_active;
    struct job_place *places = arena_calloc(j->s->arena, n + 1, sizeof *places);
    struct pod *sorted = arena_calloc(j->s->arena, n + 1, sizeof *sorted);
    size_t surplus = 0;
    size_t kept = 0;

    if (places == NULL || sorted == NULL) {
        j->s->edit.failed = true;
        return 0;
    }
    for (size_t i = 0; i < n; i++) {
        places[i] = (struct job_place){active[i].facts.index, i};
    }
    qsort(places, n, sizeof *places, place_order);
    for (size_t i = 0; i < n; i++) {
        bool has_place = places[i].index >= 0 && places[i].index < j->completions;

        if (!has_place || (i + 1 < n && places[i + 1].index == places[i].index)) {
            sorted[surplus++] = active[places[i].at];
            active[places[i].at].item = NULL;
        }
    }
    for (size_t i = 0; i < n; i++) {
        if (active[i].item != NULL) {
            sorted[surplus + kept++] = active[i];
        }
    }
    memcpy(active, sorted, n * sizeof *active);
    return surplus;
}

/* Pods that were not asked for any more have not failed: they go without being counted. */
static void job_remove(struct job *j, const struct pod *pods, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct control_effect *release =
            pods[i].facts.is_job_tracked ? job_release(j->s, &pods[i]) : NULL;
        struct control_effect *e = control_after(j->s, job_delete(j, &pods[i]), release);

        if ((int64_t)n < j->n_active) {
            control_subject(release, PODS_SURPLUS);
            control_subject(e, PODS_SURPLUS);
        }
    }
}

static void job_shrink(struct job *j, int64_t wanted)
{
    int64_t n = j->n_active - wanted;
    struct pod *active;

    if (j->n_active == 0 || (n <= 0 && !j->is_indexed)) {
        return;
    }
    active = job_active_pods(j);
    if (active != NULL && j->is_indexed) {
        int64_t surplus = (int64_t)job_move_surplus(j, active);

        n = surplus > n ? surplus : n;
    }
    if (active == NULL || n <= 0) {
        return;
    }
    job_remove(j, active, (size_t)(n < JOB_BURST ? n : JOB_BURST));
}

/* --- more ------------------------------------------------------------------------------------- */

/* Containers learn their index from the environment. */
static void job_tell_index(struct control_sync *s, yyjson_mut_val *spec, const char *list)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(kube_json_get(spec, list));
    yyjson_mut_val *container;
    yyjson_mut_val *variable;
    yyjson_mut_val *ref;

    while ((container = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        yyjson_mut_arr_iter names = yyjson_mut_arr_iter_with(kube_json_get(container, "env"));
        bool has = false;

        while ((variable = yyjson_mut_arr_iter_next(&names)) != NULL) {
            has = has || kube_json_is(variable, "name", "JOB_COMPLETION_INDEX");
        }
        if (has) {
            continue;
        }
        variable = edit_new(&s->edit);
        edit_text(&s->edit, variable, "name", VIEW_LITERAL("JOB_COMPLETION_INDEX"));
        ref = edit_object(&s->edit, edit_object(&s->edit, variable, "valueFrom"), "fieldRef");
        edit_text(&s->edit, ref, "apiVersion", VIEW_LITERAL("v1"));
        edit_text(&s->edit, ref, "fieldPath", VIEW_LITERAL("metadata.labels['" JOB_INDEX "']"));
        edit_append(&s->edit, container, "env", variable);
    }
}

static yyjson_mut_val *job_pod_object(struct job *j)
{
    struct control_sync *s = j->s;
    yyjson_mut_val *pod = template_pod(s, &owner_job, j->object, template_of(j->object));
    yyjson_mut_val *spec = kube_json_get(pod, "spec");

    if (pod == NULL) {
        return NULL;
    }
    if (kube_meta_add_finalizer(s->edit.doc, pod, VIEW_LITERAL(JOB_FINALIZER)) != 0) {
        s->edit.failed = true;
    }
    template_generate_name(s, pod, kube_meta_name(j->object));
    if (j->is_indexed) {
        job_tell_index(s, spec, "initContainers");
        job_tell_index(s, spec, "containers");
    }
    return pod;
}

/* The API server cuts a generateName to this length. The index has to survive that. */
enum { GENERATE_NAME_MAX = 58 };

static struct kvs_view job_pod_prefix(struct job *j, struct kvs_view index)
{
    struct kvs_view name = kube_meta_name(j->object);
    size_t room = GENERATE_NAME_MAX - index.len - 2;

    name.len = name.len < room ? name.len : room;
    return sync_print(j->s, "%.*s-%.*s", PRINT_VIEW(name), PRINT_VIEW(index));
}

static void job_set_index(struct job *j, yyjson_mut_val *pod, int32_t index)
{
    struct control_sync *s = j->s;
    yyjson_mut_val *metadata = kube_json_get(pod, "metadata");
    yyjson_mut_val *annotations = edit_object(&s->edit, metadata, "annotations");
    struct kvs_view text = sync_print(s, "%d", index);
    struct kvs_view name = sync_print(s, "%.*s-%d", PRINT_VIEW(kube_meta_name(j->object)), index);
    int64_t last_s;

    edit_map(&s->edit, annotations, VIEW_LITERAL(JOB_INDEX), text);
    edit_map(&s->edit, edit_object(&s->edit, metadata, "labels"), VIEW_LITERAL(JOB_INDEX), text);
    edit_text(&s->edit, kube_json_get(pod, "spec"), "hostname", name);
    template_generate_name(s, pod, job_pod_prefix(j, text));
    if (j->has_index_limit) {
        edit_map(&s->edit, annotations, VIEW_LITERAL(JOB_INDEX_FAILURES),
                 sync_print(s, "%d", job_index_last_failure(j, index, &last_s)));
    }
}

static void job_create(struct job *j, yyjson_mut_val *pod, struct kvs_view subject)
{
    struct control_effect *e = control_create(j->s, "pods", kube_meta_namespace(j->object), pod);

    control_subject(e, subject);
    control_event_done(j->s, e, j->object, "SuccessfulCreate", "Created pod: %N");
    control_event_failed(j->s, e, j->object, "FailedCreate", "Error creating: %M");
}

/* Indexes that have neither succeeded nor failed for good, nor have a pod. */
static struct index_set job_taken_indexes(struct job *j)
{
    int32_t *busy = arena_calloc(j->s->arena, j->n_pods + 1, sizeof *busy);
    struct index_set taken = index_set_join(j->s, &j->done, &j->failed_indexes);
    struct index_set more;
    size_t n = 0;

    if (busy == NULL) {
        j->s->edit.failed = true;
        return taken;
    }
    for (size_t i = 0; i < j->n_pods; i++) {
        const struct pod *pod = &j->pods[i].pod;
        bool is_ending = pod->item->is_deleting && !pod_is_finished(pod);

        if (j->pods[i].index >= 0 && (pod_is_active(pod) || (j->waits_for_end && is_ending))) {
            busy[n++] = j->pods[i].index;
        }
    }
    more = index_set_of(j->s, busy, n);
    return index_set_join(j->s, &taken, &more);
}

/* Indexes start in order. One that has been refused for so long, or has been overtaken already,
 * only gets a place that no other wants. */
enum { INDEX_PATIENCE_MS = 10000 };

/* Goes through the indexes that come last, or the others. Returns how many of `n` places are left.
 */
static int64_t job_create_indexed(
    struct job *j, yyjson_mut_val *pod, const struct index_set *taken, int64_t n, bool are_last)
{
    int64_t index = 0;

    for (size_t i = 0; i <= taken->n_spans && n > 0; i++) {
        int64_t end = i < taken->n_spans ? taken->spans[i].first : j->completions;
        bool yields = i < taken->n_spans || j->s->stuck_ms >= INDEX_PATIENCE_MS;

        for (; index < end && n > 0 && !j->s->edit.failed; index++) {
            struct kvs_view subject = sync_print(j->s, "%lld", (long long)index);
            int64_t last_s = 0;
            int32_t failures =
                j->has_index_limit ? job_index_last_failure(j, (int32_t)index, &last_s) : 0;

            if ((yields && control_was_refused(j->s, subject)) != are_last ||
                job_backs_off(j, failures, last_s)) {
                continue;
            }
            if (control_may_create(j->s, subject)) {
                job_set_index(j, pod, (int32_t)index);
                job_create(j, pod, subject);
            }
            n--;
        }
        index = i < taken->n_spans ? (int64_t)taken->spans[i].last + 1 : index;
    }
    return n;
}

static void job_grow(struct job *j, int64_t n)
{
    yyjson_mut_val *pod;

    if (!j->has_index_limit && job_is_failing(j)) {
        return;
    }
    pod = job_pod_object(j);
    n = n < JOB_BURST ? n : JOB_BURST;
    if (pod == NULL) {
        return;
    }
    if (j->is_indexed) {
        struct index_set taken = job_taken_indexes(j);

        n = job_create_indexed(j, pod, &taken, n, false);
        (void)job_create_indexed(j, pod, &taken, n, true);
        return;
    }
    for (int64_t i = 0; i < n && control_may_create(j->s, PODS_MISSING); i++) {
        job_create(j, pod, PODS_MISSING);
    }
}

/* --- how many --------------------------------------------------------------------------------- */

static int64_t job_wanted_pods(const struct job *j)
{
    int64_t missing = j->completions - j->succeeded;

    if (j->is_suspended) {
        return 0;
    }
    if (j->completions < 0) {
        /* One success says that the work is done: others may finish theirs. */
        return j->succeeded > 0 ? j->n_active : j->parallelism;
    }
    missing = missing < 0 ? 0 : missing;
    return missing < j->parallelism ? missing : j->parallelism;
}

void job_manage(struct job *j)
{
    int64_t wanted = job_wanted_pods(j);
    int64_t present = j->n_active + (j->waits_for_end ? j->n_terminating : 0);

    job_shrink(j, wanted);
    if (present < wanted) {
        job_grow(j, wanted - present);
    }
}
