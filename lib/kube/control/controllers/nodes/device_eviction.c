/* Evicts the pods that use a device with a NoExecute taint, once their claim no longer tolerates
 * it. Keys are ResourceSlices. The empty key stands for all slices with such a taint. */
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/nodes/resource_claim.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/condition.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/pod/resource_claims.h"
#include "kube/object/pod/tolerations.h"

#define EVICTING VIEW_LITERAL("\"NoExecute\"")
#define NEVER    INT64_MAX

struct eviction_state {
    bool has_taints; /* while false, changes of claims and pods are ignored */
};

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* As in Kubernetes, only a toleration that names the effect delays an eviction. */
static int64_t taint_due_s(yyjson_mut_val *object, yyjson_mut_val *tolerations)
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
                due_s = earlier(due_s, taint_due_s(taint, kube_json_get(result, "tolerations")));
            }
        }
    }
    return due_s;
}

/* Marks the pod in one sync and deletes it in the next. */
static void user_evict(struct control_sync *s, const struct kube_item *claim, yyjson_mut_val *user)
{
    const struct kube_condition mark = {
        .type = "DisruptionTarget",
        .status = "True",
        .reason = "DeletionByDeviceTaintManager",
        .message = VIEW_LITERAL("Device Taint manager: deleting due to NoExecute taint")};
    yyjson_mut_val *pod = control_get(s, "pods", claim->namespace, kube_json_get_str(user, "name"));
    char now[KUBE_TIME_TEXT_MAX];

    if (!view_equal(kube_meta_uid(pod), kube_json_get_str(user, "uid")) ||
        kube_meta_is_deleting(pod) || kube_json_is(kube_json_get(pod, "spec"), "nodeName", "") ||
        !kube_claim_is_used_by(claim->name, pod)) {
        return;
    }
    if (kube_condition_is_true(pod, mark.type)) {
        control_event(s, pod, "Normal", "DeviceTaintManagerEviction", "Marking for deletion");
        (void)control_delete(s, "pods", claim->namespace, kube_meta_name(pod), kube_meta_uid(pod),
                             -1, NULL);
        return;
    }
    (void)kube_time_print((struct kube_time){.seconds = sync_now_s(s)}, now);
    s->edit.failed =
        kube_condition_set(s->edit.doc, pod, &mark, view_str(now)) != 0 || s->edit.failed;
    (void)control_update(s, "pods", "status", pod);
}

static bool is_outdated(struct control_sync *s, yyjson_mut_val *spec)
{
    const struct control_filter filter = {.field = "spec.driver",
                                          .value = kube_json_get_str(spec, "driver")};
    int64_t generation = kube_json_get_int(kube_json_get(spec, "pool"), "generation", 0);
    struct kube_item **slices;
    size_t n = control_find(s, "resourceslices", &filter, &slices);

    for (size_t i = 0; i < n; i++) {
        yyjson_mut_val *other = item_mentions(slices[i], pool_of(spec))
                                    ? kube_json_get(control_read(s, slices[i]), "spec")
                                    : NULL;

        if (view_equal(pool_of(other), pool_of(spec)) &&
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
    size_t n =
        spec == NULL || is_outdated(s, spec) ? 0 : control_find(s, "resourceclaims", &all, &claims);

    for (size_t i = 0; i < n; i++) {
        yyjson_mut_val *claim =
            item_mentions(claims[i], pool_of(spec)) ? control_read(s, claims[i]) : NULL;
        int64_t due_s = claim_due_s(claim, spec);

        if (due_s <= sync_now_s(s)) {
            JSON_EACH(user, kube_claim_users(claim)) {
                user_evict(s, claims[i], user);
            }
        } else if (due_s != NEVER) {
            sync_again_at(s, earlier(due_s, sync_now_s(s) + 3600));
        }
    }
}

static void eviction_sync(struct control_sync *s, struct kvs_view key)
{
    const struct control_filter all = {.field = NULL};
    struct eviction_state *state = s->state;
    struct kube_item **slices;
    size_t n;

    if (!kube_gates_is_on(controllers_config(s)->gates, KUBE_GATE_DRADeviceTaints)) {
        return;
    }
    state->has_taints = key.len > 0;
    if (key.len > 0) {
        slice_sync(s,
                   kube_json_get(control_get(s, "resourceslices", VIEW_LITERAL(""), key), "spec"));
        return;
    }
    n = control_find(s, "resourceslices", &all, &slices);
    for (size_t i = 0; i < n; i++) {
        if (item_mentions(slices[i], EVICTING)) {
            control_queue(s, slices[i]->key);
        }
    }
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

    (void)old;
    if (state->has_taints && (item_mentions(now, VIEW_LITERAL("\"reservedFor\"")) ||
                              item_mentions(now, VIEW_LITERAL("\"resourceClaimName\"")))) {
        control_map_key(m, VIEW_LITERAL(""));
    }
}

static const struct control_watch watches[] = {
    {"resourceslices", map_slice},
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
};
