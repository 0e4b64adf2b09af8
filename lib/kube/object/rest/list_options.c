/* Which revision a list or watch may ask for, and in which words. Texts of ValidateListOptions in
 * k8s.io/apimachinery 1.32. */
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/rest/list.h"

int kube_revision_parse(struct kvs_view text, uint64_t *ret_revision, struct kube_status *status)
{
    const char *digits = text.data;
    const char *why = NULL;
    uint64_t number = 0;

    for (size_t i = 0; i < text.len && why == NULL; i++) {
        if (digits[i] < '0' || digits[i] > '9') {
            why = "invalid syntax";
        } else if (number > (INT64_MAX - 9) / 10) {
            why = "value out of range";
        }
        number = number * 10 + (uint64_t)(digits[i] - '0');
    }
    if (why != NULL) {
        kube_status_bad_request(status,
                                "invalid resource version: resourceVersion: Invalid value: "
                                "\"%.*s\": strconv.ParseUint: parsing \"%.*s\": %s",
                                (int)text.len, digits, (int)text.len, digits, why);
        return KVS_E_INVALID;
    }
    *ret_revision = number;
    return 0;
}

static const char *const matches[] = {"Exact", "NotOlderThan", ""};

static bool is_exact(const struct kube_query *q)
{
    return view_equal_str(q->resource_version_match, matches[0]);
}

static bool is_not_older(const struct kube_query *q)
{
    return view_equal_str(q->resource_version_match, matches[1]);
}

static void
check_list(const struct kube_query *q, const struct kube_path *match, struct kube_errors *errors)
{
    if (q->resource_version_match.len == 0) {
        return;
    }
    if (q->resource_version.len == 0) {
        kube_errors_forbidden(
            errors, match, "resourceVersionMatch is forbidden unless resourceVersion is provided");
    }
    if (q->continue_token.len > 0) {
        kube_errors_forbidden(errors, match,
                              "resourceVersionMatch is forbidden when continue is provided");
    }
    if (!is_exact(q) && !is_not_older(q)) {
        kube_errors_not_supported(errors, match, kube_bad_string(q->resource_version_match),
                                  matches, ARRAY_LEN(matches));
    }
    if (is_exact(q) && view_equal_str(q->resource_version, "0")) {
        kube_errors_forbidden(
            errors, match, "resourceVersionMatch \"exact\" is forbidden for resourceVersion \"0\"");
    }
}

static void
check_watch(const struct kube_query *q, const struct kube_path *match, struct kube_errors *errors)
{
    if (q->send_initial_events && !is_not_older(q)) {
        kube_errors_forbidden(
            errors, match,
            "sendInitialEvents requires setting resourceVersionMatch to NotOlderThan");
    }
    if (q->resource_version_match.len == 0) {
        return;
    }
    if (!q->send_initial_events) {
        kube_errors_forbidden(
            errors, match,
            "resourceVersionMatch is forbidden for watch unless sendInitialEvents is provided");
    }
    if (!is_not_older(q)) {
        kube_errors_not_supported(errors, match, kube_bad_string(q->resource_version_match),
                                  &matches[1], 1);
    }
}

int kube_list_options_check(const struct kube_query *query, struct kube_status *status)
{
    static const struct kube_resource options = {.group = "meta.k8s.io", .kind = "ListOptions"};
    const struct kube_path match = kube_path_root("resourceVersionMatch");
    const struct kube_path initial = kube_path_root("sendInitialEvents");
    struct kube_errors errors;
    int err;

    kube_errors_init(&errors);
    if (query->watch) {
        check_watch(query, &match, &errors);
    } else {
        check_list(query, &match, &errors);
        if (query->send_initial_events) {
            kube_errors_forbidden(&errors, &initial, "sendInitialEvents is forbidden for list");
        }
    }
    err = kube_errors_result(&errors);
    if (err == KVS_E_INVALID) {
        kube_status_invalid(status, &options, view_make("", 0), &errors);
    }
    kube_errors_fini(&errors);
    return err;
}
