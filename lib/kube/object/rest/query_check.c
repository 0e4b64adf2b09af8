/* Rejects invalid request options. Only options that the action uses are checked: a read may have
 * dryRun=x. */
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/meta/field_error.h"
#include "kube/object/rest/query.h"
#include "kube/object/text/quote.h"

/* The kind that holds the action's options; NULL: none. */
static const char *check_kind(enum kube_action action)
{
    switch (action) {
    case KUBE_ACTION_CREATE:
        return "CreateOptions";
    case KUBE_ACTION_UPDATE:
        return "UpdateOptions";
    case KUBE_ACTION_PATCH:
        return "PatchOptions";
    case KUBE_ACTION_DELETE:
    case KUBE_ACTION_DELETECOLLECTION:
        return "DeleteOptions";
    case KUBE_ACTION_GET:
    case KUBE_ACTION_LIST:
    case KUBE_ACTION_WATCH:
    case KUBE_ACTION_COUNT:
        break;
    }
    return NULL;
}

/* --- numbers ---------------------------------------------------------------------------------- */

#define DOES(action) (1u << KUBE_ACTION_##action)

static const struct {
    const char *name;
    unsigned actions; /* that use it */
} numbers[KUBE_QUERY_NUMBER_COUNT] = {
    [KUBE_QUERY_LIMIT] = {"limit", DOES(LIST) | DOES(WATCH) | DOES(DELETECOLLECTION)},
    [KUBE_QUERY_TIMEOUT_SECONDS] = {"timeoutSeconds",
                                    DOES(LIST) | DOES(WATCH) | DOES(DELETECOLLECTION)},
    [KUBE_QUERY_GRACE_PERIOD_SECONDS] = {"gracePeriodSeconds",
                                         DOES(DELETE) | DOES(DELETECOLLECTION)},
    [KUBE_QUERY_TIMEOUT] = {"timeout", ~DOES(WATCH)},
};

const char *kube_query_number_name(enum kube_query_number number)
{
    return numbers[number].name;
}

static int
check_numbers(const struct kube_query *q, enum kube_action action, struct kube_status *status)
{
    for (size_t i = 0; i < KUBE_QUERY_NUMBER_COUNT; i++) {
        struct kvs_view bad = q->bad_numbers[i];

        if (bad.data != NULL && (numbers[i].actions & 1u << action) != 0) {
            kube_status_bad_request(status, "invalid value for option \"%s\": \"%.*s\"",
                                    numbers[i].name, (int)bad.len, (const char *)bad.data);
            return KVS_E_INVALID;
        }
    }
    return 0;
}

/* --- words ------------------------------------------------------------------------------------ */

static void check_dry_run(const struct kube_query *q, struct kube_errors *errors)
{
    static const char *const values[] = {"All"};
    const struct kube_path path = kube_path_root("dryRun");
    BUF(list);

    if (q->bad_dry_run.data == NULL) {
        return;
    }
    kube_quote_strings(&list, &q->bad_dry_run, 1);
    errors->failed = errors->failed || list.failed;
    kube_errors_not_supported(errors, &path, kube_bad_text(buf_view(&list)), values,
                              ARRAY_LEN(values));
}

static void check_propagation(const struct kube_query *q, struct kube_errors *errors)
{
    static const char *const policies[] = {"Foreground", "Background", "Orphan", "nil"};
    const struct kube_path path = kube_path_root("propagationPolicy");
    enum kube_propagation parsed;

    if (q->propagation_policy.data == NULL) {
        return;
    }
    if (q->says_orphan) {
        kube_errors_invalid(errors, &path, kube_bad_string(q->propagation_policy),
                            "orphanDependents and deletionPropagation cannot be both set");
    } else if (q->propagation_policy.len == 0 ||
               !kube_propagation_parse(q->propagation_policy, &parsed)) {
        kube_errors_not_supported(errors, &path, kube_bad_string(q->propagation_policy), policies,
                                  ARRAY_LEN(policies));
    }
}

int kube_query_check(const struct kube_query *q,
                     enum kube_action action,
                     unsigned minor,
                     struct kube_status *status)
{
    static const char *const validations[] = {"", "Ignore", "Strict", "Warn"};
    const struct kube_resource options = {.group = "meta.k8s.io", .kind = check_kind(action)};
    const struct kube_path validation = kube_path_root("fieldValidation");
    bool is_deletion = action == KUBE_ACTION_DELETE || action == KUBE_ACTION_DELETECOLLECTION;
    struct kube_errors errors;
    int err = check_numbers(q, action, status);

    if (err != 0 || options.kind == NULL) {
        return err;
    }
    kube_errors_init(&errors);
    errors.minor = minor;
    if (is_deletion) {
        check_propagation(q, &errors);
    }
    check_dry_run(q, &errors);
    if (!is_deletion && q->bad_validation.data != NULL) {
        kube_errors_not_supported(&errors, &validation, kube_bad_string(q->bad_validation),
                                  validations, ARRAY_LEN(validations));
    }
    err = kube_errors_result(&errors);
    if (err == KVS_E_INVALID) {
        kube_status_invalid(status, &options, view_make("", 0), &errors);
    }
    kube_errors_fini(&errors);
    return err;
}
