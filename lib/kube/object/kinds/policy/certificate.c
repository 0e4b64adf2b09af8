/* Requests to sign certificates: what was asked for stays, approval has a subresource of its own,
 * and conditions that decide a request are never taken back. */
#include <stdio.h>

#include "kube/object/kinds/check.h"

static const char *const decisions[] = {"Approved", "Denied", "Failed"};
enum { N_APPROVALS = 2 }; /* the decisions that only /approval may make */

static yyjson_mut_val *conditions_of(yyjson_mut_val *object)
{
    return kube_json_get(kube_json_get(object, "status"), "conditions");
}

static yyjson_mut_val *certificate_condition(yyjson_mut_val *list, struct kvs_view type)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *item;

    while ((item = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (view_equal(kube_json_get_str(item, "type"), type)) {
            return item;
        }
    }
    return NULL;
}

/* When it was said, and since when it holds. */
static void condition_stamp(struct kube_edit *e, yyjson_mut_val *item, yyjson_mut_val *before)
{
    struct kvs_view since = kube_json_get_str(before, "lastTransitionTime");

    if (kube_json_get_str(item, "lastUpdateTime").len == 0) {
        edit_text(e, item, "lastUpdateTime", e->change->now);
    }
    if (kube_json_get_str(item, "lastTransitionTime").len == 0) {
        edit_text(e, item, "lastTransitionTime",
                  since.len > 0 && view_equal(kube_json_get_str(item, "status"),
                                              kube_json_get_str(before, "status"))
                      ? since
                      : e->change->now);
    }
}

/* The status is the signer's, but it cannot edit a decision. Adding or removing one is invalid. */
static void keep_decisions(struct kube_edit *e, yyjson_mut_val *object, yyjson_mut_val *old)
{
    static const char *const members[] = {"status", "reason", "message", "lastUpdateTime",
                                          "lastTransitionTime"};

    for (size_t i = 0; i < N_APPROVALS; i++) {
        yyjson_mut_val *before = certificate_condition(conditions_of(old), view_str(decisions[i]));
        yyjson_mut_val *now = certificate_condition(conditions_of(object), view_str(decisions[i]));

        for (size_t m = 0; before != NULL && now != NULL && m < ARRAY_LEN(members); m++) {
            edit_copy(e, now, members[m], kube_json_get(before, members[m]));
        }
    }
}

void certificate_prepare_update(struct kube_edit *e, yyjson_mut_val *object, yyjson_mut_val *old)
{
    yyjson_mut_val *item;
    yyjson_mut_arr_iter it;

    if (e->change->sub == KUBE_SUB_NONE) {
        edit_copy(e, object, "spec", kube_json_get(old, "spec"));
        return;
    }
    if (e->change->sub == KUBE_SUB_APPROVAL) {
        yyjson_mut_val *said = conditions_of(object);

        edit_copy(e, object, "status", kube_json_get(old, "status"));
        edit_copy(e, edit_object(e, object, "status"), "conditions", said);
    } else {
        keep_decisions(e, object, old);
    }
    it = yyjson_mut_arr_iter_with(conditions_of(object));
    while ((item = yyjson_mut_arr_iter_next(&it)) != NULL) {
        condition_stamp(e, item,
                        certificate_condition(conditions_of(old), kube_json_get_str(item, "type")));
    }
}

static void check_condition(const struct check *item, void *ctx)
{
    static const char *const only_true[] = {"True"};
    static const char *const any[] = {"False", "True", "Unknown"};
    struct kvs_view type = kube_json_get_str(item->object, "type");
    bool *decided = ctx;
    bool decides = view_equal_str(type, decisions[0]) || view_equal_str(type, decisions[1]);
    struct kube_path path = kube_path_child(item->path, "type");

    (void)check_required(item, "type");
    if (decides || view_equal_str(type, decisions[2])) {
        check_required_one_of(item, "status", only_true, ARRAY_LEN(only_true));
    } else {
        check_required_one_of(item, "status", any, ARRAY_LEN(any));
    }
    if (decides) {
        size_t which = view_equal_str(type, decisions[0]) ? 0 : 1;

        decided[which] = true;
        if (decided[1 - which]) {
            check_say(item, "type", kube_bad_string(type),
                      "Approved and Denied conditions are mutually exclusive");
        }
    }
    if (check_seen(item, "type")) {
        kube_errors_duplicate(item->errors, &path, kube_bad_string(type));
    }
}

void certificate_validate(const struct kube_change *change,
                          yyjson_mut_val *object,
                          struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("status");
    struct check status = {.change = change,
                           .errors = errors,
                           .path = &path,
                           .object = kube_json_get(object, "status")};
    bool decided[N_APPROVALS] = {false};

    check_each(&status, "conditions", check_condition, decided);
}

void certificate_validate_update(const struct kube_change *change,
                                 yyjson_mut_val *object,
                                 yyjson_mut_val *old,
                                 struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("status");
    struct check status = {.change = change, .errors = errors, .path = &path};
    struct kvs_view issued = kube_json_get_str(kube_json_get(old, "status"), "certificate");
    char why[64];

    for (size_t i = 0; i < ARRAY_LEN(decisions); i++) {
        bool had = certificate_condition(conditions_of(old), view_str(decisions[i])) != NULL;
        bool has = certificate_condition(conditions_of(object), view_str(decisions[i])) != NULL;
        bool may_add = i >= N_APPROVALS || change->sub == KUBE_SUB_APPROVAL;

        if (had ? !has : has && !may_add) {
            (void)snprintf(why, sizeof why, "updates may not %s a condition of type \"%s\"",
                           had ? "remove" : "add", decisions[i]);
            check_forbid(&status, "conditions", why);
        }
    }
    if (issued.len > 0 &&
        !view_equal(issued, kube_json_get_str(kube_json_get(object, "status"), "certificate"))) {
        check_forbid(&status, "certificate", "updates may not modify existing certificate content");
    }
}
