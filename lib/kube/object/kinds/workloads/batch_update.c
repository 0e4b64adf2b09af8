/* Validation of job updates: how many pods run may change and, while the job is suspended, where
 * they run and what they request. */
#include "kube/object/kinds/workloads/batch_int.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/meta/condition.h"

/* The scheduling directives of a job may change until it starts. */
static yyjson_mut_val *
with_directives(struct kube_edit *e, yyjson_mut_val *template, yyjson_mut_val *from)
{
    static const char *const of_pod[] = {"nodeSelector", "tolerations", "schedulingGates"};
    static const char *const of_metadata[] = {"annotations", "labels"};
    yyjson_mut_val *copy = kube_json_copy(e->doc, template);
    yyjson_mut_val *pod = kube_json_get(copy, "spec");
    yyjson_mut_val *from_pod = kube_json_get(from, "spec");
    yyjson_mut_val *affinity = kube_json_get(from_pod, "affinity");
    yyjson_mut_val *metadata = copy == NULL ? NULL : edit_object(e, copy, "metadata");

    for (size_t i = 0; i < ARRAY_LEN(of_pod); i++) {
        edit_copy(e, pod, of_pod[i], kube_json_get(from_pod, of_pod[i]));
    }
    for (size_t i = 0; i < ARRAY_LEN(of_metadata); i++) {
        edit_copy(e, metadata, of_metadata[i],
                  kube_json_get(kube_json_get(from, "metadata"), of_metadata[i]));
    }
    if (affinity != NULL || kube_json_get(pod, "affinity") != NULL) {
        edit_copy(e, edit_object(e, pod, "affinity"), "nodeAffinity",
                  kube_json_get(affinity, "nodeAffinity"));
    }
    if (affinity == NULL && kube_json_is_empty(kube_json_get(pod, "affinity"))) {
        (void)yyjson_mut_obj_remove_key(pod, "affinity");
    }
    return e->failed ? NULL : copy;
}

static bool has_started(yyjson_mut_val *job)
{
    return !kube_json_get_bool(kube_json_get(job, "spec"), "suspend") ||
           kube_json_is_set(kube_json_get(kube_json_get(job, "status"), "startTime"));
}

static bool is_at_rest(yyjson_mut_val *job)
{
    return kube_json_get_bool(kube_json_get(job, "spec"), "suspend") &&
           (!has_started(job) || kube_condition_is_true(job, "Suspended")) &&
           kube_json_get_int(kube_json_get(job, "status"), "active", 0) == 0;
}

static yyjson_mut_val *
with_resources(struct kube_edit *e, yyjson_mut_val *pod, yyjson_mut_val *from)
{
    static const char *const lists[] = {"containers", "initContainers"};
    yyjson_mut_val *copy = kube_json_copy(e->doc, pod);

    e->failed = e->failed || copy == NULL;
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(from, lists[i]));

        JSON_EACH(container, kube_json_get(copy, lists[i])) {
            edit_copy(e, container, "resources",
                      kube_json_get(yyjson_mut_arr_iter_next(&it), "resources"));
        }
    }
    return copy;
}

/* The template is shown in JSON, not as Go's structs. */
static void check_job_template(const struct check *job, yyjson_mut_val *old_job)
{
    struct kube_edit e = {.doc = job->change->doc, .change = job->change};
    yyjson_mut_val *template = kube_json_get(job->object, "template");
    yyjson_mut_val *old = kube_json_get(kube_json_get(old_job, "spec"), "template");

    if (check_gate(job, KUBE_GATE_MutableSchedulingDirectivesForSuspendedJobs)
            ? is_at_rest(old_job)
            : !has_started(old_job)) {
        old = with_directives(&e, old, template);
        if (old == NULL) {
            job->errors->failed = true;
            return;
        }
    }
    if (check_gate(job, KUBE_GATE_MutablePodResourcesForSuspendedJobs) && is_at_rest(old_job)) {
        yyjson_mut_val *pod = kube_json_get(template, "spec");

        if (!check_equal(job, pod, with_resources(&e, kube_json_get(old, "spec"), pod))) {
            pod_say_json(job, "template.spec", pod, CHECK_IMMUTABLE);
        }
        job->errors->failed = job->errors->failed || e.failed;
    } else if (!check_equal(job, template, old)) {
        pod_say_json(job, "template", template, CHECK_IMMUTABLE);
    }
}

/* The completions of an indexed job may change together with its parallelism. */
static void check_completions(const struct check *job, yyjson_mut_val *old)
{
    yyjson_mut_val *completions = kube_json_get(job->object, "completions");

    if (!kube_json_is(job->object, "completionMode", "Indexed")) {
        check_immutable(job, old, "completions");
    } else if (kube_json_is_set(completions) &&
               !check_equal(job, completions, kube_json_get(old, "completions")) &&
               !check_equal(job, completions, kube_json_get(job->object, "parallelism"))) {
        check_say(job, "completions", kube_bad_int(yyjson_mut_get_sint(completions)),
                  "can only be modified in tandem with spec.parallelism");
    }
}

void job_validate_update(const struct kube_change *change,
                         yyjson_mut_val *object,
                         yyjson_mut_val *old_object,
                         struct kube_errors *errors)
{
    static const char *const fixed[] = {"completionMode", "podFailurePolicy",
                                        "backoffLimitPerIndex", "managedBy", "successPolicy"};
    struct kube_path path;
    struct check job = job_enter(change, object, errors, &path);
    yyjson_mut_val *old = kube_json_get(old_object, "spec");

    check_completions(&job, old);
    check_immutable(&job, old, "selector");
    check_job_template(&job, old_object);
    for (size_t i = 0; i < ARRAY_LEN(fixed); i++) {
        check_immutable(&job, old, fixed[i]);
    }
}
