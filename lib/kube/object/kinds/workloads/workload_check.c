/* What makes workloads valid: templates that their selectors select, counts, ways to update. */
#include <stdio.h>
#include <stdlib.h>

#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/meta/meta_validate.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/select/label_selector.h"

#define NO_MATCH "`selector` does not match template `labels`"

static struct check enter_spec(const struct kube_change *change,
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

/* --- templates -------------------------------------------------------------------------------- */

void check_template_metadata(const struct check *template)
{
    struct kube_path labels = kube_path_child(template->path, "labels");
    struct kube_path annotations = kube_path_child(template->path, "annotations");
    yyjson_mut_val *metadata = kube_json_get(template->object, "metadata");
    struct kube_path path;
    struct check spec;

    check_enter(template, "spec", &path, &spec);
    kube_meta_validate_labels(kube_json_get(metadata, "labels"), &labels, template->errors);
    kube_meta_validate_annotations(kube_json_get(metadata, "annotations"), &annotations,
                                   template->errors);
    pod_check_annotations(&spec, metadata, &annotations);
}

void check_template(const struct check *template)
{
    struct kube_path path;
    struct check spec;

    if (template->old != NULL && check_equal(template, template->object, template->old)) {
        return;
    }
    check_template_metadata(template);
    check_enter(template, "spec", &path, &spec);
    pod_check_spec(&spec, NULL);
    pod_check_profiles_match(&spec, kube_json_get(template->object, "metadata"));
    if (!kube_json_is_empty(kube_json_get(spec.object, "ephemeralContainers"))) {
        check_forbid(&spec, "ephemeralContainers",
                     "ephemeral containers not allowed in pod template");
    }
}

void pod_template_validate(const struct kube_change *change,
                           yyjson_mut_val *object,
                           struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("template");
    struct check template = {.change = change,
                             .errors = errors,
                             .path = &path,
                             .object = kube_json_get(object, "template"),
                             .old = kube_json_get(change->old, "template")};

    check_template(&template);
}

static void say_no_match(const struct check *spec, yyjson_mut_val *labels)
{
    struct kube_path path;
    struct kube_path metadata_path;
    struct check template;
    struct check metadata;
    struct buf text;

    check_enter(spec, "template", &path, &template);
    check_enter(&template, "metadata", &metadata_path, &metadata);
    buf_init(&text);
    check_print_map(&text, labels);
    check_say_text(&metadata, "labels", &text, NO_MATCH);
}

static void say_selector(const struct check *spec, const char *why)
{
    struct buf text;

    buf_init(&text);
    check_print_selector(&text, kube_json_get(spec->object, "selector"));
    check_say_text(spec, "selector", &text, why);
}

/* Selectors that cannot be read are wrong for other reasons, and said to be so elsewhere; some
 * kinds say it once more. */
bool check_selector_matches(const struct check *spec, const char *unreadable)
{
    yyjson_mut_val *selector = kube_json_get(spec->object, "selector");
    yyjson_mut_val *template = kube_json_get(spec->object, "template");
    yyjson_mut_val *labels = kube_json_get(kube_json_get(template, "metadata"), "labels");
    struct kube_label_selector parsed;
    int err = kube_label_selector_read(selector, &parsed, NULL);

    if (err == KVS_E_NOMEM) {
        spec->errors->failed = true;
    } else if (err != 0 && unreadable != NULL) {
        say_selector(spec, unreadable);
    }
    if (err != 0) {
        return false;
    }
    if (!kube_label_selector_matches(&parsed, labels)) {
        say_no_match(spec, labels);
    }
    kube_label_selector_fini(&parsed);
    return true;
}

/* Pods that run for ever. `kind` as messages have it. */
static void check_runs_on(const struct check *template, const char *kind)
{
    static const char *const always[] = {"Always"};
    struct kube_path path;
    struct check pod;
    char why[80];

    check_enter(template, "spec", &path, &pod);
    check_one_of(&pod, "restartPolicy", always, ARRAY_LEN(always));
    if (kube_json_is_set(kube_json_get(pod.object, "activeDeadlineSeconds"))) {
        (void)snprintf(why, sizeof why, "activeDeadlineSeconds in %s is not Supported", kind);
        check_forbid(&pod, "activeDeadlineSeconds", why);
    }
}

static void check_lasting(const struct check *spec, const char *kind)
{
    struct kube_path path;
    struct check template;

    check_enter(spec, "template", &path, &template);
    check_template(&template);
    check_runs_on(&template, kind);
}

/* Errors about an unknown way to update show the member as a whole. */
static void
check_strategy_type(const struct check *spec, const char *name, const char *const *types, size_t n)
{
    yyjson_mut_val *strategy = kube_json_get(spec->object, name);
    struct kube_path path = kube_path_child(spec->path, name);
    struct buf text;

    for (size_t i = 0; i < n; i++) {
        if (kube_json_is(strategy, "type", types[i])) {
            return;
        }
    }
    buf_init(&text);
    if (kube_json_write(&text, strategy) != 0 || text.failed) {
        spec->errors->failed = true;
    } else {
        kube_errors_not_supported(spec->errors, &path, kube_bad_text(buf_view(&text)), types, n);
    }
    buf_fini(&text);
}

static bool selects_all(yyjson_mut_val *selector)
{
    return kube_json_is_empty(kube_json_get(selector, "matchLabels")) &&
           kube_json_is_empty(kube_json_get(selector, "matchExpressions"));
}

static void workload_selector(const struct check *spec, bool required, const char *empty)
{
    struct kube_path path = kube_path_child(spec->path, "selector");
    yyjson_mut_val *selector = kube_json_get(spec->object, "selector");

    if (!kube_json_is_set(selector)) {
        if (required) {
            check_need(spec, "selector", "");
        }
        return;
    }
    kube_label_selector_validate(selector, false, &path, spec->errors);
    if (selects_all(selector)) {
        say_selector(spec, empty);
    }
}

/* --- deployments and replica sets ------------------------------------------------------------- */

static void check_rolling(const struct check *rolling)
{
    yyjson_mut_val *unavailable = kube_json_get(rolling->object, "maxUnavailable");
    yyjson_mut_val *surge = kube_json_get(rolling->object, "maxSurge");
    struct buf text;

    check_int_or_percent(rolling, "maxUnavailable");
    check_int_or_percent(rolling, "maxSurge");
    if (check_int_or_percent_value(unavailable) == 0 && check_int_or_percent_value(surge) == 0) {
        buf_init(&text);
        check_print_int_or_string(&text, unavailable);
        check_say_text(rolling, "maxUnavailable", &text, "may not be 0 when `maxSurge` is 0");
    }
    check_at_most_all(rolling, "maxUnavailable");
}

static void check_deployment_strategy(const struct check *spec)
{
    static const char *const types[] = {"Recreate", "RollingUpdate"};
    struct kube_path path;
    struct kube_path rolling_path;
    struct check strategy;
    struct check rolling;

    check_enter(spec, "strategy", &path, &strategy);
    check_enter(&strategy, "rollingUpdate", &rolling_path, &rolling);
    check_strategy_type(spec, "strategy", types, ARRAY_LEN(types));
    if (kube_json_is(strategy.object, "type", "RollingUpdate")) {
        check_rolling(&rolling);
    } else if (kube_json_is(strategy.object, "type", "Recreate") &&
               kube_json_is_set(rolling.object)) {
        check_forbid(&strategy, "rollingUpdate",
                     "may not be specified when strategy `type` is 'Recreate'");
    }
}

/* What extensions/v1beta1 had as a field. */
static void check_rollback(const struct check *spec, yyjson_mut_val *object)
{
    struct kvs_view text =
        pod_text(kube_meta_annotations(object), "deprecated.deployment.rollback.to");
    char *end;
    long long revision = strtoll(text.data, &end, 10);

    if (*end != '\0') {
        check_say(spec, "rollback.version", kube_bad_string(text), "must be an integer");
    } else if (revision < 0) {
        check_say(spec, "rollback.version", kube_bad_int(revision), CHECK_NOT_NEGATIVE);
    }
}

static void check_progress(const struct check *spec)
{
    yyjson_mut_val *deadline = kube_json_get(spec->object, "progressDeadlineSeconds");
    int64_t ready = kube_json_get_int(spec->object, "minReadySeconds", 0);

    check_not_negative(spec, "progressDeadlineSeconds");
    if (yyjson_mut_is_int(deadline) && yyjson_mut_get_sint(deadline) <= ready) {
        check_say(spec, "progressDeadlineSeconds", kube_bad_int(yyjson_mut_get_sint(deadline)),
                  "must be greater than minReadySeconds");
    }
}

void deployment_validate(const struct kube_change *change,
                         yyjson_mut_val *object,
                         struct kube_errors *errors)
{
    struct kube_path path;
    struct check spec = enter_spec(change, object, errors, &path);

    check_not_negative(&spec, "replicas");
    workload_selector(&spec, true, "empty selector is invalid for deployment");
    if (check_selector_matches(&spec, "invalid label selector")) {
        check_lasting(&spec, "ReplicaSet");
    }
    check_deployment_strategy(&spec);
    check_not_negative(&spec, "minReadySeconds");
    check_not_negative(&spec, "revisionHistoryLimit");
    check_rollback(&spec, object);
    check_progress(&spec);
}

/* The selector of what owns pods stays: it decides which are owned. */
static void selector_validate_update(const struct kube_change *change,
                                     yyjson_mut_val *object,
                                     yyjson_mut_val *old,
                                     struct kube_errors *errors)
{
    struct kube_path path;
    struct check spec = enter_spec(change, object, errors, &path);

    check_immutable(&spec, kube_json_get(old, "spec"), "selector");
}

void deployment_validate_update(const struct kube_change *change,
                                yyjson_mut_val *object,
                                yyjson_mut_val *old,
                                struct kube_errors *errors)
{
    selector_validate_update(change, object, old, errors);
}

void replicaset_validate(const struct kube_change *change,
                         yyjson_mut_val *object,
                         struct kube_errors *errors)
{
    struct kube_path path;
    struct check spec = enter_spec(change, object, errors, &path);

    check_not_negative(&spec, "replicas");
    check_not_negative(&spec, "minReadySeconds");
    workload_selector(&spec, true, "empty selector is invalid for deployment");
    if (check_selector_matches(&spec, "invalid label selector")) {
        check_lasting(&spec, "ReplicaSet");
    }
}

void replicaset_validate_update(const struct kube_change *change,
                                yyjson_mut_val *object,
                                yyjson_mut_val *old,
                                struct kube_errors *errors)
{
    selector_validate_update(change, object, old, errors);
}

/* --- replication controllers ------------------------------------------------------------------ */

/* Its selector is a plain map. */
static bool map_selects(yyjson_mut_val *selector, yyjson_mut_val *labels)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(selector);
    yyjson_mut_obj_iter among = yyjson_mut_obj_iter_with(labels);
    yyjson_mut_val *key;

    /* Both are sorted, and the search goes on behind the last hit. */
    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        yyjson_mut_val *value =
            yyjson_mut_obj_iter_getn(&among, yyjson_mut_get_str(key), yyjson_mut_get_len(key));

        if (value == NULL ||
            !view_equal(kube_json_str(value), kube_json_str(yyjson_mut_obj_iter_get_val(key)))) {
            return false;
        }
    }
    return true;
}

void controller_validate(const struct kube_change *change,
                         yyjson_mut_val *object,
                         struct kube_errors *errors)
{
    struct kube_path path;
    struct check spec = enter_spec(change, object, errors, &path);
    yyjson_mut_val *selector = kube_json_get(spec.object, "selector");
    yyjson_mut_val *template = kube_json_get(spec.object, "template");
    yyjson_mut_val *labels = kube_json_get(kube_json_get(template, "metadata"), "labels");

    check_not_negative(&spec, "minReadySeconds");
    if (kube_json_is_empty(selector)) {
        check_need(&spec, "selector", "");
    }
    check_not_negative(&spec, "replicas");
    if (!yyjson_mut_is_obj(template)) {
        check_need(&spec, "template", "");
        return;
    }
    if (!map_selects(selector, labels)) {
        say_no_match(&spec, labels);
    }
    check_lasting(&spec, "ReplicationController");
}

/* --- daemon sets ------------------------------------------------------------------------------ */

static void check_daemon_rolling(const struct check *rolling)
{
    yyjson_mut_val *surge = kube_json_get(rolling->object, "maxSurge");
    bool has_unavailable =
        check_int_or_percent_value(kube_json_get(rolling->object, "maxUnavailable")) != 0;
    bool has_surge = check_int_or_percent_value(surge) != 0;
    struct buf text;

    check_int_or_percent(rolling, "maxUnavailable");
    check_int_or_percent(rolling, "maxSurge");
    check_at_most_all(rolling, "maxUnavailable");
    check_at_most_all(rolling, "maxSurge");
    if (has_unavailable && has_surge) {
        buf_init(&text);
        check_print_int_or_string(&text, surge);
        check_say_text(rolling, "maxSurge", &text,
                       "may not be set when maxUnavailable is non-zero");
    } else if (!has_unavailable && !has_surge) {
        check_need(rolling, "maxUnavailable", "cannot be 0 when maxSurge is 0");
    }
}

void daemonset_validate(const struct kube_change *change,
                        yyjson_mut_val *object,
                        struct kube_errors *errors)
{
    static const char *const types[] = {"RollingUpdate", "OnDelete"};
    struct kube_path path;
    struct check spec = enter_spec(change, object, errors, &path);
    struct kube_path strategy_path;
    struct kube_path rolling_path;
    struct check strategy;
    struct check rolling;

    workload_selector(&spec, false, "empty selector is invalid for daemonset");
    check_selector_matches(&spec, NULL);
    check_lasting(&spec, "DaemonSet");
    check_not_negative(&spec, "minReadySeconds");
    check_enter(&spec, "updateStrategy", &strategy_path, &strategy);
    check_strategy_type(&spec, "updateStrategy", types, ARRAY_LEN(types));
    check_enter(&strategy, "rollingUpdate", &rolling_path, &rolling);
    if (kube_json_is(strategy.object, "type", "RollingUpdate")) {
        check_daemon_rolling(&rolling);
    }
    check_not_negative(&spec, "revisionHistoryLimit");
}

void daemonset_validate_update(const struct kube_change *change,
                               yyjson_mut_val *object,
                               yyjson_mut_val *old,
                               struct kube_errors *errors)
{
    selector_validate_update(change, object, old, errors);
}

/* --- stateful sets ---------------------------------------------------------------------------- */

static void check_stateful_rolling(const struct check *rolling)
{
    yyjson_mut_val *unavailable = kube_json_get(rolling->object, "maxUnavailable");
    struct buf text;

    check_not_negative(rolling, "partition");
    if (!kube_json_is_set(unavailable)) {
        return;
    }
    check_int_or_percent(rolling, "maxUnavailable");
    if (check_int_or_percent_value(unavailable) == 0) {
        buf_init(&text);
        check_print_int_or_string(&text, unavailable);
        check_say_text(rolling, "maxUnavailable", &text, "cannot be 0");
    }
    check_at_most_all(rolling, "maxUnavailable");
}

static void check_stateful_strategy(const struct check *spec)
{
    struct kvs_view management = pod_text(spec->object, "podManagementPolicy");
    struct kube_path path;
    struct kube_path rolling_path;
    struct check strategy;
    struct check rolling;

    if (!view_equal_str(management, "OrderedReady") && !view_equal_str(management, "Parallel")) {
        check_say(spec, "podManagementPolicy", kube_bad_string(management),
                  "must be 'OrderedReady' or 'Parallel'");
    }
    check_enter(spec, "updateStrategy", &path, &strategy);
    check_enter(&strategy, "rollingUpdate", &rolling_path, &rolling);
    if (kube_json_is(strategy.object, "type", "RollingUpdate")) {
        check_stateful_rolling(&rolling);
    } else if (!kube_json_is(strategy.object, "type", "OnDelete")) {
        pod_say_json(spec, "updateStrategy", strategy.object,
                     "must be 'RollingUpdate' or 'OnDelete'");
    } else if (yyjson_mut_is_obj(rolling.object)) {
        pod_say_json(&strategy, "rollingUpdate", rolling.object,
                     "only allowed for updateStrategy 'RollingUpdate'");
    }
}

/* Kubernetes does not look into the template: its pods have volumes that the template has not, so
 * what is wrong there shows when the first pod is refused. */
static void check_claim_template(const struct check *claim, void *ctx)
{
    struct kube_path path;
    struct check spec;

    (void)ctx;
    check_enter(claim, "spec", &path, &spec);
    check_claim_spec(&spec);
}

/* A copy of the template as the controller completes it: with a volume for each claim template. */
static yyjson_mut_val *stateful_template(const struct check *spec)
{
    struct kube_edit e = {.doc = spec->change->doc};
    yyjson_mut_val *copy = kube_json_copy(e.doc, kube_json_get(spec->object, "template"));
    yyjson_mut_val *pod = kube_json_get(copy, "spec");
    yyjson_mut_arr_iter own = yyjson_mut_arr_iter_with(kube_json_get(pod, "volumes"));
    yyjson_mut_arr_iter claims =
        yyjson_mut_arr_iter_with(kube_json_get(spec->object, "volumeClaimTemplates"));
    struct kube_keymap names;
    yyjson_mut_val *next;

    kube_json_remove(pod, "hostname");
    kube_json_remove(pod, "subdomain");
    kube_json_remove(pod, "volumes");
    kube_keymap_init(&names);
    while ((next = yyjson_mut_arr_iter_next(&claims)) != NULL) {
        struct kvs_view name = pod_text(kube_json_get(next, "metadata"), "name");
        yyjson_mut_val *volume = edit_new(&e);
        void *before = NULL;

        e.failed = kube_keymap_put(&names, name, next, &before) != 0 || e.failed;
        if (before == NULL) {
            edit_text(&e, volume, "name", name);
            edit_text(&e, edit_object(&e, volume, "persistentVolumeClaim"), "claimName", name);
            edit_append(&e, pod, "volumes", volume);
        }
    }
    while ((next = yyjson_mut_arr_iter_next(&own)) != NULL) {
        if (kube_keymap_get(&names, pod_text(next, "name")) == NULL) {
            edit_append(&e, pod, "volumes", kube_json_copy(e.doc, next));
        }
    }
    kube_keymap_fini(&names);
    spec->errors->failed = spec->errors->failed || e.failed || copy == NULL;
    return copy;
}

static void check_stateful_template(const struct check *spec)
{
    struct kube_path path;
    struct check template;

    check_enter(spec, "template", &path, &template);
    if (!check_since(spec, 34)) {
        check_template_metadata(&template);
    } else if (template.old == NULL || !check_equal(spec, template.object, template.old) ||
               !check_equal(spec, kube_json_get(spec->object, "volumeClaimTemplates"),
                            kube_json_get(spec->old, "volumeClaimTemplates"))) {
        struct check completed = template;

        completed.object = stateful_template(spec);
        completed.old = NULL;
        check_template(&completed);
    }
    check_runs_on(&template, "StatefulSet");
}

void statefulset_validate(const struct kube_change *change,
                          yyjson_mut_val *object,
                          struct kube_errors *errors)
{
    static const char *const retentions[] = {"Retain", "Delete"};
    struct kube_path path;
    struct check spec = enter_spec(change, object, errors, &path);
    struct kube_path retention_path;
    struct kube_path ordinals = kube_path_child(&path, "ordinals.start");
    struct check retention;
    int64_t start = kube_json_get_int(kube_json_get(spec.object, "ordinals"), "start", 0);

    check_stateful_strategy(&spec);
    check_enter(&spec, "persistentVolumeClaimRetentionPolicy", &retention_path, &retention);
    check_one_of(&retention, "whenDeleted", retentions, ARRAY_LEN(retentions));
    check_one_of(&retention, "whenScaled", retentions, ARRAY_LEN(retentions));
    if (change->old == NULL && change_since(change, 34)) {
        check_each(&spec, "volumeClaimTemplates", check_claim_template, NULL);
    }
    check_not_negative(&spec, "replicas");
    check_not_negative(&spec, "minReadySeconds");
    if (start < 0) {
        kube_errors_invalid(errors, &ordinals, kube_bad_int(start), CHECK_NOT_NEGATIVE);
    }
    if (change->old == NULL && change_since(change, 33)) {
        check_name(&spec, "serviceName", kube_name_dns1123_label);
    }
    workload_selector(&spec, true, "empty selector is invalid for statefulset");
    check_selector_matches(&spec, "");
    check_stateful_template(&spec);
}

void statefulset_validate_update(const struct kube_change *change,
                                 yyjson_mut_val *object,
                                 yyjson_mut_val *old_object,
                                 struct kube_errors *errors)
{
    static const char *const fixed[] = {"serviceName", "selector", "volumeClaimTemplates",
                                        "podManagementPolicy", "revisionHistoryLimit"};
    struct kube_path path;
    struct check spec = enter_spec(change, object, errors, &path);
    yyjson_mut_val *old = kube_json_get(old_object, "spec");

    for (size_t i = 0; i < ARRAY_LEN(fixed) - (change_since(change, 33) ? 1 : 0); i++) {
        if (!check_equal(&spec, kube_json_get(spec.object, fixed[i]),
                         kube_json_get(old, fixed[i]))) {
            kube_errors_forbidden(
                errors, &path,
                change_since(change, 33)
                    ? "updates to statefulset spec for fields other than 'replicas', 'ordinals', "
                      "'template', 'updateStrategy', 'revisionHistoryLimit', "
                      "'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden"
                    : "updates to statefulset spec for fields other than 'replicas', 'ordinals', "
                      "'template', 'updateStrategy', 'persistentVolumeClaimRetentionPolicy' and "
                      "'minReadySeconds' are forbidden");
            return;
        }
    }
}
