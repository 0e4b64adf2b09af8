/* What makes jobs valid. */
#include <stdio.h>
#include <string.h>

#include "kube/object/kinds/workloads/batch_int.h"
#include "kube/object/select/label_selector.h"

bool job_has_container(const struct check *job, struct kvs_view name)
{
    static const char *const lists[] = {"containers", "initContainers"};
    yyjson_mut_val *pod = kube_json_get(kube_json_get(job->object, "template"), "spec");

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(pod, lists[i]));
        yyjson_mut_val *container;

        while ((container = yyjson_mut_arr_iter_next(&it)) != NULL) {
            if (view_equal(pod_text(container, "name"), name)) {
                return true;
            }
        }
    }
    return false;
}

static void check_job_restarts(const struct check *template, bool has_policy)
{
    static const char *const restarts[] = {"OnFailure", "Never"};
    struct kube_path path;
    struct check pod;

    check_enter(template, "spec", &path, &pod);
    if (kube_json_is(pod.object, "restartPolicy", "Always")) {
        check_need(&pod, "restartPolicy", "valid values: \"OnFailure\", \"Never\"");
    } else if (has_policy && kube_json_is(pod.object, "restartPolicy", "OnFailure")) {
        check_say(&pod, "restartPolicy", kube_bad_string(view_str("OnFailure")),
                  "only \"Never\" is supported when podFailurePolicy is specified");
    } else {
        check_one_of(&pod, "restartPolicy", restarts, ARRAY_LEN(restarts));
    }
}

/* --- indexed jobs ----------------------------------------------------------------------------- */

/* What a status can hold limits how many indexes there may be. */
enum { INDEXES_MANY = 100000, INDEXES_AT_A_TIME = 10000 };

static int64_t number_of(const struct check *job, const char *name)
{
    return kube_json_get_int(job->object, name, 0);
}

static void check_many_indexes(const struct check *job)
{
    static const char *const names[] = {"parallelism", "maxFailedIndexes"};

    if (!kube_json_is_set(kube_json_get(job->object, "maxFailedIndexes"))) {
        check_need(job, "maxFailedIndexes", "must be specified when completions is above 100000");
    }
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (number_of(job, names[i]) > INDEXES_AT_A_TIME) {
            check_say(job, names[i], kube_bad_int(number_of(job, names[i])),
                      "must be less than or equal to 10000 when completions are above 100000 and "
                      "used with backoff limit per index");
        }
    }
}

static void check_indexed(const struct check *job)
{
    bool has_completions = kube_json_is_set(kube_json_get(job->object, "completions"));
    int64_t failed = number_of(job, "maxFailedIndexes");

    if (!has_completions) {
        check_need(job, "completions", "when completion mode is Indexed");
    }
    if (number_of(job, "parallelism") > INDEXES_MANY) {
        check_say(job, "parallelism", kube_bad_int(number_of(job, "parallelism")),
                  "must be less than or equal to 100000 when completion mode is Indexed");
    }
    if (has_completions && kube_json_is_set(kube_json_get(job->object, "maxFailedIndexes")) &&
        failed > number_of(job, "completions")) {
        check_say(job, "maxFailedIndexes", kube_bad_int(failed),
                  "must be less than or equal to completions");
    }
    if (failed > INDEXES_MANY) {
        check_say(job, "maxFailedIndexes", kube_bad_int(failed),
                  "must be less than or equal to 100000");
    }
    if (number_of(job, "completions") > INDEXES_MANY &&
        kube_json_is_set(kube_json_get(job->object, "backoffLimitPerIndex"))) {
        check_many_indexes(job);
    }
}

static void check_not_indexed(const struct check *job)
{
    static const char *const names[] = {"backoffLimitPerIndex", "maxFailedIndexes"};

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (kube_json_is_set(kube_json_get(job->object, names[i]))) {
            check_say(job, names[i], kube_bad_int(number_of(job, names[i])),
                      "requires indexed completion mode");
        }
    }
}

/* --- the specification ------------------------------------------------------------------------ */

/* A domain and a path: who sees to the job instead of the controller. */
static void check_manager(const struct check *job)
{
    enum { LONGEST = 63 };
    struct kvs_view name = pod_text(job->object, "managedBy");
    struct kube_path path = kube_path_child(job->path, "managedBy");
    const char *slash = memchr(name.data, '/', name.len);
    size_t domain = slash == NULL ? 0 : (size_t)(slash - (const char *)name.data);
    struct kube_name_messages messages;

    if (!yyjson_mut_is_str(kube_json_get(job->object, "managedBy"))) {
        return;
    }
    if (name.len == 0) {
        kube_errors_required(job->errors, &path, "");
    } else if (slash == NULL || domain == 0 || domain + 1 == name.len) {
        check_say(job, "managedBy", kube_bad_string(name),
                  "must be a domain-prefixed path (such as \"acme.io/foo\")");
    } else if (!kube_name_dns1123_subdomain(view_make(name.data, domain), &messages)) {
        kube_errors_names(job->errors, &path, view_make(name.data, domain), &messages);
    }
    if (name.len > LONGEST) {
        kube_errors_too_long(job->errors, &path, LONGEST);
    }
}

static void check_replacement(const struct check *job, bool has_policy)
{
    static const char *const policies[] = {"Failed", "TerminatingOrFailed"};

    pod_one_of(job, "podReplacementPolicy", policies, has_policy ? 1 : ARRAY_LEN(policies));
}

void job_check_spec(const struct check *job)
{
    static const char *const counts[] = {"parallelism",
                                         "completions",
                                         "activeDeadlineSeconds",
                                         "backoffLimit",
                                         "ttlSecondsAfterFinished",
                                         "backoffLimitPerIndex",
                                         "maxFailedIndexes"};
    static const char *const modes[] = {"NonIndexed", "Indexed"};
    bool has_policy = yyjson_mut_is_obj(kube_json_get(job->object, "podFailurePolicy"));
    struct kube_path path;
    struct check template;

    for (size_t i = 0; i < ARRAY_LEN(counts); i++) {
        check_not_negative(job, counts[i]);
    }
    if (kube_json_is_set(kube_json_get(job->object, "maxFailedIndexes")) &&
        !kube_json_is_set(kube_json_get(job->object, "backoffLimitPerIndex"))) {
        check_need(job, "backoffLimitPerIndex", "when maxFailedIndexes is specified");
    }
    check_manager(job);
    pod_one_of(job, "completionMode", modes, ARRAY_LEN(modes));
    if (kube_json_is(job->object, "completionMode", "Indexed")) {
        check_indexed(job);
    } else if (kube_json_is(job->object, "completionMode", "NonIndexed") ||
               !kube_json_is_set(kube_json_get(job->object, "completionMode"))) {
        check_not_indexed(job);
    }
    job_check_failure_policy(job);
    job_check_success_policy(job);
    check_replacement(job, has_policy);
    check_enter(job, "template", &path, &template);
    check_template(&template);
    check_job_restarts(&template, has_policy);
}

/* --- jobs ------------------------------------------------------------------------------------- */

static void check_own_label(const struct check *labels, const char *key, struct kvs_view expected)
{
    struct kube_path path = kube_path_key(labels->path, view_str(key));
    yyjson_mut_val *value = kube_json_get(labels->object, key);
    struct buf map;
    char why[300];

    (void)snprintf(why, sizeof why, "must be '%.*s'", (int)expected.len,
                   expected.len == 0 ? "" : (const char *)expected.data);
    if (value == NULL) {
        kube_errors_required(labels->errors, &path, why);
    } else if (!view_equal(kube_json_str(value), expected)) {
        buf_init(&map);
        check_print_map(&map, labels->object);
        if (map.failed) {
            labels->errors->failed = true;
        } else {
            kube_errors_invalid(labels->errors, &path, kube_bad_text(buf_view(&map)), why);
        }
        buf_fini(&map);
    }
}

/* The server selects a job's pods by the job's uid, unless the client does it. */
static void check_own_selector(const struct check *job, yyjson_mut_val *metadata)
{
    struct kvs_view uid = pod_text(metadata, "uid");
    struct kvs_view name = pod_text(metadata, "name");
    const struct kube_label own[] = {{view_str("controller-uid"), uid},
                                     {view_str("job-name"), name},
                                     {view_str("batch.kubernetes.io/controller-uid"), uid},
                                     {view_str("batch.kubernetes.io/job-name"), name}};
    yyjson_mut_val *old = kube_json_get(kube_json_get(job->change->old, "spec"), "template");
    yyjson_mut_val *had = kube_json_get(kube_json_get(old, "metadata"), "labels");
    /* A stored job needs the labels with a prefix only if it has them. */
    bool is_prefixed = old == NULL || (kube_json_get_view(had, own[2].key) != NULL &&
                                       kube_json_get_view(had, own[3].key) != NULL);
    size_t n = is_prefixed ? ARRAY_LEN(own) : 2;
    struct kube_path path[3];
    struct check at[3];
    struct kube_label_selector selector;
    struct buf text;
    int err;

    check_enter(job, "template", &path[0], &at[0]);
    check_enter(&at[0], "metadata", &path[1], &at[1]);
    check_enter(&at[1], "labels", &path[2], &at[2]);
    for (size_t i = 0; i < n; i++) {
        check_own_label(&at[2], own[i].key.data, own[i].value);
    }
    err = kube_label_selector_read(kube_json_get(job->object, "selector"), &selector, NULL);
    if (err != 0) {
        job->errors->failed = job->errors->failed || err == KVS_E_NOMEM;
        return;
    }
    if (!kube_label_selector_matches_labels(&selector, own, n)) {
        buf_init(&text);
        check_print_selector(&text, kube_json_get(job->object, "selector"));
        check_say_text(job, "selector", &text, "`selector` not auto-generated");
    }
    kube_label_selector_fini(&selector);
}

/* A pod of an indexed job is called after job and index, and that is its host name. */
static void check_host_name(const struct check *job, yyjson_mut_val *metadata)
{
    struct kube_path path = kube_path_root("metadata");
    struct check at = *job;
    struct kvs_view name = pod_text(metadata, "name");
    struct kube_name_messages messages;
    int64_t completions = number_of(job, "completions");
    char host[300];

    at.path = &path;
    (void)snprintf(host, sizeof host, "%.*s-%lld", (int)name.len, (const char *)name.data,
                   (long long)(completions - 1));
    if (kube_json_is(job->object, "completionMode", "Indexed") && completions > 0 &&
        !kube_name_dns1123_label(view_str(host), &messages)) {
        pod_say(&at, "name", kube_bad_string(name),
                "will not able to create pod with invalid DNS label: %s", host);
    }
}

struct check job_enter(const struct kube_change *change,
                       yyjson_mut_val *object,
                       struct kube_errors *errors,
                       struct kube_path *path)
{
    *path = kube_path_root("spec");
    return (struct check){.change = change,
                          .errors = errors,
                          .path = path,
                          .object = kube_json_get(object, "spec"),
                          .old = kube_json_get(change->old, "spec")};
}

void job_validate(const struct kube_change *change,
                  yyjson_mut_val *object,
                  struct kube_errors *errors)
{
    struct kube_path path;
    struct check job = job_enter(change, object, errors, &path);
    struct kube_path selector_path = kube_path_child(&path, "selector");
    yyjson_mut_val *selector = kube_json_get(job.object, "selector");
    yyjson_mut_val *metadata = kube_json_get(object, "metadata");

    if (!kube_json_get_bool(job.object, "manualSelector") && kube_json_is_set(selector)) {
        check_own_selector(&job, metadata);
    }
    job_check_spec(&job);
    if (!kube_json_is_set(selector)) {
        check_need(&job, "selector", "");
    }
    kube_label_selector_validate(selector, false, &selector_path, errors);
    check_selector_matches(&job, NULL);
    if (change->old == NULL) {
        check_host_name(&job, metadata);
    }
}
