/* The HorizontalPodAutoscaler controller: scales workloads by their metrics.
 *
 *   due -> target -> fetch metrics -> replica count for each metric (autoscale_count.h)
 *                                  -> limits (autoscale_limit.h) -> scale, then status
 *
 * A sync that is not due yet is rescheduled. Recent recommendations and scaling events are kept in
 * memory, as in Kubernetes: a new leader waits a whole window before it scales down. Follows
 * Kubernetes 1.32. */
#include "base/must.h"
#include "kube/control/controllers/controllers.h"

#include <string.h>

#include "base/alloc.h"
#include "kube/object/cache/keymap.h"
#include "kube/control/controllers/autoscaling/autoscaler_int.h"
#include "kube/control/controllers/condition.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/quantity.h"

enum { NS_PER_MS = 1000000 };

#define ZEROED    "ScaledToZero"
#define BELOW_MIN "Current number of replicas below Spec.MinReplicas"

/* The in-memory state of one autoscaler. */
struct autoscaler_known {
    struct autoscale_memory memory;
    int64_t looked_ms;  /* 0: not yet */
    int64_t generation; /* at the last evaluation */
    int64_t from;       /* a requested change that has not been observed yet */
    int64_t to;
    bool has_rescaled;                   /* by the last sync */
    struct kube_label_selector selector; /* of the target's pods */
    struct kvs_view key;                 /* stored after the struct */
};

struct autoscaler_state {
    struct kube_keymap known; /* struct autoscaler_known */
};

/* The conditions, in the order in which users see them. */
enum { ABLE, ACTIVE, LIMITED, CONDITIONS };

struct autoscaler {
    struct control_sync *s;
    struct autoscaler_state *all;
    yyjson_mut_val *object;
    struct autoscaler_known *known;
    struct autoscaler_target target;
    struct autoscaler_pods pods;
    struct condition conditions[CONDITIONS]; /* no type: unchanged */
    int64_t now_ms;
    int64_t min;
    int64_t max;
    int64_t wanted;
    bool is_zeroed;          /* the autoscaler, not a user, has scaled the target to zero */
    const char *reason;      /* for a new size */
    yyjson_mut_val *metrics; /* currentMetrics; NULL: unchanged */
};

/* --- memory ----------------------------------------------------------------------------------- */

static void known_free(struct autoscaler_known *k)
{
    autoscale_memory_fini(&k->memory);
    kube_label_selector_fini(&k->selector);
    kvs_free(k);
}

static void state_fini(void *state)
{
    struct autoscaler_state *all = state;
    struct kube_keymap_at at = {0, 0};
    struct autoscaler_known *k;

    while ((k = kube_keymap_next(&all->known, &at, NULL)) != NULL) {
        known_free(k);
    }
    kube_keymap_fini(&all->known);
}

static void state_forget(struct autoscaler_state *all, struct kvs_view key)
{
    struct autoscaler_known *k = kube_keymap_remove(&all->known, key);

    if (k != NULL) {
        known_free(k);
    }
}

static struct autoscaler_known *state_of(struct autoscaler_state *all, struct kvs_view key)
{
    struct autoscaler_known *k = kube_keymap_get(&all->known, key);
    void *old;

    if (k != NULL) {
        return k;
    }
    k = kvs_calloc(1, sizeof *k + key.len);
    memcpy(k + 1, key.data, key.len);
    k->key = view_make(k + 1, key.len);
    k->selector.nothing = true;
    must(kube_keymap_put(&all->known, k->key, k, &old));
    return k;
}

/* --- conditions ------------------------------------------------------------------------------- */

static void
say(struct autoscaler *a, int which, bool is_true, const char *reason, struct kvs_view message)
{
    static const char *const types[CONDITIONS] = {"AbleToScale", "ScalingActive", "ScalingLimited"};

    a->conditions[which] = (struct condition){.type = types[which],
                                              .status = is_true ? "True" : "False",
                                              .reason = reason,
                                              .message = message};
}

static bool tracks_zero(const struct control_sync *s)
{
    const struct kube_gates *gates = controllers_config(s)->gates;

    return kube_gates_is_on(gates, KUBE_GATE_HPAScaleToZero) && kube_gates_minor(gates) >= 36;
}

static void put_zeroed(struct autoscaler *a, yyjson_mut_val *status, bool is_rescaled)
{
    const struct condition zeroed = {
        .type = ZEROED,
        .status = a->is_zeroed ? "True" : "False",
        .reason = a->is_zeroed ? ZEROED : "NotScaledToZero",
        .message = sync_print(a->s, "the HPA controller %s the workload to zero",
                              a->is_zeroed ? "scaled" : "did not scale")};

    if (!tracks_zero(a->s)) {
        condition_remove(status, ZEROED);
    } else if (is_rescaled || condition_find(status, ZEROED) != NULL) {
        condition_put(a->s, status, &zeroed);
    }
}

/* --- status ----------------------------------------------------------------------------------- */

static struct control_effect *write_status(struct autoscaler *a, int64_t desired, bool is_rescaled)
{
    struct kube_edit *e = &a->s->edit;
    yyjson_mut_val *old = kube_json_get(a->object, "status");
    yyjson_mut_val *status = edit_new(e);
    struct control_effect *written;

    if (kube_gates_is_on(controllers_config(a->s)->gates, KUBE_GATE_HPAGeneration)) {
        edit_int(e, status, "observedGeneration", kube_meta_generation(a->object));
    }
    edit_copy(e, status, "lastScaleTime", kube_json_get(old, "lastScaleTime"));
    if (is_rescaled) {
        edit_time(e, status, "lastScaleTime", sync_now_s(a->s));
    }
    edit_count(e, status, "currentReplicas", a->target.scale.replicas);
    edit_int(e, status, "desiredReplicas", desired);
    if (a->metrics != NULL && yyjson_mut_arr_size(a->metrics) == 0) {
        a->metrics = yyjson_mut_null(e->doc); /* as it is stored */
    }
    edit_copy(e, status, "currentMetrics",
              a->metrics != NULL ? a->metrics : kube_json_get(old, "currentMetrics"));
    edit_copy(e, status, "conditions", kube_json_get(old, "conditions"));
    for (int i = 0; i < CONDITIONS; i++) {
        if (a->conditions[i].type != NULL) {
            condition_put(a->s, status, &a->conditions[i]);
        }
    }
    put_zeroed(a, status, is_rescaled);
    written = status_update(a->s, "horizontalpodautoscalers", a->object, status);
    control_event_failed(a->s, written, a->object, "FailedUpdateStatus", "%M");
    return written;
}

/* Writes the status and leaves desiredReplicas unchanged. */
static void write_failure(struct autoscaler *a)
{
    write_status(a, kube_json_get_int(kube_json_get(a->object, "status"), "desiredReplicas", 0),
                 false);
}

/* --- overlapping autoscalers ------------------------------------------------------------------ */

static bool selects_any(const struct autoscaler_known *k, const struct autoscaler_pods *pods)
{
    for (size_t i = 0; i < pods->n; i++) {
        if (kube_label_selector_matches(&k->selector, kube_meta_labels(pods->objects[i]))) {
            return true;
        }
    }
    return false;
}

/* Autoscalers that select the same pods would undo each other's work, so none of them scales. */
static bool has_rivals(struct autoscaler *a)
{
    struct kvs_view namespace =
        sync_print(a->s, "%.*s/", PRINT_VIEW(kube_meta_namespace(a->object)));
    struct kube_keymap_at at = kube_keymap_seek(&a->all->known, namespace);
    struct kvs_view message;
    struct autoscaler_known *k;
    BUF(selector);
    BUF(names);
    size_t n = 0;

    while ((k = kube_keymap_next(&a->all->known, &at, NULL)) != NULL &&
           k->key.len > namespace.len &&
           view_equal(view_make(k->key.data, namespace.len), namespace)) {
        if (selects_any(k, &a->pods)) {
            buf_printf(&names, "%s%.*s", n++ > 0 ? " " : "", PRINT_VIEW(k->key));
        }
    }
    if (n > 1) {
        kube_label_selector_print(&a->known->selector, &selector);
        message = sync_print(a->s, "pods by selector %.*s are controlled by multiple HPAs: [%.*s]",
                             PRINT_VIEW(buf_view(&selector)), PRINT_VIEW(buf_view(&names)));
        say(a, ACTIVE, false, "AmbiguousSelector", message);
        control_event(a->s, a->object, "Warning", "AmbiguousSelector", "%.*s", PRINT_VIEW(message));
        control_event(a->s, a->object, "Warning", "FailedComputeMetricsReplicas", "%.*s",
                      PRINT_VIEW(message));
    }
    return n > 1;
}

/* --- metrics ---------------------------------------------------------------------------------- */

static double tolerance_of(const struct autoscaler *a, const char *direction)
{
    const struct controllers_config *config = controllers_config(a->s);
    yyjson_mut_val *behavior = kube_json_get(kube_json_get(a->object, "spec"), "behavior");
    struct kvs_view text = kube_json_get_str(kube_json_get(behavior, direction), "tolerance");
    struct kube_quantity own;

    if (text.len > 0 && kube_gates_is_on(config->gates, KUBE_GATE_HPAConfigurableTolerance) &&
        kube_quantity_parse(text, &own, NULL) == 0) {
        return (double)own.nano / 1e9;
    }
    return config->autoscaler_tolerance;
}

/* Takes the highest count of all metrics. The condition reports the first failure. Any failure
 * prevents scaling down, because that metric may need the pods. False: no recommendation. */
static bool measure(struct autoscaler *a)
{
    yyjson_mut_val *specs = kube_json_get(kube_json_get(a->object, "spec"), "metrics");
    struct autoscaler_metric first = {0};
    struct kvs_view name = view_make("", 0);
    size_t n_failed = 0;
    yyjson_mut_val *spec;
    size_t i;
    size_t n;

    a->target.tolerance = (struct autoscale_tolerance){.down = tolerance_of(a, "scaleDown"),
                                                       .up = tolerance_of(a, "scaleUp")};
    a->metrics = yyjson_mut_arr(a->s->edit.doc);
    yyjson_mut_arr_foreach(specs, i, n, spec)
    {
        struct autoscaler_metric one =
            autoscaler_measure(a->s, a->object, spec, &a->target, &a->pods);

        edit_push(&a->s->edit, a->metrics, one.status);
        if (one.failure_reason != NULL) {
            control_event(a->s, a->object, "Warning", one.failure_reason, "%.*s",
                          PRINT_VIEW(one.failure));
            first = n_failed++ == 0 ? one : first;
        } else if (one.replicas > a->wanted || a->wanted == 0) {
            a->wanted = one.replicas;
            name = one.name;
        }
    }
    if (n_failed == n || (n_failed > 0 && a->wanted < a->target.scale.replicas)) {
        say(a, ACTIVE, false, first.failure_reason,
            sync_print(a->s, "the HPA was unable to compute the replica count: %.*s",
                       PRINT_VIEW(first.failure)));
        control_event(a->s, a->object, "Warning", "FailedComputeMetricsReplicas",
                      "invalid metrics (%zu invalid out of %zu), first error is: %.*s", n_failed, n,
                      PRINT_VIEW(first.long_failure));
        a->metrics = NULL;
        return false;
    }
    say(a, ACTIVE, true, "ValidMetricFound",
        sync_print(a->s, "the HPA was able to successfully calculate a replica count from %.*s",
                   PRINT_VIEW(name)));
    a->reason = a->wanted > a->target.scale.replicas
                    ? (const char *)sync_print(a->s, "%.*s above target", PRINT_VIEW(name)).data
                    : "All metrics below target";
    return true;
}

/* --- limits ----------------------------------------------------------------------------------- */

static struct autoscale_rules read_rules(struct autoscaler *a, const char *name, int64_t window_ms)
{
    yyjson_mut_val *rules =
        kube_json_get(kube_json_get(kube_json_get(a->object, "spec"), "behavior"), name);
    yyjson_mut_val *list = kube_json_get(rules, "policies");
    struct autoscale_policy *policies =
        arena_calloc(a->s->arena, yyjson_mut_arr_size(list) + 1, sizeof *policies);
    yyjson_mut_val *policy;
    size_t i;
    size_t n = 0;

    yyjson_mut_arr_foreach(list, i, n, policy)
    {
        policies[i] = (struct autoscale_policy){
            .is_percent = kube_json_is(policy, "type", "Percent"),
            .value = kube_json_get_int(policy, "value", 0),
            .period_ms = kube_json_get_int(policy, "periodSeconds", 0) * 1000};
    }
    return (struct autoscale_rules){
        .window_ms =
            kube_json_get_int(rules, "stabilizationWindowSeconds", window_ms / 1000) * 1000,
        .select = kube_json_is(rules, "selectPolicy", "Disabled") ? AUTOSCALE_NONE
                  : kube_json_is(rules, "selectPolicy", "Min")    ? AUTOSCALE_LEAST
                                                                  : AUTOSCALE_MOST,
        .policies = policies,
        .n = n};
}

static void limit(struct autoscaler *a)
{
    int64_t downscale_ms = (int64_t)controllers_config(a->s)->autoscaler_downscale_ms;
    const struct autoscale_limits limits = {
        .min = a->min,
        .max = a->max,
        .has_rules = yyjson_mut_is_obj(kube_json_get(kube_json_get(a->object, "spec"), "behavior")),
        .up = read_rules(a, "scaleUp", 0),
        .down = read_rules(a, "scaleDown", downscale_ms)};
    struct autoscale_verdict verdict;

    if (a->s->edit.failed) {
        return;
    }
    autoscale_limit(&a->known->memory, &limits, a->target.scale.replicas, a->wanted, a->now_ms,
                    &verdict);
    /* minReplicas may have been raised while the target was at zero. */
    if (a->target.scale.replicas == 0 && a->wanted == 0) {
        a->reason = BELOW_MIN;
    }
    a->wanted = verdict.replicas > a->min ? verdict.replicas : a->min;
    say(a, ABLE, true, verdict.able_reason, view_str(verdict.able_message));
    say(a, LIMITED, verdict.is_limited, verdict.limit_reason, view_str(verdict.limit_message));
}

/* --- the new size ----------------------------------------------------------------------------- */

static struct control_effect *write_scale(struct autoscaler *a)
{
    struct control_effect *e = scale_write(a->s, &a->target.scale, a->wanted);
    struct kvs_view size =
        sync_print(a->s, "New size: %lld; reason: %s", (long long)a->wanted, a->reason);
    struct kvs_view failed =
        sync_print(a->s, "New size: %lld; reason: %s; error: %%M", (long long)a->wanted, a->reason);

    control_event_done(a->s, e, a->object, "SuccessfulRescale", size.data);
    control_event_failed(a->s, e, a->object, "FailedRescale", failed.data);
    return e;
}

static void rescale(struct autoscaler *a)
{
    struct control_effect *first;

    say(a, ABLE, true, "SucceededRescale",
        sync_print(a->s, "the HPA controller was able to update the target scale to %lld",
                   (long long)a->wanted));
    a->known->from = a->target.scale.replicas;
    a->known->to = a->wanted;
    a->known->has_rescaled = true;
    a->is_zeroed = a->wanted == 0;
    if (a->is_zeroed) {
        /* Without the condition, a target at zero would count as paused for good. */
        first = write_status(a, 0, true);
        (void)control_after(a->s, write_scale(a), first);
    } else {
        first = write_scale(a);
        (void)control_after(a->s, write_status(a, a->wanted, true), first);
    }
}

/* Records the last requested change if it took effect. */
static void settle_change(struct autoscaler *a)
{
    struct autoscaler_known *k = a->known;

    if (k->from != k->to && a->target.scale.replicas == k->to) {
        autoscale_remember(&k->memory, k->from, k->to, k->looked_ms);
    }
    k->from = k->to = 0;
}

/* --- evaluation ------------------------------------------------------------------------------- */

/* Handles the cases that need no metrics. */
static bool is_plain(struct autoscaler *a)
{
    bool wakes =
        kube_gates_minor(controllers_config(a->s)->gates) >= 36 ? a->is_zeroed : a->min == 0;

    if (a->target.scale.replicas == 0 && !wakes) {
        say(a, ACTIVE, false, "ScalingDisabled",
            VIEW_LITERAL("scaling is disabled since the replica count of the target is zero"));
        a->wanted = 0;
    } else if (a->target.scale.replicas > a->max) {
        a->reason = "Current number of replicas above Spec.MaxReplicas";
        a->wanted = a->max;
    } else if (a->target.scale.replicas > 0 && a->target.scale.replicas < a->min) {
        a->reason = BELOW_MIN;
        a->wanted = a->min;
    } else {
        return false;
    }
    a->metrics = yyjson_mut_arr(a->s->edit.doc);
    return true;
}

/* Returns false and reports the problem if the target has no valid selector. */
static bool read_selector(struct autoscaler *a)
{
    struct kube_label_selector *selector = &a->known->selector;
    struct kvs_view message = VIEW_LITERAL("selector is required");
    BUF(why);
    int err;

    kube_label_selector_fini(selector);
    err = scale_selector(a->s, &a->target.scale, selector, &why);
    if (err == KVS_E_NOT_FOUND) {
        control_event(a->s, a->object, "Warning", "SelectorRequired", "%.*s", PRINT_VIEW(message));
        say(a, ACTIVE, false, "InvalidSelector",
            VIEW_LITERAL("the HPA target's scale is missing a selector"));
    } else if (err != 0) {
        message = sync_print(a->s, "the selector of the target's scale is invalid: %.*s",
                             PRINT_VIEW(buf_view(&why)));
        control_event(a->s, a->object, "Warning", "InvalidSelector", "%.*s", PRINT_VIEW(message));
        say(a, ACTIVE, false, "InvalidSelector", message);
    }
    if (err != 0) {
        control_event(a->s, a->object, "Warning", "FailedComputeMetricsReplicas", "%.*s",
                      PRINT_VIEW(message));
        *selector = (struct kube_label_selector){.nothing = true};
    }
    a->target.selector = *selector;
    return err == 0;
}

/* False: waiting for metrics. */
static bool decide(struct autoscaler *a)
{
    if (!is_plain(a)) {
        if (!read_selector(a)) {
            write_failure(a);
            return true;
        }
        if (!autoscaler_ask(a->s, a->object, &a->target)) {
            return false;
        }
        autoscaler_read_pods(a->s, a->object, &a->target, &a->pods);
        if (has_rivals(a) || !measure(a)) {
            write_failure(a);
            return true;
        }
        limit(a);
    }
    if (a->wanted != a->target.scale.replicas && !a->s->edit.failed) {
        rescale(a);
    } else {
        write_status(a, a->target.scale.replicas, false);
    }
    return true;
}

/* False: waiting for a response, after which the sync runs again. */
static bool look(struct autoscaler *a)
{
    yyjson_mut_val *reference = kube_json_get(kube_json_get(a->object, "spec"), "scaleTargetRef");
    struct kvs_view why = view_make("", 0);
    bool has_rescaled = a->known->has_rescaled;
    enum scale_result result;

    a->known->has_rescaled = false;
    /* Check this first: the sync that receives a response no longer has the refusal. */
    if (has_rescaled && a->s->refusal.len > 0) {
        say(a, ABLE, false, "FailedUpdateScale",
            sync_print(a->s, "the HPA controller was unable to update the target scale: %.*s",
                       PRINT_VIEW(a->s->refusal)));
        a->target.scale.replicas =
            a->known->from != a->known->to
                ? a->known->from
                : kube_json_get_int(kube_json_get(a->object, "status"), "currentReplicas", 0);
        write_failure(a);
        return true;
    }
    result = scale_read(a->s, kube_meta_namespace(a->object), reference, &a->target.scale, &why);
    if (result == SCALE_ASKED) {
        return false;
    }
    if (result != SCALE_FOUND) {
        control_event(a->s, a->object, "Warning", "FailedGetScale", "%.*s", PRINT_VIEW(why));
        say(a, ABLE, false, "FailedGetScale",
            sync_print(a->s,
                       "the HPA controller was unable to get the target's current scale: %.*s",
                       PRINT_VIEW(why)));
        a->target.scale.replicas =
            kube_json_get_int(kube_json_get(a->object, "status"), "currentReplicas", 0);
        write_failure(a);
        return true;
    }
    say(a, ABLE, true, "SucceededGetScale",
        VIEW_LITERAL("the HPA controller was able to get the target's current scale"));
    autoscale_begin(&a->known->memory, a->target.scale.replicas, a->now_ms);
    settle_change(a);
    return decide(a);
}

static void autoscaler_sync(struct control_sync *s, struct kvs_view key)
{
    struct autoscaler_state *all = s->state;
    int64_t period_ms = (int64_t)controllers_config(s)->autoscaler_period_ms;
    struct autoscaler a = {.s = s, .all = all, .now_ms = (int64_t)(s->steady_ns / NS_PER_MS)};
    struct kvs_view namespace;
    struct kvs_view name;
    yyjson_mut_val *spec;
    int64_t generation;

    control_split_key(key, &namespace, &name);
    a.object = control_get(s, "horizontalpodautoscalers", namespace, name);
    if (a.object == NULL) {
        state_forget(all, key);
        return;
    }
    a.known = state_of(all, key);
    generation = kube_json_get_int(kube_json_get(a.object, "metadata"), "generation", 0);
    if (s->answer == NULL && s->refusal.len == 0 && s->stuck_ms == 0 && a.known->looked_ms > 0 &&
        a.known->generation == generation && a.now_ms < a.known->looked_ms + period_ms) {
        control_again(s, (uint64_t)(a.known->looked_ms + period_ms - a.now_ms));
        return;
    }
    spec = kube_json_get(a.object, "spec");
    a.min = kube_json_get_int(spec, "minReplicas", 1);
    a.max = kube_json_get_int(spec, "maxReplicas", 1);
    a.is_zeroed = tracks_zero(s) && condition_is(kube_json_get(a.object, "status"), ZEROED, "True");
    if (look(&a)) {
        a.known->looked_ms = a.now_ms;
        a.known->generation = generation;
        control_again(s, (uint64_t)period_ms);
    }
}

static const struct control_watch autoscaler_watches[] = {
    {"horizontalpodautoscalers", control_map_self},
    {NULL, NULL},
};

const struct controller controller_autoscaler = {
    .name = "horizontal-pod-autoscaler",
    .watches = autoscaler_watches,
    .sync = autoscaler_sync,
    .state_size = sizeof(struct autoscaler_state),
    .state_fini = state_fini,
};
