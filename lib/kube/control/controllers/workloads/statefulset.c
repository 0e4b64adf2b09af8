/* Stateful sets: pods with names that stay, db-0, db-1, ..., each with storage of its own.
 *
 *     every ordinal has its pod --> none is left beyond the last --> new template, last ordinal
 * first
 *
 * One pod after the other, each ready before the next, unless podManagementPolicy is Parallel. A
 * pod is never replaced before the old one is gone for good: two of one name would use one volume.
 * Facts: Kubernetes 1.32. */
#include "kube/control/controllers/controllers.h"

#include <stdlib.h>

#include "base/view.h"
#include "kube/control/controllers/claim.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/workloads/statefulset_int.h"
#include "kube/object/json/fields.h"
#include "kube/object/json/intstr.h"
#include "kube/object/meta/object_meta.h"

enum { STATEFUL_BURST = 500 };

/* --- reading ---------------------------------------------------------------------------------- */

struct stateful_place {
    struct pod pod;
    int64_t ordinal;
};

static int ordinal_order(const void *a, const void *b)
{
    int64_t x = ((const struct stateful_place *)a)->ordinal;
    int64_t y = ((const struct stateful_place *)b)->ordinal;

    return x == y ? 0 : x < y ? -1 : 1;
}

static bool statefulset_sort_pods(struct statefulset *set, struct pod *pods)
{
    struct arena *arena = set->s->arena;
    struct stateful_place *places = arena_calloc(arena, set->n_pods + 1, sizeof *places);

    set->pods = pods;
    set->ordinals = arena_calloc(arena, set->n_pods + 1, sizeof *set->ordinals);
    if (pods == NULL || places == NULL || set->ordinals == NULL) {
        set->s->edit.failed = true;
        return false;
    }
    for (size_t i = 0; i < set->n_pods; i++) {
        places[i] =
            (struct stateful_place){pods[i], statefulset_ordinal(set->object, pods[i].item->name)};
    }
    qsort(places, set->n_pods, sizeof *places, ordinal_order);
    for (size_t i = 0; i < set->n_pods; i++) {
        set->pods[i] = places[i].pod;
        set->ordinals[i] = places[i].ordinal;
    }
    return true;
}

static bool statefulset_has_name(yyjson_mut_val *object, const struct kube_item *pod)
{
    return statefulset_ordinal(object, pod->name) >= 0;
}

static bool statefulset_read(struct statefulset *set, const struct kube_label_selector *selector)
{
    struct control_sync *s = set->s;
    yyjson_mut_val *spec = kube_json_get(set->object, "spec");
    yyjson_mut_val *strategy = kube_json_get(spec, "updateStrategy");
    yyjson_mut_val *retention = kube_json_get(spec, "persistentVolumeClaimRetentionPolicy");
    const struct claim claim = {.kind = &owner_statefulset,
                                .owner = set->object,
                                .selector = selector,
                                .fits = statefulset_has_name};
    struct kube_item **items = NULL;

    set->spec = spec;
    set->n_claims = yyjson_mut_arr_size(kube_json_get(spec, "volumeClaimTemplates"));
    set->first = kube_json_get_int(kube_json_get(spec, "ordinals"), "start", 0);
    set->end = set->first + kube_json_get_int(spec, "replicas", 1);
    set->partition = kube_json_get_int(kube_json_get(strategy, "rollingUpdate"), "partition", 0);
    set->min_ready_s = kube_json_get_int(spec, "minReadySeconds", 0);
    set->is_ordered = !kube_json_is(spec, "podManagementPolicy", "Parallel");
    set->is_rolling = !kube_json_is(strategy, "type", "OnDelete");
    set->deletes_with_set = kube_json_is(retention, "whenDeleted", "Delete");
    set->deletes_with_pod = kube_json_is(retention, "whenScaled", "Delete");
    if (!history_read(s, &owner_statefulset, set->object, selector, &set->history)) {
        return false;
    }
    set->stable = history_find(
        &set->history, kube_json_get_str(kube_json_get(set->object, "status"), "currentRevision"));
    set->stable = set->stable == NULL ? set->history.current : set->stable;
    if (!claim_find(s, &claim, "pods", &items, &set->n_pods) ||
        !statefulset_sort_pods(set, pods_make(s, items, set->n_pods))) {
        return false;
    }
    return set->min_ready_s == 0 || pods_learn(s, s->state, set->pods, set->n_pods);
}

/* --- one pod ---------------------------------------------------------------------------------- */

static bool pod_has_revision(const struct pod *pod, const struct revision *r)
{
    struct kvs_view name;

    return r != NULL && kube_item_label(pod->item, VIEW_LITERAL(REVISION_LABEL), &name) &&
           view_equal(name, r->name);
}

static bool pod_runs(const struct pod *pod)
{
    return pod->phase == POD_RUNNING && pod->item->is_ready;
}

static bool pod_serves(const struct statefulset *set, const struct pod *pod)
{
    return pod_runs(pod) && pod_is_available(set->s, pod, set->min_ready_s);
}

/* A pod that has ended makes room for another one of its name. */
static void statefulset_recreate(struct statefulset *set, const struct pod *pod)
{
    bool has_failed = pod->phase == POD_FAILED;

    if (pod->item->is_deleting) {
        return;
    }
    control_event(set->s, set->object, has_failed ? "Warning" : "Normal",
                  has_failed ? "RecreatingFailedPod" : "RecreatingTerminatedPod",
                  "StatefulSet %.*s/%.*s is recreating %s Pod %.*s",
                  PRINT_VIEW(kube_meta_namespace(set->object)),
                  PRINT_VIEW(kube_meta_name(set->object)), has_failed ? "failed" : "terminated",
                  PRINT_VIEW(pod->item->name));
    statefulset_delete_pod(set, pod);
}

/* --- steps: each returns false if the next one has to wait ------------------------------------ */

static bool statefulset_settle(struct statefulset *set, const struct pod *pod, int64_t ordinal)
{
    if (pod_is_finished(pod)) {
        statefulset_recreate(set, pod);
        return false;
    }
    if (pod->phase == POD_PENDING && !pod->item->is_deleting) {
        statefulset_create_claims(set, ordinal, NULL); /* Somebody has deleted them. */
    }
    if (statefulset_mend_pod(set, pod, ordinal)) {
        return false;
    }
    return !pod->item->is_deleting && pod_serves(set, pod);
}

static bool statefulset_fill(struct statefulset *set)
{
    size_t at = 0;
    int64_t n_new = 0;
    bool settled = true;
    bool is_full = true;

    for (int64_t ordinal = set->first; ordinal < set->end && n_new < STATEFUL_BURST; ordinal++) {
        while (at < set->n_pods && set->ordinals[at] < ordinal) {
            at++;
        }
        if (at < set->n_pods && set->ordinals[at] == ordinal) {
            settled = statefulset_settle(set, &set->pods[at], ordinal) && settled;
        } else {
            n_new += statefulset_create_pod(set, ordinal);
            settled = false;
            is_full = false;
        }
        if (!settled && set->is_ordered) {
            return false;
        }
    }
    return is_full;
}

/* The first pod, of all, that does not serve: where it is in the way, it goes first. */
static const struct pod *statefulset_first_ill(const struct statefulset *set)
{
    for (size_t i = 0; i < set->n_pods; i++) {
        if (set->pods[i].item->is_deleting || !pod_serves(set, &set->pods[i])) {
            return &set->pods[i];
        }
    }
    return NULL;
}

static bool statefulset_shrink(struct statefulset *set)
{
    const struct pod *ill = statefulset_first_ill(set);

    for (size_t i = set->n_pods; i-- > 0;) {
        const struct pod *pod = &set->pods[i];

        if (set->ordinals[i] >= set->first && set->ordinals[i] < set->end) {
            continue;
        }
        if (pod->item->is_deleting || (set->is_ordered && pod != ill && !pod_serves(set, pod))) {
            if (set->is_ordered) {
                return false;
            }
            continue;
        }
        statefulset_delete_pod(set, pod);
        if (set->is_ordered) {
            return false;
        }
    }
    return true;
}

static void statefulset_replace(struct statefulset *set, const struct pod *pod)
{
    (void)control_after(set->s, statefulset_delete_pod(set, pod), set->history.current->created);
}

/* How many more pods may become unavailable. */
static int64_t statefulset_budget(const struct statefulset *set)
{
    struct appsv1_stateful_set_spec spec = JSON_AS(appsv1_stateful_set_spec, set->spec);
    yyjson_mut_val *limit = FIELD(spec, updateStrategy, rollingUpdate, maxUnavailable).json;
    struct kube_intstr value;
    int budget;

    if (kube_intstr_read(limit, &value) != 0 ||
        kube_intstr_scaled(&value, (int)(set->end - set->first), false, &budget, NULL) != 0 ||
        budget < 1) {
        budget = 1;
    }
    for (size_t i = 0; i < set->n_pods; i++) {
        budget -= set->ordinals[i] >= set->first && set->ordinals[i] < set->end &&
                  (set->pods[i].item->is_deleting || !pod_serves(set, &set->pods[i]));
    }
    return budget;
}

/* An old pod that is unavailable already is replaced whatever the budget. Otherwise a broken
 * template could never be corrected. */
static void statefulset_roll_several(struct statefulset *set)
{
    int64_t budget = statefulset_budget(set);

    for (size_t i = set->n_pods; i-- > 0 && set->ordinals[i] >= set->first + set->partition;) {
        const struct pod *pod = &set->pods[i];

        if (set->ordinals[i] >= set->end || pod->item->is_deleting || pod_is_finished(pod) ||
            pod_has_revision(pod, set->history.current)) {
            continue;
        }
        if (budget > 0 || !pod_serves(set, pod)) {
            budget -= pod_serves(set, pod);
            statefulset_replace(set, pod);
        }
    }
}

static void statefulset_roll(struct statefulset *set)
{
    if (kube_gates_is_on(controllers_config(set->s)->gates, KUBE_GATE_MaxUnavailableStatefulSet)) {
        statefulset_roll_several(set);
        return;
    }
    for (size_t i = set->n_pods; i-- > 0;) {
        const struct pod *pod = &set->pods[i];

        if (set->ordinals[i] >= set->end) {
            continue;
        }
        if (set->ordinals[i] < set->first + set->partition) {
            return;
        }
        if (!pod_has_revision(pod, set->history.current) && !pod->item->is_deleting) {
            statefulset_replace(set, pod);
            return;
        }
        if (pod->item->is_deleting || !pod_serves(set, pod)) {
            return;
        }
    }
}

/* --- the status ------------------------------------------------------------------------------- */

struct stateful_counts {
    int64_t ready;
    int64_t available;
    int64_t stable;
    int64_t updated;
};

static struct stateful_counts statefulset_count(const struct statefulset *set)
{
    struct stateful_counts c = {0};

    for (size_t i = 0; i < set->n_pods; i++) {
        const struct pod *pod = &set->pods[i];

        c.ready += pod_runs(pod);
        c.available += pod_serves(set, pod);
        c.stable += !pod->item->is_deleting && pod_has_revision(pod, set->stable);
        c.updated += !pod->item->is_deleting && pod_has_revision(pod, set->history.current);
    }
    return c;
}

static void statefulset_write_status(struct statefulset *set)
{
    struct control_sync *s = set->s;
    struct stateful_counts c = statefulset_count(set);
    int64_t wanted = set->end - set->first;
    yyjson_mut_val *old = kube_json_get(set->object, "status");
    yyjson_mut_val *status = edit_new(&s->edit);
    struct revision *stable = set->stable;

    if ((set->is_rolling || kube_gates_minor(controllers_config(s)->gates) >= 37) &&
        c.updated == wanted && c.ready == wanted && (int64_t)set->n_pods == wanted) {
        stable = set->history.current; /* The rollout is complete. */
        c.stable = c.updated;
    }
    edit_count(&s->edit, status, "observedGeneration", kube_meta_generation(set->object));
    edit_int(&s->edit, status, "replicas", (int64_t)set->n_pods);
    edit_count(&s->edit, status, "readyReplicas", c.ready);
    edit_count(&s->edit, status, "currentReplicas", c.stable);
    edit_count(&s->edit, status, "updatedReplicas", c.updated);
    if (stable != NULL && set->history.current != NULL) {
        edit_text(&s->edit, status, "currentRevision", stable->name);
        edit_text(&s->edit, status, "updateRevision", set->history.current->name);
    }
    edit_int(&s->edit, status, "collisionCount", set->history.collisions);
    if (kube_json_is_set(kube_json_get(old, "conditions"))) {
        edit_copy(&s->edit, status, "conditions", kube_json_get(old, "conditions"));
    }
    edit_int(&s->edit, status, "availableReplicas", c.available);
    (void)control_after(s, status_update(s, "statefulsets", set->object, status),
                        history_awaited(s, &set->history));
}

/* --- the whole -------------------------------------------------------------------------------- */

static bool revision_is_used(void *ctx, const struct revision *r)
{
    const struct statefulset *set = ctx;

    for (size_t i = 0; i < set->n_pods; i++) {
        if (pod_has_revision(&set->pods[i], r)) {
            return true;
        }
    }
    return r == set->stable;
}

static void statefulset_step(struct statefulset *set)
{
    bool is_full;

    statefulset_write_status(set);
    if (!statefulset_apply_retention(set) || set->s->edit.failed ||
        kube_meta_is_deleting(set->object)) {
        return;
    }
    /* A surplus pod may hold the quota that a missing one needs. A rollout waits for missing pods:
     * what it deletes might not come back either. */
    is_full = statefulset_fill(set);
    if ((is_full || !set->is_ordered) && statefulset_shrink(set) && is_full && set->is_rolling) {
        statefulset_roll(set);
    }
    history_forget(set->s, set->object, &set->history, revision_is_used, set);
}

static void statefulset_sync(struct control_sync *s, struct kvs_view key)
{
    struct kvs_view namespace;
    struct kvs_view name;
    struct kube_label_selector selector;
    struct statefulset set = {.s = s};

    control_split_key(key, &namespace, &name);
    set.object = control_get(s, "statefulsets", namespace, name);
    if (set.object == NULL || !claim_selector(s, &owner_statefulset, set.object, &selector)) {
        return;
    }
    if (statefulset_read(&set, &selector)) {
        statefulset_step(&set);
    }
    kube_label_selector_fini(&selector);
}

/* --- what concerns it ------------------------------------------------------------------------- */

static void
statefulset_map_pod(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    struct kvs_view phase = {0};

    if (now != NULL) { /* a pending pod may have lost its claim */
        (void)kube_item_field(now, VIEW_LITERAL("status.phase"), &phase);
    }
    if (old == NULL || now == NULL || view_equal_str(phase, "Pending") ||
        !pod_counts_as_before(old, now)) {
        claim_map(m, &owner_statefulset, old, now);
    }
}

static void statefulset_map_revision(struct control_map *m,
                                     const struct kube_item *old,
                                     const struct kube_item *now)
{
    control_map_owner(m, owner_statefulset.kind, old, now);
}

/* True if the name is "TEMPLATE-SET-ORDINAL" for some template and ordinal. */
static bool claim_may_be_of(struct kvs_view claim, struct kvs_view set)
{
    const char *text = claim.data;
    size_t end = claim.len;

    while (end > 0 && text[end - 1] != '-') {
        end--;
    }
    return end > set.len + 2 && view_equal(view_make(text + end - 1 - set.len, set.len), set);
}

/* A claim has come, or has other owners. One that has gone is not replaced at once: `kubectl
 * delete` would take the new one for the old, and wait for ever. */
static void statefulset_map_claim(struct control_map *m,
                                  const struct kube_item *old,
                                  const struct kube_item *now)
{
    const struct kube_cache *sets = control_cache(control_map_control(m), "statefulsets");
    struct kube_keymap_at at;
    const struct kube_item *set;

    if (now == NULL || (old != NULL && old->n_owners == now->n_owners &&
                        view_equal(old->owner.uid, now->owner.uid))) {
        return;
    }
    at = kube_cache_seek(sets, now->namespace);
    while ((set = kube_cache_next(sets, &at, now->namespace)) != NULL) {
        if (claim_may_be_of(now->name, set->name)) {
            control_map_key(m, set->key);
        }
    }
}

static const struct control_watch statefulset_watches[] = {
    {"statefulsets", control_map_self},
    {"pods", statefulset_map_pod},
    {"controllerrevisions", statefulset_map_revision},
    {"persistentvolumeclaims", statefulset_map_claim},
    {NULL, NULL},
};

const struct controller controller_statefulset = {
    .name = "statefulset-controller",
    .watches = statefulset_watches,
    .sync = statefulset_sync,
    .may_overlap = true,
    .state_size = sizeof(struct pod_memory),
    .state_fini = pod_memory_fini,
};
