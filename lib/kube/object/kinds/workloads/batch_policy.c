/* Validation of a job's failure and success policies. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kube/object/kinds/workloads/batch_int.h"

/* A required string among `supported`; `missing` is the message if it is empty. */
static void check_known(const struct check *c,
                        const char *name,
                        const char *const *supported,
                        size_t n,
                        const char *missing)
{
    if (pod_text(c->object, name).len == 0) {
        check_need(c, name, missing);
    } else {
        check_one_of(c, name, supported, n);
    }
}

/* --- failure ---------------------------------------------------------------------------------- */

static void say_list(const struct check *c, const char *name, const char *why)
{
    yyjson_mut_val *list = kube_json_get(c->object, name);

    if (list == NULL) {
        check_say(c, name, kube_bad_text(view_str("[]int32(nil)")), why);
    } else {
        pod_say_json(c, name, list, why);
    }
}

static void check_code(const struct check *code, void *ctx)
{
    const struct check *rule = ctx;
    int64_t number = yyjson_mut_get_sint(code->object);
    char text[24];

    if (number == 0 && kube_json_is(rule->object, "operator", "In")) {
        kube_errors_invalid(code->errors, code->path, kube_bad_int(number),
                            "must not be 0 for the In operator");
    }
    (void)snprintf(text, sizeof text, "%lld", (long long)number);
    if (check_seen_text(code, view_str(text))) {
        kube_errors_duplicate(code->errors, code->path, kube_bad_int(number));
    }
}

static bool is_ordered(yyjson_mut_val *numbers)
{
    int64_t last = INT64_MIN;

    JSON_EACH(number, numbers) {
        if (yyjson_mut_get_sint(number) < last) {
            return false;
        }
        last = yyjson_mut_get_sint(number);
    }
    return true;
}

static void check_exit_codes(const struct check *codes, const struct check *job)
{
    enum { VALUES_MAX = 255 };
    static const char *const operators[] = {"In", "NotIn"};
    yyjson_mut_val *container = kube_json_get(codes->object, "containerName");
    yyjson_mut_val *values = kube_json_get(codes->object, "values");
    struct kube_path path = kube_path_child(codes->path, "values");
    struct check rule = *codes;

    check_known(codes, "operator", operators, ARRAY_LEN(operators),
                "valid values: [\"In\" \"NotIn\"]");
    if (yyjson_mut_is_str(container) && !job_has_container(job, kube_json_str(container))) {
        check_say(codes, "containerName", kube_bad_string(kube_json_str(container)),
                  "must be one of the container or initContainer names in the pod template");
    }
    if (kube_json_is_empty(values)) {
        say_list(codes, "values", "at least one value is required");
    } else if (yyjson_mut_arr_size(values) > VALUES_MAX) {
        kube_errors_too_many(codes->errors, &path, (int)yyjson_mut_arr_size(values), VALUES_MAX);
    }
    check_each(codes, "values", check_code, &rule);
    if (!is_ordered(values)) {
        say_list(codes, "values", "must be ordered");
    }
}

static void check_condition(const struct check *condition, void *ctx)
{
    static const char *const states[] = {"False", "True", "Unknown"};

    (void)ctx;
    check_key(condition, "type");
    check_known(condition, "status", states, ARRAY_LEN(states),
                "valid values: [\"False\" \"True\" \"Unknown\"]");
}

static void check_failure_rule(const struct check *rule, void *ctx)
{
    enum { CONDITIONS_MAX = 20 };
    static const char *const actions[] = {"Count", "FailIndex", "FailJob", "Ignore"};
    const struct check *job = ctx;
    size_t conditions = yyjson_mut_arr_size(kube_json_get(rule->object, "onPodConditions"));
    struct kube_path list = kube_path_child(rule->path, "onPodConditions");
    struct kube_path path;
    struct check codes;

    check_known(rule, "action", actions, ARRAY_LEN(actions),
                "valid values: [\"Count\" \"FailIndex\" \"FailJob\" \"Ignore\"]");
    if (kube_json_is(rule->object, "action", "FailIndex") &&
        !kube_json_is_set(kube_json_get(job->object, "backoffLimitPerIndex"))) {
        check_say(rule, "action", kube_bad_string(view_str("FailIndex")),
                  "requires the backoffLimitPerIndex to be set");
    }
    check_enter(rule, "onExitCodes", &path, &codes);
    if (yyjson_mut_is_obj(codes.object)) {
        check_exit_codes(&codes, job);
    }
    if (conditions > CONDITIONS_MAX) {
        kube_errors_too_many(rule->errors, &list, (int)conditions, CONDITIONS_MAX);
    }
    check_each(rule, "onPodConditions", check_condition, NULL);
    if (yyjson_mut_is_obj(codes.object) == (conditions > 0)) {
        pod_say_here(rule, kube_bad_omitted(),
                     conditions > 0
                         ? "specifying both OnExitCodes and OnPodConditions is not supported"
                         : "specifying one of OnExitCodes and OnPodConditions is required");
    }
}

void job_check_failure_policy(const struct check *job)
{
    enum { RULES_MAX = 20 };
    struct kube_path path;
    struct check policy;
    struct check whole = *job;
    struct kube_path rules;
    size_t n;

    check_enter(job, "podFailurePolicy", &path, &policy);
    rules = kube_path_child(&path, "rules");
    n = yyjson_mut_arr_size(kube_json_get(policy.object, "rules"));
    if (n > RULES_MAX) {
        kube_errors_too_many(job->errors, &rules, (int)n, RULES_MAX);
    }
    check_each(&policy, "rules", check_failure_rule, &whole);
}

/* --- success ---------------------------------------------------------------------------------- */

/* The whole text must be a number. */
static bool read_index(struct kvs_view text, int64_t *ret_index)
{
    const char *at = text.data;
    int64_t index = 0;

    for (size_t i = 0; i < text.len; i++) {
        if (at[i] < '0' || at[i] > '9' || index > INT32_MAX) {
            return false;
        }
        index = index * 10 + (at[i] - '0');
    }
    *ret_index = index;
    return text.len > 0;
}

struct indexes {
    int64_t completions;
    int64_t last; /* -1: none yet */
    int64_t total;
    char why[512]; /* empty: no error */
};

static bool read_bound(struct indexes *x, struct kvs_view text, int64_t *ret_index)
{
    const char *why = !read_index(text, ret_index)   ? "cannot convert string to integer for index"
                      : *ret_index >= x->completions ? "too large index"
                                                     : NULL;

    if (why != NULL) {
        (void)snprintf(x->why, sizeof x->why, "%s: \"%.*s\"", why, (int)text.len,
                       (const char *)text.data);
    }
    return why == NULL;
}

/* "3" or "5-7", which must come after the previous interval. */
static void read_interval(struct indexes *x, struct kvs_view text)
{
    const char *at = text.data;
    const char *dash = memchr(at, '-', text.len);
    size_t len = dash == NULL ? text.len : (size_t)(dash - at);
    int64_t first;
    int64_t last;

    if (dash != NULL && memchr(dash + 1, '-', text.len - len - 1) != NULL) {
        (void)snprintf(x->why, sizeof x->why,
                       "the fragment \"%.*s\" violates the requirement that an index interval can "
                       "have at most two parts separated by '-'",
                       (int)text.len, at);
        return;
    }
    if (!read_bound(x, view_make(at, len), &first)) {
        return;
    }
    last = first;
    if (dash != NULL && !read_bound(x, view_make(dash + 1, text.len - len - 1), &last)) {
        return;
    }
    if ((dash != NULL && first >= last) || (x->last >= 0 && x->last >= first)) {
        bool inside = dash != NULL && first >= last;

        (void)snprintf(x->why, sizeof x->why, "non-increasing order, previous: %lld, current: %lld",
                       (long long)(inside ? first : x->last), (long long)(inside ? last : first));
        return;
    }
    x->total += last - first + 1;
    x->last = last;
}

static void read_indexes(struct indexes *x, struct kvs_view text)
{
    while (x->why[0] == '\0' && text.len > 0) {
        const char *at = text.data;
        const char *comma = memchr(at, ',', text.len);
        size_t len = comma == NULL ? text.len : (size_t)(comma - at);

        read_interval(x, view_make(at, len));
        if (comma != NULL && len + 1 == text.len && x->why[0] == '\0') {
            read_interval(x, view_make(comma + 1, 0)); /* trailing comma */
        }
        text = comma == NULL ? view_make(at + len, 0) : view_make(comma + 1, text.len - len - 1);
    }
}

void job_check_indexes(const struct check *c, const char *name, int64_t completions)
{
    struct indexes x = {.completions = completions, .last = -1};
    struct kvs_view text = pod_text(c->object, name);

    read_indexes(&x, text);
    if (x.why[0] != '\0') {
        pod_say(c, name, kube_bad_string(text), "error parsing %s: %s", name, x.why);
    }
}

/* Takes the next valid interval from `text`; false at its end. */
static bool next_interval(struct kvs_view *text, int64_t completions, int64_t ret_bounds[2])
{
    while (text->len > 0) {
        const char *at = text->data;
        const char *comma = memchr(at, ',', text->len);
        size_t len = comma == NULL ? text->len : (size_t)(comma - at);
        size_t taken = comma == NULL ? len : len + 1;
        struct indexes x = {.completions = completions, .last = -1};

        read_interval(&x, view_make(at, len));
        *text = view_make(at + taken, text->len - taken);
        if (x.total > 0) {
            ret_bounds[0] = x.last - x.total + 1;
            ret_bounds[1] = x.last;
            return true;
        }
    }
    return false;
}

int64_t job_shared_index(struct kvs_view a, struct kvs_view b, int64_t completions)
{
    int64_t x[2];
    int64_t y[2];
    bool more = next_interval(&a, completions, x) && next_interval(&b, completions, y);

    while (more) {
        if (x[0] <= y[1] && y[0] <= x[1]) {
            return x[0] > y[0] ? x[0] : y[0];
        }
        more = x[0] <= y[0] ? next_interval(&a, completions, x) : next_interval(&b, completions, y);
    }
    return -1;
}

static void check_count(const struct check *rule, const struct indexes *x, bool has_indexes)
{
    yyjson_mut_val *value = kube_json_get(rule->object, "succeededCount");
    int64_t count = yyjson_mut_get_sint(value);

    if (!yyjson_mut_is_int(value)) {
        return;
    }
    check_not_negative(rule, "succeededCount");
    if (count > x->completions) {
        pod_say(rule, "succeededCount", kube_bad_int(count),
                "must be less than or equal to %lld (the number of specified completions)",
                (long long)x->completions);
    }
    if (has_indexes && count > x->total) {
        pod_say(rule, "succeededCount", kube_bad_int(count),
                "must be less than or equal to %lld (the number of indexes in the specified "
                "succeededIndexes field)",
                (long long)x->total);
    }
}

static void check_success_rule(const struct check *rule, void *ctx)
{
    enum { INDEXES_MAX = 64 * 1024 };
    static const char name[] = "succeededIndexes";
    const struct check *job = ctx;
    bool has_indexes = yyjson_mut_is_str(kube_json_get(rule->object, name));
    struct kvs_view indexes = pod_text(rule->object, name);
    struct kube_path path = kube_path_child(rule->path, name);
    struct indexes x = {.completions = kube_json_get_int(job->object, "completions", 0),
                        .last = -1};

    if (!has_indexes && !kube_json_is_set(kube_json_get(rule->object, "succeededCount"))) {
        kube_errors_required(
            rule->errors, rule->path,
            "at least one of succeededCount or succeededIndexes must be specified");
    }
    if (indexes.len > INDEXES_MAX) {
        kube_errors_too_long(rule->errors, &path, INDEXES_MAX);
    }
    read_indexes(&x, indexes);
    if (x.why[0] != '\0') {
        x.total = 0;
        pod_say(rule, name, kube_bad_string(indexes), "error parsing succeededIndexes: %s", x.why);
    }
    check_count(rule, &x, has_indexes);
}

void job_check_success_policy(const struct check *job)
{
    enum { RULES_MAX = 20 };
    struct kube_path path;
    struct check policy;
    struct check whole = *job;
    struct kube_path rules;
    size_t n;

    check_enter(job, "successPolicy", &path, &policy);
    if (!yyjson_mut_is_obj(policy.object)) {
        return;
    }
    if (!kube_json_is(job->object, "completionMode", "Indexed")) {
        pod_say_json(job, "successPolicy", policy.object, "requires indexed completion mode");
        return;
    }
    rules = kube_path_child(&path, "rules");
    n = yyjson_mut_arr_size(kube_json_get(policy.object, "rules"));
    if (n == 0) {
        check_need(&policy, "rules",
                   "at least one rules must be specified when the successPolicy is specified");
    }
    if (n > RULES_MAX) {
        kube_errors_too_many(job->errors, &rules, (int)n, RULES_MAX);
    }
    check_each(&policy, "rules", check_success_rule, &whole);
}
