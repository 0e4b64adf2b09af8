/* What users say about failures and success of a job: spec.podFailurePolicy, spec.successPolicy. */
#include "kube/control/controllers/workloads/job_int.h"

#include "base/view.h"
#include "kube/control/controllers/sync.h"

/* --- failed pods ------------------------------------------------------------------------------ */

/* A container as a rule about exit codes sees it. */
static bool
rule_takes_container(yyjson_mut_val *codes, yyjson_mut_val *container, int64_t *ret_code)
{
    yyjson_mut_val *state = kube_json_get(kube_json_get(container, "state"), "terminated");
    struct kvs_view name = kube_json_get_str(codes, "containerName");
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(kube_json_get(codes, "values"));
    yyjson_mut_val *value;
    bool is_in = false;

    *ret_code = kube_json_get_int(state, "exitCode", 0);
    if (*ret_code == 0 ||
        (name.len > 0 && !view_equal(name, kube_json_get_str(container, "name")))) {
        return false;
    }
    while ((value = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        is_in = is_in || yyjson_mut_get_sint(value) == *ret_code;
    }
    return kube_json_is(codes, "operator", "In") ? is_in : !is_in;
}

static bool
rule_takes_code(struct job *j, yyjson_mut_val *rule, yyjson_mut_val *pod, struct kvs_view *ret_why)
{
    static const char *const lists[] = {"containerStatuses", "initContainerStatuses"};
    yyjson_mut_val *codes = kube_json_get(rule, "onExitCodes");
    yyjson_mut_val *metadata = kube_json_get(pod, "metadata");
    yyjson_mut_val *container;
    int64_t code;

    for (size_t i = 0; codes != NULL && i < sizeof lists / sizeof lists[0]; i++) {
        yyjson_mut_arr_iter iter =
            yyjson_mut_arr_iter_with(kube_json_get(kube_json_get(pod, "status"), lists[i]));

        while ((container = yyjson_mut_arr_iter_next(&iter)) != NULL) {
            if (rule_takes_container(codes, container, &code)) {
                *ret_why =
                    sync_print(j->s, "Container %.*s for pod %.*s/%.*s failed with exit code %lld",
                               PRINT_VIEW(kube_json_get_str(container, "name")),
                               PRINT_VIEW(kube_json_get_str(metadata, "namespace")),
                               PRINT_VIEW(kube_json_get_str(metadata, "name")), (long long)code);
                return true;
            }
        }
    }
    return false;
}

static bool rule_takes_condition(struct job *j,
                                 yyjson_mut_val *rule,
                                 yyjson_mut_val *pod,
                                 struct kvs_view *ret_why)
{
    yyjson_mut_arr_iter wanted = yyjson_mut_arr_iter_with(kube_json_get(rule, "onPodConditions"));
    yyjson_mut_val *metadata = kube_json_get(pod, "metadata");
    yyjson_mut_val *pattern;
    yyjson_mut_val *condition;

    while ((pattern = yyjson_mut_arr_iter_next(&wanted)) != NULL) {
        yyjson_mut_arr_iter iter =
            yyjson_mut_arr_iter_with(kube_json_get(kube_json_get(pod, "status"), "conditions"));

        while ((condition = yyjson_mut_arr_iter_next(&iter)) != NULL) {
            struct kvs_view type = kube_json_get_str(condition, "type");

            if (view_equal(type, kube_json_get_str(pattern, "type")) &&
                view_equal(kube_json_get_str(condition, "status"),
                           kube_json_get_str(pattern, "status"))) {
                *ret_why =
                    sync_print(j->s, "Pod %.*s/%.*s has condition %.*s",
                               PRINT_VIEW(kube_json_get_str(metadata, "namespace")),
                               PRINT_VIEW(kube_json_get_str(metadata, "name")), PRINT_VIEW(type));
                return true;
            }
        }
    }
    return false;
}

/* The first rule that takes the pod decides; without one it counts. */
void job_policy_apply(struct job *j, struct job_pod *p)
{
    yyjson_mut_val *rules = kube_json_get(kube_json_get(j->spec, "podFailurePolicy"), "rules");
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(rules);
    yyjson_mut_val *pod = yyjson_mut_arr_size(rules) == 0 ? NULL : control_read(j->s, p->pod.item);
    struct kvs_view why = {NULL, 0};
    yyjson_mut_val *rule;

    for (int i = 0; (rule = yyjson_mut_arr_iter_next(&iter)) != NULL; i++) {
        struct kvs_view action = kube_json_get_str(rule, "action");

        if (!rule_takes_code(j, rule, pod, &why) && !rule_takes_condition(j, rule, pod, &why)) {
            continue;
        }
        if (view_equal_str(action, "Ignore")) {
            p->part = JOB_POD_IGNORED;
        } else if (view_equal_str(action, "FailIndex")) {
            p->fails_index = true;
        } else if (view_equal_str(action, "FailJob") && j->end.type == NULL) {
            j->end = (struct job_end){
                "FailureTarget", VIEW_LITERAL("PodFailurePolicy"),
                sync_print(j->s, "%.*s matching FailJob rule at index %d", PRINT_VIEW(why), i)};
        }
        return;
    }
}

/* --- success ---------------------------------------------------------------------------------- */

bool job_policy_is_met(struct job *j, struct kvs_view *ret_message)
{
    yyjson_mut_val *rules = kube_json_get(kube_json_get(j->spec, "successPolicy"), "rules");
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(rules);
    yyjson_mut_val *rule;

    for (int i = 0; (rule = yyjson_mut_arr_iter_next(&iter)) != NULL; i++) {
        int64_t count = kube_json_get_int(rule, "succeededCount", -1);
        int64_t done = j->done.count;

        if (kube_json_is_set(kube_json_get(rule, "succeededIndexes"))) {
            struct index_set wanted =
                index_set_read(j->s, kube_json_get_str(rule, "succeededIndexes"), j->completions);

            done = index_set_common(&wanted, &j->done);
            count = count < 0 ? wanted.count : count;
        }
        if (count >= 0 && done >= count) {
            *ret_message = sync_print(j->s, "Matched rules at index %d", i);
            return true;
        }
    }
    return false;
}
