/* Validation of the status, by kind. Pods, jobs, nodes and quotas have their own files. */
#include <string.h>

#include "base/among.h"
#include "kube/object/kinds/devices/device.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/status.h"
#include "kube/object/kinds/storage/migration.h"
#include "kube/object/kinds/signers/signers.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/ip.h"

enum { COUNTS_MAX = 9, PARTS_MAX = 4 };

static const char *const truths[] = {"False", "True", "Unknown"};

static void check_length(const struct check *c, const char *name, size_t max, int shown_max)
{
    struct kube_path path = kube_path_child(c->path, name);

    if (kube_json_get_str(c->object, name).len > max) {
        kube_errors_too_long(c->errors, &path, shown_max);
    }
}

/* --- workloads -------------------------------------------------------------------------------- */

static void
check_at_most(const struct check *status, const char *name, const char *limit, const char *why)
{
    int64_t count = kube_json_get_int(status->object, name, 0);

    if (count > kube_json_get_int(status->object, limit, 0)) {
        check_say(status, name, kube_bad_int(count), why);
    }
}

static void check_collisions(const struct check *status, yyjson_mut_val *object)
{
    static const char name[] = "collisionCount";
    yyjson_mut_val *now = kube_json_get(status->object, name);
    yyjson_mut_val *before = kube_json_get(status->old, name);

    (void)object;
    if (before != NULL && (now == NULL || yyjson_mut_get_sint(now) < yyjson_mut_get_sint(before))) {
        check_say(status, name, kube_bad_int(yyjson_mut_get_sint(now)), "cannot be decremented");
    }
}

static void check_replicas(const struct check *status, yyjson_mut_val *object)
{
    check_not_negative(status, "terminatingReplicas");
    check_at_most(status, "availableReplicas", "readyReplicas",
                  kube_json_is(object, "kind", "StatefulSet")
                      ? "cannot be greater than status.readyReplicas"
                      : "cannot be greater than readyReplicas");
    check_collisions(status, object);
}

/* --- conditions ------------------------------------------------------------------------------- */

static void check_type_once(const struct check *condition)
{
    struct kube_path path = kube_path_child(condition->path, "type");

    if (check_seen(condition, "type")) {
        kube_errors_duplicate(condition->errors, &path,
                              kube_bad_string(pod_text(condition->object, "type")));
    }
}

void check_standard_condition(const struct check *condition, void *ctx)
{
    enum { REASON_MAX = 1024, MESSAGE_MAX = 32768 };
    const char *unset = condition->errors->minor >= 34 ? "" : "must be set";
    int64_t generation = kube_json_get_int(condition->object, "observedGeneration", 0);

    (void)ctx;
    check_type_once(condition);
    check_key(condition, "type");
    check_plain_choice(condition, "status", truths, ARRAY_LEN(truths));
    if (generation < 0) {
        check_say(condition, "observedGeneration", kube_bad_int(generation),
                  "must be greater than or equal to zero");
    }
    if (!kube_json_is_set(kube_json_get(condition->object, "lastTransitionTime"))) {
        check_need(condition, "lastTransitionTime", unset);
    }
    check_filled(condition, "reason", unset, kube_name_condition_reason);
    check_length(condition, "reason", REASON_MAX, REASON_MAX);
    check_length(condition, "message", MESSAGE_MAX, MESSAGE_MAX);
}

static void check_budget(const struct check *status, yyjson_mut_val *object)
{
    (void)object;
    check_each(status, "conditions", check_standard_condition, NULL);
}

static void check_flow_condition(const struct check *condition, void *ctx)
{
    (void)ctx;
    check_type_once(condition);
    if (pod_text(condition->object, "type").len == 0) {
        check_need(condition, "type", "must not be empty");
    }
}

static void check_flow(const struct check *status, yyjson_mut_val *object)
{
    (void)object;
    check_each(status, "conditions", check_flow_condition, NULL);
}

static void check_api_condition(const struct check *condition, void *ctx)
{
    static const char *const states[] = {"True", "False", "Unknown"};

    (void)ctx;
    check_plain_choice(condition, "status", states, ARRAY_LEN(states));
}

static void check_api_service(const struct check *status, yyjson_mut_val *object)
{
    (void)object;
    check_each(status, "conditions", check_api_condition, NULL);
}

static void check_expression_warning(const struct check *warning, void *ctx)
{
    struct kvs_view field = pod_text(warning->object, "fieldRef");

    (void)ctx;
    (void)check_required(warning, "warning");
    if (strspn(field.data, " \t\r\n") == field.len) {
        check_need(warning, "fieldRef", "");
    }
}

static void check_policy(const struct check *status, yyjson_mut_val *object)
{
    struct kube_path path;
    struct check checking;

    check_enter(status, "typeChecking", &path, &checking);
    check_each(&checking, "expressionWarnings", check_expression_warning, NULL);
    check_budget(status, object);
}

/* --- load balancers --------------------------------------------------------------------------- */

static void check_ip_mode(const struct check *ingress)
{
    static const char *const modes[] = {"Proxy", "VIP"};
    bool has_ip = pod_text(ingress->object, "ip").len > 0;
    bool has_mode = kube_json_is_set(kube_json_get(ingress->object, "ipMode"));

    if (has_ip && !has_mode) {
        check_need(ingress, "ipMode", "must be specified when `ip` is set");
    } else if (has_mode && !has_ip) {
        check_forbid(ingress, "ipMode", "may not be specified when `ip` is not set");
    } else {
        check_choice(ingress, "ipMode", modes, ARRAY_LEN(modes));
    }
}

/* `service` is NULL for an Ingress. */
static void check_ingress_point(const struct check *ingress, void *service)
{
    struct kvs_view host = pod_text(ingress->object, "hostname");
    struct kube_ip ip;

    check_name(ingress, "ip", kube_name_ip);
    if (service != NULL) {
        check_ip_mode(ingress);
    }
    check_name(ingress, "hostname", kube_name_dns1123_subdomain);
    if (kube_ip_parse(host, &ip)) {
        check_say(ingress, "hostname", kube_bad_string(host),
                  "must be a DNS name, not an IP address");
    }
}

static void check_ingress(const struct check *status, yyjson_mut_val *object)
{
    struct kube_path path;
    struct check balancer;

    (void)object;
    check_enter(status, "loadBalancer", &path, &balancer);
    check_each(&balancer, "ingress", check_ingress_point, NULL);
}

static void check_service(const struct check *status, yyjson_mut_val *service)
{
    struct kube_path path;
    struct check balancer;

    check_enter(status, "loadBalancer", &path, &balancer);
    if (kube_json_is(kube_json_get(service, "spec"), "type", "LoadBalancer")) {
        check_each(&balancer, "ingress", check_ingress_point, service);
    } else if (!kube_json_is_empty(kube_json_get(balancer.object, "ingress"))) {
        check_forbid(&balancer, "ingress", "may only be used when `spec.type` is 'LoadBalancer'");
    }
}

/* --- storage ---------------------------------------------------------------------------------- */

/* False if `name` is not a resource of a claim; errors name the map. */
static bool
check_claim_resource(struct kube_errors *errors, const struct kube_path *map, struct kvs_view name)
{
    static const char *const storage[] = {"storage"};
    struct kube_name_messages messages;

    if (!kube_name_qualified(name, &messages)) {
        kube_errors_names(errors, map, name, &messages);
        return false;
    }
    if (!check_is_extended(name) && !view_equal_str(name, storage[0])) {
        kube_errors_not_supported(errors, map, kube_bad_string(name), storage, 1);
        return false;
    }
    return true;
}

static void check_claim_amounts(const struct check *status, const char *name, bool checks_names)
{
    struct kube_path map = kube_path_child(status->path, name);

    JSON_EACH_KEY(key, kube_json_get(status->object, name)) {
        struct kube_path path = kube_path_key(&map, kube_json_str(key));
        struct kube_quantity q;

        if ((!checks_names || check_claim_resource(status->errors, &map, kube_json_str(key))) &&
            kube_quantity_parse(kube_json_str(yyjson_mut_obj_iter_get_val(key)), &q, NULL) == 0 &&
            q.nano < 0) {
            kube_errors_invalid(status->errors, &path, kube_bad_int(kube_quantity_value(&q)),
                                "must be a valid resource quantity");
        }
    }
}

static void check_claim(const struct check *status, yyjson_mut_val *object)
{
    static const char *const states[] = {"ControllerResizeInProgress", "ControllerResizeInfeasible",
                                         "NodeResizeInProgress", "NodeResizeInfeasible",
                                         "NodeResizePending"};
    struct kube_path path =
        kube_path_child(status->path, check_since(status, 33) ? "allocatedResourceStatuses"
                                                              : "allocatedResourceStatus");

    (void)object;
    check_claim_amounts(status, "capacity", false);
    JSON_EACH_KEY(key, kube_json_get(status->object, "allocatedResourceStatuses")) {
        (void)check_claim_resource(status->errors, &path, kube_json_str(key));
        if (!view_is_among(kube_json_str(yyjson_mut_obj_iter_get_val(key)), states,
                           ARRAY_LEN(states))) {
            kube_errors_not_supported(status->errors, &path, kube_bad_string(kube_json_str(key)),
                                      states, ARRAY_LEN(states));
        }
    }
    check_claim_amounts(status, "allocatedResources", true);
}

static void check_attachment(const struct check *status, yyjson_mut_val *object)
{
    enum { METADATA_MAX = 256 * 1024, MESSAGE_MAX = 1024 };
    static const char *const errors[] = {"attachError", "detachError"};
    struct kube_path path = kube_path_child(status->path, "attachmentMetadata");
    size_t size = 0;

    (void)object;
    JSON_EACH_KEY(key, kube_json_get(status->object, "attachmentMetadata")) {
        size += yyjson_mut_get_len(key) + yyjson_mut_get_len(yyjson_mut_obj_iter_get_val(key));
    }
    if (size > METADATA_MAX) {
        kube_errors_too_long(status->errors, &path, METADATA_MAX);
    }
    for (size_t i = 0; i < ARRAY_LEN(errors); i++) {
        struct check error;

        check_enter(status, errors[i], &path, &error);
        check_length(&error, "message", MESSAGE_MAX, MESSAGE_MAX);
        check_range(&error, "errorCode", 0, INT32_MAX);
    }
}

/* --- others ----------------------------------------------------------------------------------- */

static void check_autoscaler_condition(const struct check *condition, void *ctx)
{
    (void)ctx;
    check_not_negative(condition, "observedGeneration");
}

static void check_autoscaler(const struct check *status, yyjson_mut_val *object)
{
    (void)object;
    check_each(status, "conditions", check_autoscaler_condition, NULL);
}

static void check_namespace(const struct check *status, yyjson_mut_val *object)
{
    bool is_deleting = kube_meta_is_deleting(object);

    if (!kube_json_is(status->object, "phase", is_deleting ? "Terminating" : "Active")) {
        check_say(status, "Phase", kube_bad_string(pod_text(status->object, "phase")),
                  is_deleting ? "may only be 'Terminating' if `deletionTimestamp` is not empty"
                              : "may only be 'Active' if `deletionTimestamp` is empty");
    }
}

static void check_certificate(const struct check *status, yyjson_mut_val *object)
{
    certificate_validate(status->change, object, status->errors);
    certificate_validate_update(status->change, object, status->change->old, status->errors);
}

/* --- the table -------------------------------------------------------------------------------- */

static const struct status_rules {
    status_check_fn *check;
    const char *counts[COUNTS_MAX]; /* not negative */
    const char *parts[PARTS_MAX];   /* at most status.replicas */
} table[KUBE_RES_COUNT] = {
    [KUBE_RES_POD] = {.check = pod_check_status},
    [KUBE_RES_NODE] = {.check = node_check_status},
    [KUBE_RES_REPLICA_SET] = {check_replicas,
                              {"replicas", "fullyLabeledReplicas", "readyReplicas",
                               "availableReplicas", "observedGeneration"},
                              {"fullyLabeledReplicas", "readyReplicas", "availableReplicas"}},
    [KUBE_RES_REPLICATION_CONTROLLER] = {check_replicas,
                                         {"replicas", "fullyLabeledReplicas", "readyReplicas",
                                          "availableReplicas", "observedGeneration"},
                                         {"fullyLabeledReplicas", "readyReplicas",
                                          "availableReplicas"}},
    [KUBE_RES_DEPLOYMENT] = {check_replicas,
                             {"observedGeneration", "replicas", "updatedReplicas", "readyReplicas",
                              "availableReplicas", "unavailableReplicas", "collisionCount"},
                             {"updatedReplicas", "readyReplicas", "availableReplicas"}},
    [KUBE_RES_STATEFUL_SET] = {check_replicas,
                               {"replicas", "readyReplicas", "currentReplicas", "updatedReplicas",
                                "availableReplicas", "observedGeneration", "collisionCount"},
                               {"readyReplicas", "currentReplicas", "updatedReplicas",
                                "availableReplicas"}},
    [KUBE_RES_DAEMON_SET] = {check_collisions,
                             {"currentNumberScheduled", "numberMisscheduled",
                              "desiredNumberScheduled", "numberReady", "observedGeneration",
                              "updatedNumberScheduled", "numberAvailable", "numberUnavailable",
                              "collisionCount"},
                             {NULL}},
    [KUBE_RES_JOB] = {job_check_status,
                      {"active", "succeeded", "failed", "ready", "terminating"},
                      {NULL}},
    [KUBE_RES_HORIZONTAL_POD_AUTOSCALER] = {check_autoscaler,
                                            {"currentReplicas", "desiredReplicas"},
                                            {NULL}},
    [KUBE_RES_POD_DISRUPTION_BUDGET] = {check_budget,
                                        {"disruptionsAllowed", "currentHealthy", "desiredHealthy",
                                         "expectedPods"},
                                        {NULL}},
    [KUBE_RES_SERVICE] = {.check = check_service},
    [KUBE_RES_INGRESS] = {.check = check_ingress},
    [KUBE_RES_NAMESPACE] = {.check = check_namespace},
    [KUBE_RES_RESOURCE_QUOTA] = {.check = quota_check_status},
    [KUBE_RES_PERSISTENT_VOLUME_CLAIM] = {.check = check_claim},
    [KUBE_RES_STORAGE_VERSION_MIGRATION] = {.check = migration_check_status},
    [KUBE_RES_VOLUME_ATTACHMENT] = {.check = check_attachment},
    [KUBE_RES_CERTIFICATE_SIGNING_REQUEST] = {.check = check_certificate},
    [KUBE_RES_POD_CERTIFICATE_REQUEST] = {.check = pod_certificate_check_status},
    [KUBE_RES_VALIDATING_ADMISSION_POLICY] = {.check = check_policy},
    [KUBE_RES_RESOURCE_CLAIM] = {.check = device_claim_check_status},
    [KUBE_RES_DEVICE_TAINT_RULE] = {.check = device_rule_check_status},
    [KUBE_RES_FLOW_SCHEMA] = {.check = check_flow},
    [KUBE_RES_PRIORITY_LEVEL_CONFIGURATION] = {.check = check_flow},
    [KUBE_RES_API_SERVICE] = {.check = check_api_service},
};

static void
check_by(const struct status_rules *rules, const struct check *status, yyjson_mut_val *object)
{
    for (size_t i = 0; i < COUNTS_MAX && rules->counts[i] != NULL; i++) {
        check_not_negative(status, rules->counts[i]);
    }
    for (size_t i = 0; i < PARTS_MAX && rules->parts[i] != NULL; i++) {
        check_at_most(status, rules->parts[i], "replicas",
                      "cannot be greater than status.replicas");
    }
    if (rules->check != NULL) {
        rules->check(status, object);
    }
}

void status_validate(const struct kube_change *change,
                     yyjson_mut_val *object,
                     struct kube_errors *errors)
{
    const struct check root = {
        .change = change, .errors = errors, .object = object, .old = change->old};
    struct kube_path path;
    struct check status;

    check_enter(&root, "status", &path, &status);
    check_by(&table[change->resource->id], &status, object);
}
