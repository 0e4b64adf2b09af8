/* Workloads: what a deployment, a set or a controller is unless its client says otherwise. */
#include "kube/object/kinds/strategy_int.h"

#include <stdio.h>
#include <stdlib.h>

static yyjson_mut_val *template_default(struct kube_edit *e, yyjson_mut_val *spec)
{
    yyjson_mut_val *template = edit_object(e, spec, "template");

    pod_spec_default(e, edit_object(e, template, "spec"), false);
    return template;
}

void pod_template_default(struct kube_edit *e, yyjson_mut_val *object)
{
    (void)template_default(e, object);
}

/* `rolling` counts for the type RollingUpdate only. */
static yyjson_mut_val *
rolling_default(struct kube_edit *e, yyjson_mut_val *spec, const char *strategy_name)
{
    yyjson_mut_val *strategy = edit_object(e, spec, strategy_name);

    edit_default_text(e, strategy, "type", "RollingUpdate");
    return kube_json_is(strategy, "type", "RollingUpdate")
               ? edit_object(e, strategy, "rollingUpdate")
               : NULL;
}

void deployment_default(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = edit_object(e, object, "spec");
    yyjson_mut_val *rolling = rolling_default(e, spec, "strategy");

    edit_default_int(e, spec, "replicas", 1);
    if (rolling != NULL) {
        edit_default_pointer(e, rolling, "maxUnavailable", "25%");
        edit_default_pointer(e, rolling, "maxSurge", "25%");
    }
    edit_default_int(e, spec, "revisionHistoryLimit", 10);
    edit_default_int(e, spec, "progressDeadlineSeconds", 600);
    (void)template_default(e, spec);
}

void replicaset_default(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = edit_object(e, object, "spec");

    edit_default_int(e, spec, "replicas", 1);
    (void)template_default(e, spec);
}

/* Labels of the object are the template's if it has none of its own. */
static void labels_default(struct kube_edit *e, yyjson_mut_val *object, yyjson_mut_val *labels)
{
    yyjson_mut_val *metadata = kube_json_get(object, "metadata");

    if (!kube_json_is_empty(labels) && kube_json_is_empty(kube_json_get(metadata, "labels"))) {
        edit_copy(e, edit_object(e, object, "metadata"), "labels", labels);
    }
}

void controller_default(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = edit_object(e, object, "spec");
    yyjson_mut_val *labels;

    edit_default_int(e, spec, "replicas", 1);
    if (!yyjson_mut_is_obj(kube_json_get(spec, "template"))) {
        return; /* only this kind tells none from an empty one */
    }
    labels = kube_json_get(kube_json_get(template_default(e, spec), "metadata"), "labels");
    if (!kube_json_is_empty(labels) && kube_json_is_empty(kube_json_get(spec, "selector"))) {
        edit_copy(e, spec, "selector", labels);
    }
    labels_default(e, object, labels);
}

/* Counts the templates of a daemon set; its pods are labelled with the number. Only the server says
 * it, whatever a client sends. */
#define TEMPLATE_GENERATION "deprecated.daemonset.template.generation"

void daemonset_default(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = edit_object(e, object, "spec");
    yyjson_mut_val *rolling = rolling_default(e, spec, "updateStrategy");

    /* The field manager sees it. */
    edit_default_text(e, edit_object(e, edit_object(e, object, "metadata"), "annotations"),
                      TEMPLATE_GENERATION, "0");
    if (rolling != NULL) {
        edit_default_int(e, rolling, "maxUnavailable", 1);
    }
    /* With any strategy, Kubernetes cannot tell a missing amount from 0. */
    rolling = kube_json_get(kube_json_get(spec, "updateStrategy"), "rollingUpdate");
    if (yyjson_mut_is_obj(rolling)) {
        edit_default_int(e, rolling, "maxUnavailable", 0);
        edit_default_int(e, rolling, "maxSurge", 0);
    }
    edit_default_int(e, spec, "revisionHistoryLimit", 10);
    (void)template_default(e, spec);
}

static void daemonset_set_generation(struct kube_edit *e, yyjson_mut_val *object, int64_t number)
{
    yyjson_mut_val *metadata = edit_object(e, object, "metadata");
    char text[24];

    (void)snprintf(text, sizeof text, "%lld", (long long)number);
    edit_text(e, edit_object(e, metadata, "annotations"), TEMPLATE_GENERATION, view_str(text));
}

void daemonset_prepare_create(struct kube_edit *e, yyjson_mut_val *object)
{
    daemonset_set_generation(e, object, 1);
}

void daemonset_prepare_update(struct kube_edit *e, yyjson_mut_val *object, yyjson_mut_val *old)
{
    yyjson_mut_val *before = kube_json_get(kube_json_get(old, "spec"), "template");
    yyjson_mut_val *now = kube_json_get(kube_json_get(object, "spec"), "template");
    yyjson_mut_val *annotations = kube_json_get(kube_json_get(old, "metadata"), "annotations");
    struct kvs_view text = kube_json_get_str(annotations, TEMPLATE_GENERATION);
    int64_t number = text.len == 0 ? 0 : strtoll(text.data, NULL, 10); /* ended by NUL */

    daemonset_set_generation(e, object, number + !kube_json_equal(before, now));
}

static void claim_template_default(struct kube_edit *e, yyjson_mut_val *claim)
{
    edit_text(e, claim, "apiVersion", view_str("v1"));
    edit_text(e, claim, "kind", view_str("PersistentVolumeClaim"));
    claim_default(e, claim);
}

void statefulset_default(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = edit_object(e, object, "spec");
    yyjson_mut_val *strategy = edit_object(e, spec, "updateStrategy");
    /* Unlike in other kinds, a type that is given does not bring rollingUpdate with it. */
    bool is_bare = kube_json_get_str(strategy, "type").len > 0 &&
                   kube_json_get(strategy, "rollingUpdate") == NULL;
    yyjson_mut_val *rolling = is_bare ? NULL : rolling_default(e, spec, "updateStrategy");
    yyjson_mut_val *retention = edit_object(e, spec, "persistentVolumeClaimRetentionPolicy");

    edit_default_text(e, spec, "podManagementPolicy", "OrderedReady");
    if (rolling != NULL) {
        edit_default_int(e, rolling, "partition", 0);
        if (kube_gates_is_on(e->change->gates, KUBE_GATE_MaxUnavailableStatefulSet)) {
            edit_default_int(e, rolling, "maxUnavailable", 1);
        }
    }
    edit_default_text(e, retention, "whenDeleted", "Retain");
    edit_default_text(e, retention, "whenScaled", "Retain");
    edit_default_int(e, spec, "replicas", 1);
    edit_default_int(e, spec, "revisionHistoryLimit", 10);
    edit_each(e, spec, "volumeClaimTemplates", claim_template_default);
    (void)template_default(e, spec);
}

/* --- jobs ------------------------------------------------------------------------------------- */

static void condition_default(struct kube_edit *e, yyjson_mut_val *condition)
{
    edit_default_text(e, condition, "status", "True");
}

static void failure_rule_default(struct kube_edit *e, yyjson_mut_val *rule)
{
    edit_each(e, rule, "onPodConditions", condition_default);
}

static void job_spec_default(struct kube_edit *e, yyjson_mut_val *spec)
{
    bool per_index = kube_json_is_set(kube_json_get(spec, "backoffLimitPerIndex"));
    yyjson_mut_val *policy = kube_json_get(spec, "podFailurePolicy");

    if (!kube_json_is_set(kube_json_get(spec, "parallelism"))) {
        if (!kube_json_is_set(kube_json_get(spec, "completions"))) {
            edit_default_int(e, spec, "completions", 1);
        }
        edit_default_int(e, spec, "parallelism", 1);
    }
    edit_default_int(e, spec, "backoffLimit", per_index ? INT32_MAX : 6);
    edit_default_pointer(e, spec, "completionMode", "NonIndexed");
    edit_default_bool(e, spec, "suspend", false);
    edit_default_bool(e, spec, "manualSelector", false);
    edit_default_pointer(e, spec, "podReplacementPolicy",
                         kube_json_is_set(policy) ? "Failed" : "TerminatingOrFailed");
    edit_each(e, policy, "rules", failure_rule_default);
}

void job_default(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = edit_object(e, object, "spec");
    yyjson_mut_val *template = template_default(e, spec);

    job_spec_default(e, spec);
    labels_default(e, object, kube_json_get(kube_json_get(template, "metadata"), "labels"));
}

/* Under both names. A value that the client has set stays, and is refused if it is another. */
static void job_label(struct kube_edit *e,
                      yyjson_mut_val *labels,
                      const char *key,
                      const char *legacy_key,
                      struct kvs_view value)
{
    const char *const keys[] = {key, legacy_key};

    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        if (kube_json_get(labels, keys[i]) == NULL) {
            edit_map(e, labels, view_str(keys[i]), value);
        }
    }
}

/* The selector of a job is its uid, and its pods are labelled with that. What labels the job has
 * from its template, it has of these, too. */
void job_prepare_create(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *metadata = kube_json_get(object, "metadata");
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    yyjson_mut_val *own = kube_json_get(metadata, "labels");
    struct kvs_view uid = kube_json_get_str(metadata, "uid");
    yyjson_mut_val *labels;
    yyjson_mut_val *selector;
    bool inherited = kube_json_is_empty(own);
    struct kube_name_messages messages;

    if (kube_json_get_bool(spec, "manualSelector")) {
        return;
    }
    labels = edit_object(e, edit_object(e, edit_object(e, spec, "template"), "metadata"), "labels");
    inherited = inherited || kube_json_equal(own, labels);
    job_label(e, labels, "batch.kubernetes.io/controller-uid", "controller-uid", uid);
    job_label(e, labels, "batch.kubernetes.io/job-name", "job-name",
              kube_json_get_str(metadata, "name"));
    selector = edit_object(e, edit_object(e, spec, "selector"), "matchLabels");
    if (kube_json_get(selector, "batch.kubernetes.io/controller-uid") == NULL) {
        edit_map(e, selector, view_str("batch.kubernetes.io/controller-uid"), uid);
    }
    /* A name that is no label value is reported once, in the template. */
    if (inherited && labels != NULL &&
        (own != NULL || kube_name_label_value(kube_json_get_str(metadata, "name"), &messages))) {
        edit_copy(e, metadata, "labels", labels);
    }
}

void cronjob_default(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = edit_object(e, object, "spec");
    yyjson_mut_val *job = edit_object(e, edit_object(e, spec, "jobTemplate"), "spec");

    edit_default_text(e, spec, "concurrencyPolicy", "Allow");
    edit_default_bool(e, spec, "suspend", false);
    edit_default_int(e, spec, "successfulJobsHistoryLimit", 3);
    edit_default_int(e, spec, "failedJobsHistoryLimit", 1);
    (void)template_default(e, job);
}
