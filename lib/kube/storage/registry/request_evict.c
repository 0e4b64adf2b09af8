/* Eviction: a deletion that asks the pod's disruption budget first. The budget is told before the
 * pod goes, so of many evictions at a time no more succeed than it allows:
 *
 *     read pod -> budget allows one less, knows the pod -> read pod -> mark or delete it
 *
 * Rules and texts: EvictionREST of k8s.io/kubernetes 1.32. */
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/json/tree.h"
#include "kube/object/meta/condition.h"
#include "kube/object/meta/object_meta.h"
#include "kube/storage/registry/registry_int.h"
#include "kube/object/select/label_selector.h"

enum { DISRUPTED_PODS_MAX = 2000 };

static const char cannot[] = "Cannot evict pod as it would violate the pod's disruption budget.";
static const char budget_cause[] = "DisruptionBudget";

/* --- the budget ------------------------------------------------------------------------------- */

static int64_t evict_number(yyjson_mut_val *object, const char *name)
{
    return kube_json_get_int(object, name, 0);
}

static bool evict_guards(yyjson_mut_val *budget, yyjson_mut_val *pod)
{
    yyjson_mut_val *spec = kube_json_get(budget, "spec");
    struct kube_label_selector selector;
    bool matches;

    if (kube_label_selector_read(kube_json_get(spec, "selector"), &selector, NULL) != 0) {
        return false; /* a selector that is none guards nothing */
    }
    matches = kube_label_selector_matches(&selector, kube_meta_labels(pod));
    kube_label_selector_fini(&selector);
    return matches;
}

/* The only budget that guards the pod; NULL if none does. */
static int evict_find_budget(struct kube_request *q,
                             yyjson_mut_val *pod,
                             yyjson_mut_val **ret_budget,
                             uint64_t *ret_revision)
{
    const struct kube_cache *budgets = q->registry->budgets;
    struct kvs_view namespace = q->route->namespace;
    struct kube_keymap_at at = kube_cache_seek(budgets, namespace);
    struct kube_item *item;

    *ret_budget = NULL;
    if (budgets->sealed) {
        kube_status_internal(&q->status, "cannot decrypt one of the poddisruptionbudgets");
        return KVS_E_INVALID;
    }
    while ((item = kube_cache_next(budgets, &at, namespace)) != NULL) {
        yyjson_mut_val *budget;
        int err = request_decode_stored(q, budgets->resource, kube_item_json(item), item->revision,
                                        &budget);

        if (err != 0) {
            return err;
        }
        if (evict_guards(budget, pod)) {
            if (*ret_budget != NULL) {
                kube_status_plain(&q->status, 500,
                                  view_str("This pod has more than one PodDisruptionBudget, which "
                                           "the eviction subresource does not support."));
                return KVS_E_INVALID;
            }
            *ret_budget = budget;
            *ret_revision = item->revision;
        }
    }
    return 0;
}

/* --- may it go? ------------------------------------------------------------------------------- */

static int evict_later(struct kube_request *q, struct buf *why)
{
    kube_status_too_many(&q->status, cannot, budget_cause, buf_view(why));
    buf_fini(why);
    return KVS_E_INVALID;
}

static int evict_exhausted(struct kube_request *q, yyjson_mut_val *budget)
{
    yyjson_mut_val *status = kube_json_get(budget, "status");
    yyjson_mut_val *allowed = kube_condition_find(budget, "DisruptionAllowed");
    struct kvs_view name = kube_meta_name(budget);
    struct kvs_view failure = kube_json_get_str(allowed, "message");
    struct buf why;

    buf_init(&why);
    buf_printf(&why, "The disruption budget %.*s ", (int)name.len, (const char *)name.data);
    if (kube_json_is(allowed, "reason", "SyncFailed") && failure.len > 0 &&
        kube_json_is(allowed, "status", "False")) {
        buf_append_str(&why, "does not allow evicting pods currently because it failed sync: ");
        buf_append_view(&why, failure);
    } else {
        buf_printf(&why, "needs %lld healthy pods and has %lld currently",
                   (long long)evict_number(status, "desiredHealthy"),
                   (long long)evict_number(status, "currentHealthy"));
    }
    return evict_later(q, &why);
}

static int
evict_forbid(struct kube_request *q, struct kvs_view budget, const char *text, const char *why)
{
    static const struct kube_resource about = {.group = "policy", .plural = "poddisruptionbudget"};
    struct kube_status *s = &q->status;
    BUF(message);

    kube_status_forbidden(s, &about, budget, "%s", text);
    if (kube_gates_minor(&q->registry->gates) < 37) {
        return KVS_E_INVALID;
    }
    buf_printf(&message, "The disruption budget %.*s does not allow evicting pods currently: %s",
               PRINT_VIEW(budget), why);
    s->causes = arena_calloc(&s->arena, 1, sizeof *s->causes);
    if (s->causes != NULL && arena_copy(&s->arena, buf_view(&message), &s->causes->message) == 0) {
        s->causes->reason = budget_cause;
        s->n_causes = 1;
    }
    return KVS_E_INVALID;
}

static int evict_ask(struct kube_request *q, yyjson_mut_val *budget)
{
    static const char negative[] = "pdb disruptions allowed is negative";
    yyjson_mut_val *status = kube_json_get(budget, "status");
    struct kvs_view name = kube_meta_name(budget);
    int64_t allowed = evict_number(status, "disruptionsAllowed");
    struct buf why;
    int err;

    if (evict_number(status, "observedGeneration") < kube_meta_generation(budget)) {
        buf_init(&why);
        buf_printf(&why, "The disruption budget %.*s is still being processed by the server.",
                   (int)name.len, (const char *)name.data);
        err = evict_later(q, &why);
        q->status.retry_after_s = 10;
        return err;
    }
    if (allowed < 0) {
        return evict_forbid(q, name, negative, negative);
    }
    if (yyjson_mut_obj_size(kube_json_get(status, "disruptedPods")) > DISRUPTED_PODS_MAX) {
        return evict_forbid(
            q, name,
            "DisruptedPods map too big - too many evictions not confirmed by PDB controller",
            "too many pending evictions not confirmed by PDB controller");
    }
    return allowed == 0 ? evict_exhausted(q, budget) : 0;
}

/* A pod that does not serve anyway may go, if the others are enough or the budget says so. */
static bool evict_is_no_loss(yyjson_mut_val *budget, yyjson_mut_val *pod)
{
    yyjson_mut_val *status = kube_json_get(budget, "status");
    struct kvs_view policy =
        kube_json_get_str(kube_json_get(budget, "spec"), "unhealthyPodEvictionPolicy");
    int64_t desired = evict_number(status, "desiredHealthy");

    return !kube_condition_is_true(pod, "Ready") &&
           (view_equal_str(policy, "AlwaysAllow") ||
            (desired > 0 && evict_number(status, "currentHealthy") >= desired));
}

/* --- telling the budget ----------------------------------------------------------------------- */

static void evict_budget_cb(struct kube_store_write *w)
{
    struct kube_request *q = container_of(w, struct kube_request, write);

    q->has_leave = w->done;
    q->is_fresh = w->done; /* else the cache was behind */
    request_restart(q, w->status);
}

static int evict_count(struct kube_request *q, yyjson_mut_val *budget, struct kvs_view now)
{
    const struct kube_condition none_left = {.type = "DisruptionAllowed",
                                             .status = "False",
                                             .reason = "InsufficientPods",
                                             .generation = kube_meta_generation(budget)};
    yyjson_mut_val *status = kube_json_get(budget, "status");
    yyjson_mut_val *pods = kube_json_get(status, "disruptedPods");
    int64_t allowed = evict_number(status, "disruptionsAllowed") - 1;

    if (!yyjson_mut_is_obj(pods)) {
        (void)yyjson_mut_obj_remove_key(status, "disruptedPods");
        pods = yyjson_mut_obj_add_obj(q->doc, status, "disruptedPods");
    }
    if (pods == NULL ||
        kube_tree_set(q->doc, pods, q->route->name,
                      yyjson_mut_strncpy(q->doc, now.data, now.len)) != 0 ||
        !yyjson_mut_obj_put(status, yyjson_mut_str(q->doc, "disruptionsAllowed"),
                            yyjson_mut_sint(q->doc, allowed))) {
        return KVS_E_NOMEM;
    }
    return allowed == 0 ? kube_condition_set(q->doc, budget, &none_left, now) : 0;
}

static int evict_write_budget(struct kube_request *q,
                              yyjson_mut_val *budget,
                              uint64_t revision,
                              struct kvs_view now)
{
    const struct kube_resource *r = q->registry->budgets->resource;
    int err = evict_count(q, budget, now);

    if (err == 0) {
        err = request_normalise(q, r, budget);
    }
    if (err == 0) {
        kube_meta_remove(budget, "resourceVersion");
        buf_clear(&q->value);
        err = kube_json_write(&q->value, budget);
    }
    q->write = (struct kube_store_write){
        .cb = evict_budget_cb, .op = KUBE_STORE_PUT, .expected = revision};
    if (err == 0) {
        err = request_key_of(q, r, q->route->namespace, kube_meta_name(budget), &q->write.key);
    }
    if (err == 0) {
        q->write.value = buf_view(&q->value);
        err = kube_store_write(q->registry->store, &q->write);
    }
    return err == 0 ? REQUEST_WAITING : err;
}

/* Has the pod leave to go? That may have to be written down first. */
static int evict_get_leave(struct kube_request *q, yyjson_mut_val *pod, struct kvs_view now)
{
    struct kvs_view phase = kube_json_get_str(kube_json_get(pod, "status"), "phase");
    yyjson_mut_val *budget;
    uint64_t revision = 0;
    int err;

    if (q->has_leave || kube_meta_is_deleting(pod) || view_equal_str(phase, "Pending") ||
        view_equal_str(phase, "Succeeded") || view_equal_str(phase, "Failed")) {
        return 0;
    }
    if (!q->is_fresh) {
        return REQUEST_REFRESH;
    }
    err = evict_find_budget(q, pod, &budget, &revision);
    if (err != 0 || budget == NULL || evict_is_no_loss(budget, pod)) {
        return err;
    }
    err = evict_ask(q, budget);
    return err != 0 || q->dry_run ? err : evict_write_budget(q, budget, revision, now);
}

/* --- the pod ---------------------------------------------------------------------------------- */

static int evict_delete(struct kube_request *q,
                        const struct kube_delete_options *options,
                        yyjson_mut_val *pod,
                        struct kvs_view now)
{
    static const struct kube_condition disrupted = {.type = "DisruptionTarget",
                                                    .status = "True",
                                                    .reason = "EvictionByEvictionAPI",
                                                    .message =
                                                        VIEW_LITERAL("Eviction API: evicting")};
    struct kube_rules rules = request_rules(q);
    bool same = false;
    int err = kube_rules_delete(&rules, options, pod, &same, &q->gone);

    if (err != 0) {
        return err;
    }
    return same ? request_answer_same(q) : kube_condition_set(q->doc, pod, &disrupted, now);
}

/* Options that a deletion may have, but an eviction may not. */
static int evict_check_options(struct kube_request *q, yyjson_mut_val *options)
{
    static const char unsafe[] = KUBE_OPTION_UNSAFE_DELETE;
    const struct kube_path root = kube_path_root("deleteOptions");
    const struct kube_path path = kube_path_child(&root, unsafe);
    yyjson_mut_val *dry_run = kube_json_get(options, "dryRun");
    struct kube_errors errors;
    int err;

    if (q->query->dry_run && yyjson_mut_arr_size(dry_run) > 0 &&
        (yyjson_mut_arr_size(dry_run) > 1 ||
         !view_equal_str(kube_json_str(yyjson_mut_arr_get_first(dry_run)), "All"))) {
        kube_status_plain(&q->status, 500,
                          view_str("Non-matching dry-run options in request and content"));
        return KVS_E_INVALID;
    }
    if (!kube_json_get_bool(options, unsafe)) {
        return 0;
    }
    kube_errors_init(&errors);
    kube_errors_invalid(&errors, &path, kube_bad_bool(true),
                        "can not be set for pod eviction, try after removing the option");
    err = kube_errors_result(&errors);
    if (err == KVS_E_INVALID) {
        kube_status_invalid(&q->status, kube_request_type(q), q->route->name, &errors);
    }
    kube_errors_fini(&errors);
    return err;
}

int request_evict(struct kube_request *q, yyjson_mut_val *pod, yyjson_mut_val *eviction)
{
    struct kube_delete_options options = {.grace_period_s = -1};
    struct kube_rules rules = request_rules(q);
    char text[KUBE_TIME_TEXT_MAX];
    size_t len =
        kube_time_print((struct kube_time){.seconds = (int64_t)(rules.now_ns / 1000000000)}, text);
    yyjson_mut_val *given = kube_json_get(eviction, "deleteOptions");
    int outcome = evict_check_options(q, given);

    if (outcome == 0) {
        outcome = request_read_options(q, &options, given);
    }
    if (outcome == 0) {
        outcome = evict_get_leave(q, pod, view_make(text, len));
    }
    return outcome == 0 ? evict_delete(q, &options, pod, view_make(text, len)) : outcome;
}
