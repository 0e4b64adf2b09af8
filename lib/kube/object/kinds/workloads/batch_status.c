/* Validation of a job's status. Other controllers may write it (spec.managedBy), so what clients
 * rely on is checked. Most rules apply only if the update changes one of their fields. */
#include <stdio.h>

#include "kube/object/kinds/workloads/batch_int.h"
#include "kube/object/kinds/status.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/versions.h"

/* Conditions that are True, as bits in the order of `types`. */
enum {
    FAILED = 1 << 0,
    COMPLETE = 1 << 1,
    FAILURE_TARGET = 1 << 2,
    CRITERIA_MET = 1 << 3,
    SUSPENDED = 1 << 4,
    FINISHED = FAILED | COMPLETE,
};

static const char *const types[] = {"Failed", "Complete", "FailureTarget", "SuccessCriteriaMet",
                                    "Suspended"};

struct update {
    const struct check *status;
    yyjson_mut_val *spec;
    unsigned now;
    unsigned before;
};

static unsigned conditions_of(yyjson_mut_val *status)
{
    unsigned bits = 0;

    JSON_EACH(condition, kube_json_get(status, "conditions")) {
        for (size_t i = 0; i < ARRAY_LEN(types); i++) {
            if (kube_json_is(condition, "type", types[i]) &&
                kube_json_is(condition, "status", "True")) {
                bits |= 1U << i;
            }
        }
    }
    return bits;
}

static bool changes(const struct update *u, const char *name)
{
    return !check_equal(u->status, kube_json_get(u->status->object, name),
                        kube_json_get(u->status->old, name));
}

static bool flips(const struct update *u, unsigned bits)
{
    return ((u->now ^ u->before) & bits) != 0;
}

static bool has(const struct update *u, const char *name)
{
    return kube_json_is_set(kube_json_get(u->status->object, name));
}

static int64_t count_of(const struct update *u, const char *name)
{
    return kube_json_get_int(u->status->object, name, 0);
}

static void say(const struct update *u, const char *name, const char *why)
{
    pod_say_json(u->status, name, kube_json_get(u->status->object, name), why);
}

static void say_conditions(const struct update *u, const char *why)
{
    check_say(u->status, "conditions", kube_bad_omitted(), why);
}

static void check_conditions(const struct update *u)
{
    static const struct {
        unsigned with;
        unsigned without;
        const char *why;
    } wrong[] = {
        {COMPLETE | FAILED, 0, "cannot set Complete=True and Failed=true conditions"},
        {COMPLETE | FAILURE_TARGET, 0,
         "cannot set Complete=True and FailureTarget=true conditions"},
        {FAILED, FAILURE_TARGET,
         "cannot set Failed=True condition without the FailureTarget=true condition"},
        {COMPLETE, CRITERIA_MET,
         "cannot set Complete=True condition without the SuccessCriteriaMet=true condition"},
        {CRITERIA_MET | FAILED, 0, "cannot set SuccessCriteriaMet=True and Failed=true conditions"},
        {CRITERIA_MET | FAILURE_TARGET, 0,
         "cannot set SuccessCriteriaMet=True and FailureTarget=true conditions"},
    };
    char why[80];

    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        unsigned bits = wrong[i].with | wrong[i].without;

        if (flips(u, bits) && (u->now & bits) == wrong[i].with) {
            say_conditions(u, wrong[i].why);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        unsigned bit = 1U << i;

        if (bit != SUSPENDED && (u->before & ~u->now & bit) != 0) {
            (void)snprintf(why, sizeof why, "cannot disable the %s%s=True condition",
                           bit == CRITERIA_MET ? "" : "terminal ", types[i]);
            say_conditions(u, why);
        }
    }
    if ((u->before & (COMPLETE | CRITERIA_MET)) == COMPLETE && (u->now & CRITERIA_MET) != 0) {
        say_conditions(
            u, "cannot set SuccessCriteriaMet=True for Job already has Complete=true conditions");
    }
}

static void check_times(const struct update *u)
{
    static const char start[] = "startTime";
    static const char end[] = "completionTime";
    const struct check *status = u->status;
    bool is_complete = (u->now & COMPLETE) != 0;

    if ((flips(u, COMPLETE) || changes(u, end)) && has(u, end) != is_complete) {
        if (is_complete) {
            check_need(status, end, "completionTime is required for Complete jobs");
        } else {
            say(u, end, "cannot set completionTime when there is no Complete=True condition");
        }
    }
    if ((changes(u, start) || changes(u, end)) && has(u, start) && has(u, end) &&
        kube_json_get_time(status->object, end) < kube_json_get_time(status->object, start)) {
        say(u, end, "completionTime cannot be set before startTime");
    }
    if (has(u, end) && kube_json_is_set(kube_json_get(status->old, end)) && changes(u, end)) {
        say(u, end, "completionTime cannot be mutated");
    }
    /* A resumed job starts anew. Kubernetes 1.32 refuses that, even from its own controller. */
    if (kube_json_is_set(kube_json_get(status->old, start)) && changes(u, start) &&
        !kube_json_get_bool(u->spec, "suspend") && (u->before & SUSPENDED) == 0) {
        if (check_since(status, 36)) {
            say(u, start, "field is immutable for unsuspended job once set");
        } else {
            check_need(status, start, "startTime cannot be removed for unsuspended job");
        }
    }
}

static void check_finished(const struct update *u)
{
    static const char name[] = "uncountedTerminatedPods";
    yyjson_mut_val *uncounted = kube_json_get(u->status->object, name);
    bool is_new = (u->before & FINISHED) == 0;
    bool needs_no_start = check_since(u->status, 34) && kube_json_get_bool(u->spec, "suspend") &&
                          kube_json_get_int(u->spec, "completions", -1) == 0;

    if ((is_new || changes(u, "active")) && count_of(u, "active") > 0) {
        say(u, "active", "active>0 is invalid for finished job");
    }
    if ((is_new || changes(u, "startTime")) && !has(u, "startTime") && !needs_no_start) {
        check_need(u->status, "startTime", "startTime is required for finished job");
    }
    if ((is_new || changes(u, name)) && !kube_json_is_empty(uncounted)) {
        say(u, name, "uncountedTerminatedPods needs to be empty for finished job");
    }
    if ((is_new || changes(u, "terminating")) && count_of(u, "terminating") > 0) {
        say(u, "terminating", "terminating>0 is invalid for finished job");
    }
}

static void check_counts(const struct update *u)
{
    /* The completions of such a job can be scaled down. */
    bool is_elastic = kube_json_is(u->spec, "completionMode", "Indexed") &&
                      kube_json_get_int(u->spec, "completions", -1) ==
                          kube_json_get_int(u->spec, "parallelism", -1);

    if ((changes(u, "ready") || changes(u, "active")) && has(u, "ready") &&
        count_of(u, "ready") > count_of(u, "active")) {
        say(u, "ready", "cannot set more ready pods than active");
    }
    if (count_of(u, "failed") < kube_json_get_int(u->status->old, "failed", 0)) {
        check_say(u->status, "failed", kube_bad_int(count_of(u, "failed")),
                  "cannot decrease the failed counter");
    }
    if (!is_elastic &&
        count_of(u, "succeeded") < kube_json_get_int(u->status->old, "succeeded", 0)) {
        check_say(u->status, "succeeded", kube_bad_int(count_of(u, "succeeded")),
                  "cannot decrease the succeeded counter");
    }
}

/* `seen` is shared by both lists. */
static void check_uncounted_pod(const struct check *item, void *seen)
{
    struct check both = *item;

    both.seen = seen;
    if (yyjson_mut_get_len(item->object) == 0) {
        pod_say_here(item, kube_bad_string(view_str("")), "must not be empty");
    } else {
        check_item_once(&both);
    }
}

static void check_uncounted(const struct check *status)
{
    struct kube_path path;
    struct check uncounted;
    struct kube_keymap seen;

    check_enter(status, "uncountedTerminatedPods", &path, &uncounted);
    kube_keymap_init(&seen);
    check_each(&uncounted, "succeeded", check_uncounted_pod, &seen);
    check_each(&uncounted, "failed", check_uncounted_pod, &seen);
    kube_keymap_fini(&seen);
}

static void check_indexes(const struct update *u)
{
    static const char completed[] = "completedIndexes";
    static const char failed[] = "failedIndexes";
    const struct check *status = u->status;
    int64_t completions = kube_json_get_int(u->spec, "completions", -1);
    bool has_limit = kube_json_is_set(kube_json_get(u->spec, "backoffLimitPerIndex"));
    int64_t shared;

    if (changes(u, completed) && completions >= 0) {
        job_check_indexes(status, completed, completions);
    }
    if (changes(u, failed) && completions >= 0 && has_limit) {
        job_check_indexes(status, failed, completions);
    }
    if (changes(u, completed) && has(u, completed) &&
        !kube_json_is(u->spec, "completionMode", "Indexed")) {
        say(u, completed, "cannot set non-empty completedIndexes when non-indexed completion mode");
    }
    if (changes(u, failed) && has(u, failed) && !has_limit) {
        say(u, failed, "cannot set non-null failedIndexes when backoffLimitPerIndex is null");
    }
    if (!changes(u, completed) && !changes(u, failed)) {
        return;
    }
    shared = job_shared_index(pod_text(status->object, completed), pod_text(status->object, failed),
                              completions);
    if (shared >= 0) {
        pod_say(status, failed, kube_bad_string(pod_text(status->object, failed)),
                "failedIndexes and completedIndexes overlap at index: %lld", (long long)shared);
    }
}

void job_check_status(const struct check *status, yyjson_mut_val *job)
{
    const struct update u = {.status = status,
                             .spec = kube_json_get(job, "spec"),
                             .now = conditions_of(status->object),
                             .before = conditions_of(status->old)};

    check_uncounted(status);
    check_conditions(&u);
    check_times(&u);
    if ((u.now & FINISHED) != 0) {
        check_finished(&u);
    }
    check_indexes(&u);
    check_counts(&u);
}
