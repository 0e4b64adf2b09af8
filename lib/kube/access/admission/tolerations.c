/* PodTolerationRestriction: default and allowed tolerations, by namespace or for the cluster.
 * ExtendedResourceToleration: a pod tolerates the taint named after a device that it requests. */
#include "kube/access/admission/admission_int.h"
#include "kube/access/admission/config.h"
#include "kube/object/kinds/check.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/pod/qos.h"

#define DEFAULTS "scheduler.alpha.kubernetes.io/defaultTolerations"
#define ALLOWED  "scheduler.alpha.kubernetes.io/tolerationsWhitelist"

enum {
    CONFIGURED_MAX = 100, /* each is compared with all of a pod's */
    PRUNED_MAX = 256,     /* pruning is quadratic: longer lists keep their redundant items */
};

static const char *const text_members[] = {"key", "operator", "value", "effect"};

static bool same_text(yyjson_mut_val *a, yyjson_mut_val *b, const char *name)
{
    return view_equal(kube_json_get_str(a, name), kube_json_get_str(b, name));
}

static int64_t seconds_of(yyjson_mut_val *toleration)
{
    return kube_json_get_int(toleration, "tolerationSeconds", INT64_MAX);
}

static bool toleration_equal(yyjson_mut_val *a, yyjson_mut_val *b)
{
    for (size_t i = 0; i < ARRAY_LEN(text_members); i++) {
        if (!same_text(a, b, text_members[i])) {
            return false;
        }
    }
    return seconds_of(a) == seconds_of(b);
}

/* True if `wide` tolerates all that `narrow` does. */
static bool toleration_covers(yyjson_mut_val *wide, yyjson_mut_val *narrow)
{
    bool any_value = kube_json_is(wide, "operator", "Exists");
    bool key =
        same_text(wide, narrow, "key") || (any_value && kube_json_get_str(wide, "key").len == 0);
    bool effect = same_text(wide, narrow, "effect") || kube_json_get_str(wide, "effect").len == 0;
    bool time =
        !kube_json_is(wide, "effect", "NoExecute") || seconds_of(narrow) <= seconds_of(wide);
    bool value = any_value ||
                 (kube_json_is(narrow, "operator", "Equal") && same_text(wide, narrow, "value"));

    return (key && effect && time && value) || toleration_equal(wide, narrow);
}

static bool list_covers(yyjson_mut_val *list, yyjson_mut_val *toleration)
{
    JSON_EACH(item, list) {
        if (toleration_covers(item, toleration)) {
            return true;
        }
    }
    return false;
}

bool admit_tolerations_are_valid(yyjson_mut_val *list)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(list);
    bool ok = !kube_json_is_set(list) || (yyjson_mut_is_arr(list) && at.max <= CONFIGURED_MAX);
    yyjson_mut_val *item;

    while (ok && (item = yyjson_mut_arr_iter_next(&at)) != NULL) {
        yyjson_mut_val *seconds = kube_json_get(item, "tolerationSeconds");

        ok = yyjson_mut_is_obj(item) && (!kube_json_is_set(seconds) || yyjson_mut_is_int(seconds));
        for (size_t i = 0; ok && i < ARRAY_LEN(text_members); i++) {
            yyjson_mut_val *text = kube_json_get(item, text_members[i]);

            ok = !kube_json_is_set(text) || yyjson_mut_is_str(text);
        }
    }
    return ok;
}

/* Copies only the known members, in the API's order. */
static yyjson_mut_val *toleration_copy(struct kube_edit *e, yyjson_mut_val *from)
{
    yyjson_mut_val *to = edit_new(e);

    for (size_t i = 0; i < ARRAY_LEN(text_members); i++) {
        if (kube_json_get_str(from, text_members[i]).len > 0) {
            edit_text(e, to, text_members[i], kube_json_get_str(from, text_members[i]));
        }
    }
    if (kube_json_is_set(kube_json_get(from, "tolerationSeconds"))) {
        edit_int(e, to, "tolerationSeconds", seconds_of(from));
    }
    return to;
}

static yyjson_mut_val *toleration_of_taint(struct kube_edit *e, struct kvs_view key)
{
    yyjson_mut_val *toleration = edit_new(e);

    edit_text(e, toleration, "key", key);
    edit_text(e, toleration, "operator", view_str("Exists"));
    edit_text(e, toleration, "effect", view_str("NoSchedule"));
    return toleration;
}

/* --- PodTolerationRestriction ----------------------------------------------------------------- */

/* The status has no reason, as in Kubernetes. */
static void restriction_fail(struct kube_admission *a, const char *text)
{
    kube_status_plain(a->status, 500, view_str(text));
    a->err = KVS_E_INVALID;
}

/* If the namespace has the annotation, replaces `*list` with its list and returns true. */
static bool
restriction_of_namespace(struct kube_admission *a, const char *key, yyjson_mut_val **list)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_view text;
    int err;

    if (!kube_meta_annotation(admit_own_namespace(a), view_str(key), &text)) {
        return false;
    }
    *list = NULL;
    err = text.len == 0 ? 0 : kube_json_read_into(a->doc, text, &limits, list, NULL);
    if (err == KVS_E_NOMEM) {
        a->edit.failed = true;
    } else if (err != 0 || !admit_tolerations_are_valid(*list)) {
        restriction_fail(a,
                         "an annotation of the namespace is not a list of at most 100 tolerations");
    }
    return true;
}

static bool is_covered_later(yyjson_mut_arr_iter rest, yyjson_mut_val *toleration)
{
    yyjson_mut_val *item;

    while ((item = yyjson_mut_arr_iter_next(&rest)) != NULL) {
        if (toleration_covers(item, toleration) && !toleration_equal(item, toleration)) {
            return true;
        }
    }
    return false;
}

static void restriction_prune(struct kube_admission *a, yyjson_mut_val *spec)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(spec, "tolerations"));
    yyjson_mut_val *kept = yyjson_mut_arr(a->doc);
    yyjson_mut_val *item;

    if (at.max > PRUNED_MAX) {
        return;
    }
    while ((item = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (!list_covers(kept, item) && !is_covered_later(at, item)) {
            edit_push(&a->edit, kept, toleration_copy(&a->edit, item));
        }
    }
    edit_put(&a->edit, spec, "tolerations", kept);
}

static void restriction_add(struct kube_admission *a, yyjson_mut_val *spec, yyjson_mut_val *added)
{
    if (!list_covers(kube_json_get(spec, "tolerations"), added)) {
        edit_append(&a->edit, spec, "tolerations", toleration_copy(&a->edit, added));
    }
}

void admit_restriction_mutate(struct kube_admission *a)
{
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");
    yyjson_mut_val *defaults = NULL;
    yyjson_mut_arr_iter at;
    yyjson_mut_val *item;
    bool has_requests;
    bool skips_empty = kube_gates_is_on(a->gates, KUBE_GATE_PodLevelResourcesFixKubeletQOSClass);

    if (!admit_is(a, KUBE_RES_POD) || spec == NULL) {
        return;
    }
    if (a->operation == KUBE_OPERATION_CREATE) {
        defaults = a->config == NULL ? NULL : a->config->default_tolerations;
        (void)restriction_of_namespace(a, DEFAULTS, &defaults);
    }
    if (a->err != 0) {
        return;
    }
    at = yyjson_mut_arr_iter_with(defaults);
    while ((item = yyjson_mut_arr_iter_next(&at)) != NULL) {
        restriction_add(a, spec, item);
    }
    has_requests = strcmp(kube_pod_qos(spec, skips_empty), "BestEffort") != 0;
    if (has_requests) {
        restriction_add(
            a, spec, toleration_of_taint(&a->edit, view_str("node.kubernetes.io/memory-pressure")));
    }
    if (has_requests || at.max > 0) {
        restriction_prune(a, spec);
    }
    admit_restriction_validate(a);
}

void admit_restriction_validate(struct kube_admission *a)
{
    yyjson_mut_arr_iter at =
        yyjson_mut_arr_iter_with(kube_json_get(kube_json_get(a->object, "spec"), "tolerations"));
    yyjson_mut_val *allowed = a->config == NULL ? NULL : a->config->allowed_tolerations;
    yyjson_mut_val *item;
    bool is_own;

    if (!admit_is(a, KUBE_RES_POD) || at.max == 0) {
        return;
    }
    is_own = restriction_of_namespace(a, ALLOWED, &allowed);
    while (a->err == 0 && !kube_json_is_empty(allowed) &&
           (item = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (!list_covers(allowed, item)) {
            restriction_fail(a, is_own ? "pod tolerations (possibly merged with namespace default "
                                         "tolerations) conflict with its namespace whitelist"
                                       : "pod tolerations (possibly merged with namespace default "
                                         "tolerations) conflict with its cluster whitelist");
        }
    }
}

/* --- ExtendedResourceToleration --------------------------------------------------------------- */

/* Adds the names to `set`, if there is one, and returns how many there are. */
static size_t extended_collect(yyjson_mut_val *spec, struct admit_set *set)
{
    static const char *const lists[] = {"containers", "initContainers"};
    size_t n = 0;

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        JSON_EACH(item, kube_json_get(spec, lists[i])) {
            yyjson_mut_obj_iter at = yyjson_mut_obj_iter_with(
                kube_json_get(kube_json_get(item, "resources"), "requests"));

            n += at.max;
            while (set != NULL && (item = yyjson_mut_obj_iter_next(&at)) != NULL) {
                if (check_is_extended(kube_json_str(item))) {
                    admit_set_add(set, kube_json_str(item));
                }
            }
        }
    }
    return n;
}

void admit_extended(struct kube_admission *a)
{
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(spec, "tolerations"));
    struct admit_set tolerated;
    struct admit_set names;
    yyjson_mut_val *item;

    if (!admit_is(a, KUBE_RES_POD)) {
        return;
    }
    tolerated = admit_set_new(a, at.max);
    while ((item = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (kube_json_is(item, "operator", "Exists") &&
            kube_json_is(item, "effect", "NoSchedule")) {
            admit_set_add(&tolerated, kube_json_get_str(item, "key"));
        }
    }
    admit_set_sort(&tolerated);
    names = admit_set_new(a, extended_collect(spec, NULL));
    (void)extended_collect(spec, &names);
    admit_set_sort(&names);
    for (size_t i = 0; i < names.n; i++) {
        if ((i == 0 || !view_equal(names.items[i - 1], names.items[i])) &&
            !admit_set_has(&tolerated, names.items[i])) {
            edit_append(&a->edit, spec, "tolerations",
                        toleration_of_taint(&a->edit, names.items[i]));
        }
    }
}
