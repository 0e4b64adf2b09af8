/* Deployments: each template has a replica set, and pods move from the sets of old templates to
 * that of the present one.
 *
 *     sets of the deployment -> current set (found, or made) -> sizes -> status
 *                                                                ^
 *     replicas changed: shared out among all sets ---------------+
 *     RollingUpdate: the current one grows, then old ones shrink-+
 *     Recreate: old ones go, and when no pod of theirs is left, the current one grows
 *
 * One step in each sync; the next follows when the replica sets say how far they are. Facts:
 * Kubernetes 1.32. */
#include "kube/control/controllers/controllers.h"

#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/control/controllers/claim.h"
#include "kube/control/controllers/workloads/deployment_int.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/json/intstr.h"
#include "kube/object/meta/object_meta.h"

/* --- reading ---------------------------------------------------------------------------------- */

static void deployment_read_strategy(struct deployment *d)
{
    yyjson_mut_val *strategy = kube_json_get(d->spec, "strategy");
    yyjson_mut_val *rolling = kube_json_get(strategy, "rollingUpdate");
    struct kube_intstr surge = kube_intstr_number(0);
    struct kube_intstr unavailable = kube_intstr_number(0);
    int n_surge = 0;
    int n_unavailable = 0;

    d->is_rolling = !kube_json_is(strategy, "type", "Recreate");
    if (!d->is_rolling) {
        return;
    }
    if ((kube_json_is_set(kube_json_get(rolling, "maxSurge")) &&
         kube_intstr_read(kube_json_get(rolling, "maxSurge"), &surge) != 0) ||
        (kube_json_is_set(kube_json_get(rolling, "maxUnavailable")) &&
         kube_intstr_read(kube_json_get(rolling, "maxUnavailable"), &unavailable) != 0) ||
        kube_intstr_fenceposts(&surge, &unavailable, (int)d->rolling.wanted, &n_surge,
                               &n_unavailable) != 0) {
        n_surge = 0; /* Validation lets nothing of the kind in. One after the other is safe. */
        n_unavailable = 1;
    }
    d->rolling.surge = n_surge;
    d->rolling.unavailable = n_unavailable < d->rolling.wanted ? n_unavailable : d->rolling.wanted;
}

static void deployment_read(struct deployment *d)
{
    int64_t deadline_s;

    d->spec = kube_json_get(d->object, "spec");
    d->status = kube_json_copy(d->s->edit.doc, kube_json_get(d->object, "status"));
    if (!yyjson_mut_is_obj(d->status)) {
        d->status = edit_new(&d->s->edit);
    }
    d->rolling.wanted = kube_json_get_int(d->spec, "replicas", 1);
    d->is_paused = kube_json_get_bool(d->spec, "paused");
    deadline_s = kube_json_get_int(d->spec, "progressDeadlineSeconds", INT32_MAX);
    d->deadline_s = deadline_s == INT32_MAX ? 0 : deadline_s;
    deployment_read_strategy(d);
}

/* --- sizes ------------------------------------------------------------------------------------ */

/* True if a set with pods got its size when the deployment had another one. */
static bool deployment_is_scaled(const struct deployment *d)
{
    for (size_t i = 0; i < d->n_sets; i++) {
        if (d->sets[i].size.size > 0 && d->sets[i].wanted >= 0 &&
            d->sets[i].wanted != d->rolling.wanted) {
            return true;
        }
    }
    return false;
}

static void deployment_size(struct deployment_set *set, int64_t size)
{
    set->size.size = size;
    set->is_rescaled = true;
}

/* The current set has all pods, and they can be used. */
static bool deployment_is_saturated(const struct deployment *d)
{
    const struct deployment_set *set = d->current;

    return set != NULL && set->size.size == d->rolling.wanted && set->wanted == d->rolling.wanted &&
           set->size.available == d->rolling.wanted;
}

/* The only set with pods; without any, the current or the latest. NULL: several have pods. */
static struct deployment_set *deployment_sole_set(struct deployment *d)
{
    struct deployment_set *sole = NULL;

    for (size_t i = 0; i < d->n_sets; i++) {
        if (d->sets[i].size.size > 0) {
            if (sole != NULL) {
                return NULL;
            }
            sole = &d->sets[i];
        }
    }
    return sole != NULL ? sole : d->current != NULL ? d->current : &d->sets[d->n_sets - 1];
}

/* No new template is rolled out here: what is there gets the new number of replicas. */
static void deployment_scale(struct deployment *d)
{
    struct deployment_set *sole = d->n_sets == 0 ? NULL : deployment_sole_set(d);
    struct rolling_set **sets = arena_calloc(d->s->arena, d->n_sets + 1, sizeof(void *));
    size_t n = 0;

    if (d->n_sets == 0 || sets == NULL) {
        d->s->edit.failed = d->s->edit.failed || sets == NULL;
        return;
    }
    if (sole != NULL) {
        deployment_size(sole, d->rolling.wanted);
        return;
    }
    for (size_t i = 0; i < d->n_sets; i++) {
        if (d->sets[i].size.size == 0) {
            continue;
        }
        if (!deployment_is_saturated(d)) {
            d->sets[i].is_rescaled = true;
            sets[n++] = &d->sets[i].size;
        } else if (&d->sets[i] != d->current) {
            deployment_size(&d->sets[i], 0);
        }
    }
    if (d->is_rolling) {
        rolling_spread(&d->rolling, sets, n, kube_json_get_int(d->status, "replicas", 0));
    }
}

static void deployment_roll(struct deployment *d)
{
    int64_t next;

    if (d->current == NULL) {
        deployment_create_current(d);
    } else {
        next = rolling_next_size(&d->rolling);
        if (next != d->current->size.size) {
            d->current->size.size = next;
            return;
        }
        /* A status from before the last scaling may count pods that have been deleted since. */
        if (d->current->size.available > 0 &&
            kube_json_get_int(kube_json_get(d->current->object, "status"), "observedGeneration",
                              0) < kube_meta_generation(d->current->object)) {
            return;
        }
    }
    (void)rolling_shrink(&d->rolling);
}

/* Pods of old sets that have not ended, be it that they are about to. */
static bool deployment_has_old_pods(struct deployment *d)
{
    for (size_t i = 0; i < d->n_sets; i++) {
        struct control_filter filter = {.namespace = kube_meta_namespace(d->object),
                                        .owner = kube_meta_uid(d->sets[i].object)};
        struct kube_item **pods = NULL;
        size_t n;

        if (&d->sets[i] == d->current) {
            continue;
        }
        n = control_find(d->s, "pods", &filter, &pods);
        for (size_t j = 0; j < n; j++) {
            struct kvs_view phase = {NULL, 0};

            (void)kube_item_field(pods[j], VIEW_LITERAL("status.phase"), &phase);
            if (!view_equal_str(phase, "Succeeded") && !view_equal_str(phase, "Failed")) {
                return true;
            }
        }
    }
    return false;
}

static void deployment_recreate(struct deployment *d)
{
    bool shrinks = false;

    for (size_t i = 0; i < d->rolling.n_old; i++) {
        shrinks = shrinks || d->rolling.old[i]->size > 0;
        d->rolling.old[i]->size = 0;
    }
    if (shrinks || deployment_has_old_pods(d)) {
        return;
    }
    if (d->current == NULL) {
        deployment_create_current(d);
    } else {
        d->current->size.size = d->rolling.wanted;
    }
}

/* --- the whole -------------------------------------------------------------------------------- */

static void deployment_step(struct deployment *d)
{
    bool rolls = !d->is_paused && !deployment_is_scaled(d);

    deployment_say_paused(d);
    if (d->current != NULL) {
        deployment_mark_current(d);
    }
    if (!rolls) {
        deployment_scale(d);
    } else if (d->is_rolling) {
        deployment_roll(d);
    } else {
        deployment_recreate(d);
    }
    deployment_count(d);
    if (rolls) {
        deployment_say_progress(d);
    }
    deployment_write_sets(d);
    deployment_write_status(d);
    if (d->is_paused || (rolls && deployment_is_complete(d))) {
        deployment_forget(d);
    }
}

static void deployment_sync(struct control_sync *s, struct kvs_view key)
{
    struct kvs_view namespace;
    struct kvs_view name;
    struct kube_label_selector selector;
    struct kube_item **items = NULL;
    struct deployment d = {.s = s};
    struct claim claim = {.kind = &owner_deployment, .selector = &selector};
    size_t n = 0;

    control_split_key(key, &namespace, &name);
    d.object = control_get(s, "deployments", namespace, name);
    if (d.object == NULL || !claim_selector(s, &owner_deployment, d.object, &selector)) {
        return;
    }
    claim.owner = d.object;
    deployment_read(&d);
    if (claim_find(s, &claim, "replicasets", &items, &n) && deployment_read_sets(&d, items, n)) {
        if (kube_meta_is_deleting(d.object)) {
            deployment_count(&d);
            deployment_write_status(&d);
        } else if (d.is_paused || !deployment_roll_back(&d) || control_is_stuck(s)) {
            deployment_step(&d);
        }
    }
    kube_label_selector_fini(&selector);
}

/* --- what concerns it ------------------------------------------------------------------------- */

static void
deployment_map_set(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    claim_map(m, &owner_deployment, old, now);
}

/* A pod that is gone for good may be the last that a deployment waited for before it recreates. */
static void
deployment_map_pod(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    struct kube_item *set;

    if (now != NULL) {
        return;
    }
    set = claim_controller(control_map_control(m), &owner_replicaset, old);
    if (set != NULL) {
        control_map_owner(m, "Deployment", NULL, set);
    }
}

static const struct control_watch deployment_watches[] = {
    {"deployments", control_map_self},
    {"replicasets", deployment_map_set},
    {"pods", deployment_map_pod},
    {NULL, NULL},
};

const struct controller controller_deployment = {
    .name = "deployment-controller",
    .watches = deployment_watches,
    .sync = deployment_sync,
    .may_overlap = true,
};
