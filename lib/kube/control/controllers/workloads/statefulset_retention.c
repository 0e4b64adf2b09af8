/* spec.persistentVolumeClaimRetentionPolicy. The controller deletes no claim itself. It sets the
 * claim's owner, and the garbage collector does the rest:
 *
 *     another controller owns the claim                                neither
 *     else whenScaled: Delete, and the ordinal is no longer wanted     the pod
 *     else whenDeleted: Delete                                         the set
 *     else                                                             neither
 *
 * The policy and the number of replicas can change, so every sync checks every claim. */
#include "kube/control/controllers/workloads/statefulset_int.h"

#include "base/view.h"
#include "kube/control/controllers/claim.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/json/ring.h"
#include "kube/object/meta/object_meta.h"

static const struct owner_kind owner_pod = {"v1", "Pod", "pods", false};

enum keeper { KEEPER_NONE, KEEPER_SET, KEEPER_POD };

static enum keeper keeper_by_policy(const struct statefulset *set, int64_t ordinal)
{
    if (set->deletes_with_pod && (ordinal < set->first || ordinal >= set->end)) {
        return KEEPER_POD;
    }
    return set->deletes_with_set ? KEEPER_SET : KEEPER_NONE;
}

/* True if the claim has a controller other than the set and the pod (may be NULL). An earlier set
 * or pod of the same name counts, whether or not its reference says controller. */
static bool claim_is_foreign(const struct statefulset *set,
                             const struct kube_item *claim,
                             const struct kube_item *pod)
{
    for (size_t i = 0; i < claim->n_owners; i++) {
        const struct kube_item_owner *owner = &claim->owners[i];

        if (view_equal(owner->uid, kube_meta_uid(set->object)) ||
            (pod != NULL && view_equal(owner->uid, pod->uid))) {
            continue;
        }
        if (owner->is_controller ||
            (view_equal_str(owner->kind, owner_statefulset.kind) &&
             view_equal(owner->name, kube_meta_name(set->object))) ||
            (pod != NULL && view_equal_str(owner->kind, owner_pod.kind) &&
             view_equal(owner->name, pod->name))) {
            return true;
        }
    }
    return false;
}

void statefulset_report_conflict(struct statefulset *set,
                                 const struct kube_item *claim,
                                 const struct kube_item *pod)
{
    if ((set->deletes_with_set || set->deletes_with_pod) && claim_is_foreign(set, claim, pod)) {
        control_event(set->s, set->object, "Warning", "ConflictingController",
                      "PersistentVolumeClaim %.*s has another controller: the retention policy "
                      "does not apply to it",
                      PRINT_VIEW(claim->name));
    }
}

/* True if the claim has `uid` as its controller, or, if that is not wanted, not as an owner. */
static bool claim_agrees(const struct kube_item *claim, struct kvs_view uid, bool is_wanted)
{
    return kube_item_is_owned_by(claim, uid, is_wanted) == is_wanted;
}

/* Replaces the references to the set and to the pod (may be NULL). Other owners stay. */
static struct control_effect *claim_hand_over(struct statefulset *set,
                                              const struct kube_item *item,
                                              const struct kube_item *pod,
                                              enum keeper keeper)
{
    struct control_sync *s = set->s;
    yyjson_mut_val *claim = control_read(s, item);
    yyjson_mut_val *metadata = kube_meta_get(claim);
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(kube_meta_owner_references(claim));
    yyjson_mut_val *reference;

    while ((reference = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        struct kvs_view uid = kube_json_get_str(reference, "uid");

        if (view_equal(uid, kube_meta_uid(set->object)) ||
            (pod != NULL && view_equal(uid, pod->uid))) {
            ring_remove_item(&iter);
        }
    }
    if (keeper == KEEPER_SET) {
        edit_append(&s->edit, metadata, "ownerReferences",
                    owner_reference(s, &owner_statefulset, set->object));
    } else if (keeper == KEEPER_POD) {
        edit_append(&s->edit, metadata, "ownerReferences",
                    owner_reference(s, &owner_pod, control_read(s, pod)));
    }
    return control_update(s, "persistentvolumeclaims", NULL, claim);
}

/* A deletion that orphans takes the set out of its claims. If the set took one back, also before
 * its cache shows the deletion, the garbage collector would delete that claim. */
static bool may_take(const struct statefulset *set, const struct kube_item *claim)
{
    struct control_sync *s = set->s;

    return !kube_meta_is_deleting(set->object) &&
           control_has_seen(s, control_cache(s->control, "statefulsets"), claim->revision);
}

static bool retain_for_pod(struct statefulset *set,
                           const struct pod *pod,
                           int64_t ordinal,
                           struct control_effect **ret_effects)
{
    size_t n = 0;

    JSON_EACH(template, kube_json_get(set->spec, "volumeClaimTemplates")) {
        const struct kube_item *claim =
            control_item(set->s->control, "persistentvolumeclaims", pod->item->namespace,
                         statefulset_claim_name(set, template, ordinal));
        enum keeper keeper;
        struct control_effect *e;

        if (claim == NULL) {
            continue;
        }
        keeper =
            claim_is_foreign(set, claim, pod->item) ? KEEPER_NONE : keeper_by_policy(set, ordinal);
        if (claim_agrees(claim, kube_meta_uid(set->object), keeper == KEEPER_SET) &&
            claim_agrees(claim, pod->item->uid, keeper == KEEPER_POD)) {
            continue;
        }
        if (keeper == KEEPER_SET && !may_take(set, claim)) {
            return false;
        }
        statefulset_report_conflict(set, claim, pod->item);
        e = claim_hand_over(set, claim, pod->item, keeper);
        control_subject(e, pod->item->name);
        ret_effects[n] = e;
        if (n++ == 0 && pod->phase == POD_RUNNING && ordinal >= set->first && ordinal < set->end) {
            statefulset_report_update(set, e, pod->item);
        }
    }
    return true;
}

static bool has_pod(const struct statefulset *set, int64_t ordinal)
{
    for (size_t i = 0; i < set->n_pods; i++) {
        if (set->ordinals[i] == ordinal) {
            return true;
        }
    }
    return false;
}

/* The claims that an earlier scale-down left without a pod have to be retained, too. */
static void release_podless(struct statefulset *set)
{
    const struct control_filter filter = {.namespace = kube_meta_namespace(set->object),
                                          .owner = kube_meta_uid(set->object)};
    struct kube_item **claims;
    size_t n = control_find(set->s, "persistentvolumeclaims", &filter, &claims);

    for (size_t i = 0; i < n; i++) {
        int64_t ordinal = statefulset_claim_ordinal(set->object, claims[i]->name);

        if (ordinal >= 0 && !has_pod(set, ordinal)) {
            (void)claim_hand_over(set, claims[i], NULL, KEEPER_NONE);
        }
    }
}

bool statefulset_apply_retention(struct statefulset *set)
{
    bool is_whole = true;

    set->handovers = arena_calloc(set->s->arena, set->n_pods * set->n_claims + 1, sizeof(void *));
    for (size_t i = 0; i < set->n_pods; i++) {
        struct control_effect **effects = &set->handovers[i * set->n_claims];

        is_whole = retain_for_pod(set, &set->pods[i], set->ordinals[i], effects) && is_whole;
    }
    if (!set->deletes_with_set) {
        release_podless(set);
    }
    return is_whole;
}
