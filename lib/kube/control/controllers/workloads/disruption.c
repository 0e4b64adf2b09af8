/* How many pods a disruption budget lets go at the moment. Evictions take from it as they happen;
 * this counts anew whenever pods have changed.
 *
 *   allowed = healthy pods - those that have to be
 *   has to be: minAvailable, or what the pods' controllers want less maxUnavailable */
#include "base/map.h"
#include "base/saturate.h"
#include "base/view.h"
#include "kube/control/controllers/claim.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/workloads/disruption_target.h"
#include "kube/control/controllers/scale.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/text_id.h"
#include "kube/control/controllers/settle.h"
#include "kube/object/json/intstr.h"
#include "kube/object/meta/object_meta.h"

enum { DELETION_TIMEOUT_S = 120, UNWATCHED_SCALE_MS = 30000 };

struct budget {
    yyjson_mut_val *object;
    yyjson_mut_val *spec;
    yyjson_mut_val *status;
    struct kube_item **pods;
    size_t n_pods;
    int64_t expected;
    int64_t healthy;
    int64_t desired;
    struct kvs_view failure; /* why `expected` is not known */
};

/* --- how many there should be ----------------------------------------------------------------- */

/* The reference to what decides how many such pods there are: the pod's controller, or the
 * deployment of its replica set. */
static yyjson_mut_val *pod_scaler(struct control_sync *s, const struct kube_item *pod)
{
    yyjson_mut_val *reference = kube_meta_controller(control_read(s, pod));
    const struct kube_item *set = claim_controller(s->control, &owner_replicaset, pod);

    if (set != NULL && view_equal_str(set->owner.kind, owner_deployment.kind)) {
        yyjson_mut_val *above = kube_meta_controller(control_read(s, set));

        return view_equal_str(scale_group(above), "apps") ? above : reference;
    }
    return reference;
}

static bool is_counted(struct kvs_view *seen, size_t n, struct kvs_view uid)
{
    for (size_t i = 0; i < n; i++) {
        if (view_equal(seen[i], uid)) {
            return true;
        }
    }
    return false;
}

static enum scale_result budget_add(struct control_sync *s,
                                    struct budget *b,
                                    const struct kube_item *pod,
                                    yyjson_mut_val *scaler)
{
    struct scale scale = {0};
    enum scale_result result = scale_read(s, pod->namespace, scaler, &scale, &b->failure);

    if (result == SCALE_FOUND &&
        !view_equal(kube_meta_uid(scale.object), kube_json_get_str(scaler, "uid"))) {
        result = SCALE_ABSENT;
    }
    if (result == SCALE_ABSENT) {
        b->failure = sync_print(s, "found no controllers for pod \"%.*s\"", PRINT_VIEW(pod->name));
    }
    if (result != SCALE_ASKED && scale.resource == NULL) {
        control_again(s, UNWATCHED_SCALE_MS);
    }
    b->expected += scale.replicas;
    return result;
}

/* Adds up what the controllers of the pods want. Pods without one count for nothing. */
static enum scale_result budget_expect(struct control_sync *s, struct budget *b)
{
    struct kvs_view *seen = arena_calloc(s->arena, 2 * b->n_pods + 1, sizeof *seen);
    enum scale_result all = SCALE_FOUND;
    bool has_unmanaged = false;
    size_t n = 0;

    s->edit.failed = s->edit.failed || seen == NULL;
    for (size_t i = 0; i < b->n_pods && !s->edit.failed; i++) {
        struct kvs_view owner = b->pods[i]->owner.uid;
        enum scale_result result = SCALE_FOUND;
        yyjson_mut_val *scaler;

        has_unmanaged = has_unmanaged || owner.len == 0;
        if (owner.len == 0 || is_counted(seen, n, owner)) {
            continue;
        }
        scaler = pod_scaler(s, b->pods[i]);
        if (!is_counted(seen, n, kube_json_get_str(scaler, "uid"))) {
            seen[n++] = kube_json_get_str(scaler, "uid");
            result = budget_add(s, b, b->pods[i], scaler);
        }
        seen[n++] = owner;
        if (result == SCALE_ASKED) {
            all = SCALE_ASKED;
        } else if (result != SCALE_FOUND) {
            return result;
        }
    }
    if (all == SCALE_FOUND && has_unmanaged) {
        control_event(
            s, b->object, "Warning", "UnmanagedPods",
            "Some of the selected pods have no controller, so the expected number of pods "
            "leaves them out. An integer in spec.minAvailable would count them.");
    }
    return all;
}

static int64_t scaled(yyjson_mut_val *value, int64_t total)
{
    struct kube_intstr parsed;
    int result = 0;

    if (kube_intstr_read(value, &parsed) != 0 ||
        kube_intstr_scaled(&parsed, (int)total, true, &result, NULL) != 0) {
        return 0;
    }
    return result;
}

static enum scale_result budget_count(struct control_sync *s, struct budget *b)
{
    yyjson_mut_val *available = kube_json_get(b->spec, "minAvailable");
    yyjson_mut_val *unavailable = kube_json_get(b->spec, "maxUnavailable");
    enum scale_result result;

    if (unavailable == NULL && !yyjson_mut_is_str(available)) {
        b->expected = available == NULL ? 0 : (int64_t)b->n_pods;
        b->desired = yyjson_mut_get_sint(available);
        return SCALE_FOUND;
    }
    result = budget_expect(s, b);
    b->expected = saturate_int32(b->expected);
    b->desired = unavailable == NULL ? scaled(available, b->expected)
                                     : b->expected - scaled(unavailable, b->expected);
    b->desired = b->desired < 0 ? 0 : b->desired;
    return result;
}

/* --- how many there are ----------------------------------------------------------------------- */

static const struct kube_item *budget_pod(const struct budget *b, struct kvs_view name)
{
    for (size_t i = 0; i < b->n_pods; i++) {
        if (view_equal(b->pods[i]->name, name)) {
            return b->pods[i];
        }
    }
    return NULL;
}

/* Pods that an eviction has promised to delete: forgotten when they are, or when it takes too long.
 */
static yyjson_mut_val *budget_disrupted(struct control_sync *s, const struct budget *b)
{
    yyjson_mut_obj_iter iter = yyjson_mut_obj_iter_with(kube_json_get(b->status, "disruptedPods"));
    yyjson_mut_val *kept = yyjson_mut_obj(s->edit.doc);
    yyjson_mut_val *key;

    while ((key = yyjson_mut_obj_iter_next(&iter)) != NULL) {
        yyjson_mut_val *when = yyjson_mut_obj_iter_get_val(key);
        const struct kube_item *pod = budget_pod(b, kube_json_str(key));
        struct kube_time time;

        if (pod == NULL || pod->is_deleting ||
            kube_time_parse(kube_json_str(when), &time, NULL) != 0) {
            continue;
        }
        if (time.seconds + DELETION_TIMEOUT_S <= sync_now_s(s)) {
            control_event(s, control_read(s, pod), "Warning", "NotDeleted",
                          "Pod was expected by PDB %.*s/%.*s to be deleted but it wasn't",
                          (int)pod->namespace.len, (const char *)pod->namespace.data,
                          (int)kube_meta_name(b->object).len,
                          (const char *)kube_meta_name(b->object).data);
            continue;
        }
        sync_again_at(s, time.seconds + DELETION_TIMEOUT_S);
        edit_map(&s->edit, kept, kube_json_str(key), kube_json_str(when));
    }
    return yyjson_mut_obj_size(kept) == 0 ? NULL : kept;
}

static void budget_count_healthy(struct budget *b, yyjson_mut_val *disrupted)
{
    for (size_t i = 0; i < b->n_pods; i++) {
        b->healthy += b->pods[i]->is_ready && !b->pods[i]->is_deleting &&
                      kube_json_get_view(disrupted, b->pods[i]->name) == NULL;
    }
}

/* --- the status ------------------------------------------------------------------------------- */

static void
budget_allow(struct control_sync *s, struct budget *b, int64_t allowed, const char *reason)
{
    int64_t generation = kube_meta_generation(b->object);

    if (generation > 0) {
        edit_int(&s->edit, b->status, "observedGeneration", generation);
    }
    edit_int(&s->edit, b->status, "disruptionsAllowed", allowed);
    edit_int(&s->edit, b->status, "currentHealthy", b->healthy);
    edit_int(&s->edit, b->status, "desiredHealthy", b->desired);
    edit_int(&s->edit, b->status, "expectedPods", b->expected);
    condition_set(s, b->status,
                  &(struct condition){.type = "DisruptionAllowed",
                                      .status = allowed > 0 ? "True" : "False",
                                      .reason = reason,
                                      .message = VIEW_LITERAL("")});
    if (generation > 0) {
        edit_int(&s->edit, condition_find(b->status, "DisruptionAllowed"), "observedGeneration",
                 generation);
    }
}

/* No pod may go until the number is known. The other figures stay. */
static void budget_fail(struct control_sync *s, struct budget *b)
{
    int64_t generation = kube_json_get_int(b->status, "observedGeneration", 0);

    control_event(s, b->object, "Warning", "CalculateExpectedPodCountFailed",
                  "Failed to calculate the number of expected pods: %.*s", PRINT_VIEW(b->failure));
    edit_int(&s->edit, b->status, "disruptionsAllowed", 0);
    condition_put(s, b->status,
                  &(struct condition){.type = "DisruptionAllowed",
                                      .status = "False",
                                      .reason = "SyncFailed",
                                      .message = b->failure});
    edit_count(&s->edit, condition_find(b->status, "DisruptionAllowed"), "observedGeneration",
               generation);
}

static void budget_judge(struct control_sync *s, struct budget *b)
{
    enum scale_result result = budget_count(s, b);
    yyjson_mut_val *disrupted;
    int64_t allowed;

    if (result == SCALE_ASKED) {
        return;
    }
    if (result != SCALE_FOUND) {
        budget_fail(s, b);
        return;
    }
    disrupted = budget_disrupted(s, b);
    budget_count_healthy(b, disrupted);
    edit_copy(&s->edit, b->status, "disruptedPods", disrupted);
    allowed = b->expected > 0 && b->healthy > b->desired ? b->healthy - b->desired : 0;
    budget_allow(s, b, allowed, allowed > 0 ? "SufficientPods" : "InsufficientPods");
}

static size_t budget_find_pods(struct control_sync *s, struct budget *b, struct kvs_view namespace)
{
    struct kube_label_selector selector;
    const struct control_filter filter = {.namespace = namespace, .selector = &selector};
    int err = kube_label_selector_read(kube_json_get(b->spec, "selector"), &selector, NULL);
    size_t n;

    if (err != 0) {
        s->edit.failed = s->edit.failed || err == KVS_E_NOMEM;
        return 0;
    }
    n = control_find(s, "pods", &filter, &b->pods);
    kube_label_selector_fini(&selector);
    return n;
}

/* The key "namespace/". A pod with two budgets cannot be evicted; a few such pods are told. */
static void disruption_warn_of_overlaps(struct control_sync *s, struct kvs_view namespace)
{
    enum { WARNINGS_MAX = 16 };
    const struct control_filter filter = {.namespace = namespace};
    struct kube_item **budgets;
    size_t n = control_find(s, "poddisruptionbudgets", &filter, &budgets);
    size_t n_warnings = 0;
    struct map by_pod;

    map_init(&by_pod);
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        struct budget b = {.spec = kube_json_get(control_read(s, budgets[i]), "spec")};

        b.n_pods = budget_find_pods(s, &b, namespace);
        for (size_t p = 0; p < b.n_pods && n_warnings < WARNINGS_MAX; p++) {
            const struct kube_item *other = map_get(&by_pod, text_id(b.pods[p]->name));

            if (other != NULL) {
                n_warnings++;
                control_event(s, control_read(s, b.pods[p]), "Warning",
                              "MultiplePodDisruptionBudgets",
                              "The PodDisruptionBudgets %.*s and %.*s both select this pod",
                              PRINT_VIEW(other->name), PRINT_VIEW(budgets[i]->name));
            } else if (map_put(&by_pod, text_id(b.pods[p]->name), budgets[i]) != 0) {
                s->edit.failed = true;
            }
        }
    }
    map_fini(&by_pod);
}

static void disruption_sync(struct control_sync *s, struct kvs_view key)
{
    struct budget b = {0};
    struct kvs_view namespace;
    struct kvs_view name;
    const struct kube_item *item;

    if (disruption_target_sync(s, key)) {
        return;
    }
    control_split_key(key, &namespace, &name);
    if (name.len == 0) {
        disruption_warn_of_overlaps(s, namespace);
        return;
    }
    item = control_item(s->control, "poddisruptionbudgets", namespace, name);
    b.object = control_read(s, item);
    if (b.object == NULL) {
        return;
    }
    b.spec = kube_json_get(b.object, "spec");
    b.status = edit_object(&s->edit, b.object, "status");
    b.n_pods = budget_find_pods(s, &b, namespace);
    if (s->edit.failed) {
        return;
    }
    if (b.n_pods == 0) {
        control_event(s, b.object, "Normal", "NoPods", "No matching pods found");
    }
    budget_judge(s, &b);
    (void)settle_update(s, "poddisruptionbudgets", "status", item, b.object);
}

/* --- changes ---------------------------------------------------------------------------------- */

/* Returns how many there are. */
static size_t map_budgets(struct control_map *m, const struct kube_item *item)
{
    struct kube_cache *budgets = control_cache(control_map_control(m), "poddisruptionbudgets");
    struct kube_keymap_at at =
        kube_keymap_seek(&budgets->objects, view_make(item->key.data, item->namespace.len + 1));
    const struct kube_item *budget;
    size_t n = 0;

    while ((budget = kube_keymap_next(&budgets->objects, &at, NULL)) != NULL &&
           view_equal(budget->namespace, item->namespace)) {
        control_map_key(m, budget->key);
        n++;
    }
    return n;
}

static void
disruption_map_pod(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    if (now != NULL) {
        disruption_target_map(m, now);
    }
    if (old == NULL || now == NULL || old->is_ready != now->is_ready ||
        old->is_deleting != now->is_deleting || !claim_labels_equal(old, now) ||
        !view_equal(old->owner.uid, now->owner.uid)) {
        if (map_budgets(m, now == NULL ? old : now) > 1 && now != NULL) {
            control_map_key(m, view_make(now->key.data, now->namespace.len + 1));
        }
    }
}

/* How many pods it wants may have changed. */
static void disruption_map_scaler(struct control_map *m,
                                  const struct kube_item *old,
                                  const struct kube_item *now)
{
    map_budgets(m, now == NULL ? old : now);
}

static const struct control_watch disruption_watches[] = {
    {"poddisruptionbudgets", control_map_self},
    {"pods", disruption_map_pod},
    {"deployments", disruption_map_scaler},
    {"statefulsets", disruption_map_scaler},
    {"replicasets", disruption_map_scaler},
    {"replicationcontrollers", disruption_map_scaler},
    {NULL, NULL},
};

const struct controller controller_disruption = {
    .name = "controllermanager",
    .watches = disruption_watches,
    .sync = disruption_sync,
};
