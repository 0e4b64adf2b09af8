/* Evicts the pods that use a device with a NoExecute taint, once their claim no longer tolerates
 * it. Keys are ResourceSlices, and DeviceTaintRules behind a prefix. The empty key stands for all
 * of them that have such a taint. */
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/nodes/device_eviction_int.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/condition.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/pod/resource_claims.h"
#include "kube/object/pod/tolerations.h"

#define EVICTING    VIEW_LITERAL("\"NoExecute\"")
#define RULE_PREFIX "rule/"

struct eviction_state {
    bool has_taints; /* while false, changes of claims and pods are ignored */
    struct map rules;
};

/* As in Kubernetes, only a toleration that names the effect delays an eviction. */
int64_t eviction_due_s(yyjson_mut_val *object, yyjson_mut_val *tolerations)
{
    struct kube_taint taint = kube_taint_read(object);
    int64_t stay_s = NEVER;

    if (taint.effect != KUBE_EFFECT_NO_EXECUTE) {
        return NEVER;
    }
    JSON_EACH(item, tolerations) {
        int64_t seconds = kube_json_get_int(item, "tolerationSeconds", NEVER);
        struct kube_toleration t;

        if (kube_toleration_read(item, &t) && t.taint.effect == taint.effect &&
            kube_toleration_matches(&t, &taint)) {
            if (seconds > INT32_MAX) {
                return NEVER;
            }
            stay_s = earlier(stay_s, seconds);
        }
    }
    return kube_json_get_time(object, "timeAdded") + (stay_s == NEVER || stay_s < 0 ? 0 : stay_s);
}

static struct kvs_view pool_of(yyjson_mut_val *spec)
{
    return kube_json_get_str(kube_json_get(spec, "pool"), "name");
}

static int64_t claim_due_s(yyjson_mut_val *claim, yyjson_mut_val *spec)
{
    int64_t due_s = NEVER;

    JSON_EACH(result, kube_claim_results(claim)) {
        yyjson_mut_val *device = kube_claim_find(kube_json_get(spec, "devices"), "name",
                                                 kube_json_get_str(result, "device"));

        if (view_equal(kube_json_get_str(result, "driver"), kube_json_get_str(spec, "driver")) &&
            view_equal(kube_json_get_str(result, "pool"), pool_of(spec))) {
            JSON_EACH(taint, kube_json_get(device, "taints")) {
                due_s = earlier(due_s, eviction_due_s(taint, kube_json_get(result, "tolerations")));
            }
        }
    }
    return due_s;
}

bool eviction_is_due(struct control_sync *s, int64_t due_s)
{
    if (due_s > sync_now_s(s) && due_s != NEVER) {
        sync_again_at(s, earlier(due_s, sync_now_s(s) + 3600));
    }
    return due_s <= sync_now_s(s);
}

yyjson_mut_val *
eviction_pod_of(struct control_sync *s, const struct kube_item *claim, yyjson_mut_val *user)
{
    yyjson_mut_val *pod = control_get(s, "pods", claim->namespace, kube_json_get_str(user, "name"));

    if (!view_equal(kube_meta_uid(pod), kube_json_get_str(user, "uid")) ||
        kube_meta_is_deleting(pod) || kube_json_is(kube_json_get(pod, "spec"), "nodeName", "") ||
        !kube_claim_is_used_by(claim->name, pod)) {
        return NULL;
    }
    return pod;
}

bool eviction_evict(struct control_sync *s, yyjson_mut_val *pod)
{
    const struct kube_condition mark = {
        .type = "DisruptionTarget",
        .status = "True",
        .reason = "DeletionByDeviceTaintManager",
        .message = VIEW_LITERAL("Device Taint manager: deleting due to NoExecute taint")};
    char now[KUBE_TIME_TEXT_MAX];

    if (pod == NULL) {
        return false;
    }
    if (kube_condition_is_true(pod, mark.type)) {
        control_event(s, pod, "Normal", "DeviceTaintManagerEviction", "Marking for deletion");
        (void)control_delete(s, "pods", kube_meta_namespace(pod), kube_meta_name(pod),
                             kube_meta_uid(pod), -1, NULL);
        return true;
    }
    (void)kube_time_print((struct kube_time){.seconds = sync_now_s(s)}, now);
    s->edit.failed =
        kube_condition_set(s->edit.doc, pod, &mark, view_str(now)) != 0 || s->edit.failed;
    (void)control_update(s, "pods", "status", pod);
    return false;
}

bool eviction_is_outdated(struct control_sync *s, yyjson_mut_val *spec)
{
    const struct control_filter filter = {.field = "spec.pool.name", .value = pool_of(spec)};
    int64_t generation = kube_json_get_int(kube_json_get(spec, "pool"), "generation", 0);
    struct kube_item **slices;
    size_t n = control_find(s, "resourceslices", &filter, &slices);

    for (size_t i = 0; i < n; i++) {
        yyjson_mut_val *other = kube_json_get(control_read(s, slices[i]), "spec");

        if (view_equal(kube_json_get_str(other, "driver"), kube_json_get_str(spec, "driver")) &&
            kube_json_get_int(kube_json_get(other, "pool"), "generation", 0) > generation) {
            return true;
        }
    }
    return false;
}

static void slice_sync(struct control_sync *s, yyjson_mut_val *spec)
{
    const struct control_filter all = {.field = NULL};
    struct kube_item **claims;
    size_t n = spec == NULL || eviction_is_outdated(s, spec)
                   ? 0
                   : control_find(s, "resourceclaims", &all, &claims);

    for (size_t i = 0; i < n; i++) {
        yyjson_mut_val *claim =
            item_mentions(claims[i], pool_of(spec)) ? control_read(s, claims[i]) : NULL;

        if (eviction_is_due(s, claim_due_s(claim, spec))) {
            JSON_EACH(user, kube_claim_users(claim)) {
                (void)eviction_evict(s, eviction_pod_of(s, claims[i], user));
            }
        }
    }
}

static void queue_evicting(struct control_sync *s, const char *resource, const char *prefix)
{
    const struct control_filter all = {.field = NULL};
    struct kube_item **items;
    size_t n = control_find(s, resource, &all, &items);

    for (size_t i = 0; i < n; i++) {
        if (item_mentions(items[i], EVICTING)) {
            control_queue(s, sync_print(s, "%s%.*s", prefix, PRINT_VIEW(items[i]->key)));
        }
    }
}

static void eviction_sync(struct control_sync *s, struct kvs_view key)
{
    const struct kube_gates *gates = controllers_config(s)->gates;
    struct eviction_state *state = s->state;

    if (!kube_gates_is_on(gates, KUBE_GATE_DRADeviceTaints)) {
        return;
    }
    state->has_taints = key.len > 0;
    if (key.len == 0) {
        queue_evicting(s, "resourceslices", "");
        queue_evicting(s, EVICTION_RULES, RULE_PREFIX);
    } else if (!view_starts_with(key, RULE_PREFIX)) {
        slice_sync(s,
                   kube_json_get(control_get(s, "resourceslices", VIEW_LITERAL(""), key), "spec"));
    } else if (kube_gates_is_on(gates, KUBE_GATE_DRADeviceTaintRules)) {
        eviction_sync_rule(s, &state->rules, view_skip(key, strlen(RULE_PREFIX)));
    }
}

static void state_fini(void *state)
{
    eviction_forget_rules(&((struct eviction_state *)state)->rules);
}

static void
map_rule(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    BUF(key);

    buf_append_str(&key, RULE_PREFIX);
    buf_append_view(&key, now != NULL ? now->key : old->key);
    control_map_key(m, buf_view(&key));
}

static void
map_slice(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    (void)old;
    if (item_mentions(now, EVICTING)) {
        control_map_key(m, now->key);
    }
}

static void
map_user(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    const struct eviction_state *state = control_map_state(m);
    const struct kube_item *item = now != NULL ? now : old;

    if (state->has_taints && (item_mentions(item, VIEW_LITERAL("\"reservedFor\"")) ||
                              item_mentions(item, VIEW_LITERAL("\"resourceClaimName\"")))) {
        control_map_key(m, VIEW_LITERAL(""));
    }
}

static const struct control_watch watches[] = {
    {"resourceslices", map_slice},
    {EVICTION_RULES, map_rule},
    {"resourceclaims", map_user},
    {"pods", map_user},
    {NULL, NULL},
};

const struct controller controller_device_eviction = {
    .name = "device-taint-eviction-controller",
    .watches = watches,
    .sync = eviction_sync,
    .may_overlap = true,
    .state_size = sizeof(struct eviction_state),
    .state_fini = state_fini,
};
