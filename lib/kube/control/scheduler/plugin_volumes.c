/* VolumeBinding: pods wait for their claims, and go where their volumes can be reached or made. */
#include "base/view.h"
#include "kube/control/scheduler/config.h"
#include "kube/control/scheduler/counter.h"
#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/plugin.h"
#include "kube/control/scheduler/prepare.h"
#include "kube/control/scheduler/related.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/verdict.h"

/* A claim because of which no node will do. */
static int claim_check(struct sched_cycle *c, size_t i, sched_verdict *ret_verdict)
{
    struct sched *s = c->sched;
    struct kvs_view name = c->class->claims[i];
    const struct sched_claim *claim = sched_claim_of(s, c->class, name);

    if (claim == NULL && c->class->ephemeral[i]) {
        return sched_verdict_say(
            s, SCHED_PLUGIN_VOLUMES, ret_verdict,
            "waiting for ephemeral volume controller to create the persistentvolumeclaim \"%.*s\"",
            PRINT_VIEW(name));
    }
    if (claim == NULL) {
        return sched_verdict_say(s, SCHED_PLUGIN_VOLUMES, ret_verdict,
                                 "persistentvolumeclaim \"%.*s\" not found", PRINT_VIEW(name));
    }
    if (claim->lost) {
        return sched_verdict_say(
            s, SCHED_PLUGIN_VOLUMES, ret_verdict,
            "persistentvolumeclaim \"%.*s\" bound to non-existent persistentvolume \"%.*s\"",
            PRINT_VIEW(name), PRINT_VIEW(claim->face->volume));
    }
    if (claim->face->is_deleting) {
        return sched_verdict_say(s, SCHED_PLUGIN_VOLUMES, ret_verdict,
                                 "persistentvolumeclaim \"%.*s\" is being deleted",
                                 PRINT_VIEW(name));
    }
    if (c->class->ephemeral[i] && !view_equal(claim->owner, c->pod->uid)) {
        return sched_verdict_say(s, SCHED_PLUGIN_VOLUMES, ret_verdict,
                                 "PVC %.*s was not created for pod %.*s (pod is not owner)",
                                 PRINT_VIEW(claim->key), PRINT_VIEW(c->pod->key));
    }
    return 0;
}

/* Where the claim's volume is, or whom it waits for. */
static int claim_follow(struct sched_cycle *c, struct kvs_view name, sched_verdict *ret_verdict)
{
    const struct sched_claim *claim = sched_claim_of(c->sched, c->class, name);
    const struct sched_storage_class *storage;
    struct sched_volume *volume;

    if (claim->volume.len > 0) {
        volume = kube_keymap_get(&c->sched->volumes, claim->volume);
        c->lost_volume = c->lost_volume || volume == NULL;
        return volume == NULL ? 0 : pointers_add(&c->sched->wanted, volume);
    }
    storage = kube_keymap_get(&c->sched->storage_classes, claim->face->storage_class);
    if (storage != NULL && storage->waits && claim->face->volume.len == 0) {
        sched_wants_add(c->sched, claim, storage);
        return 0;
    }
    *ret_verdict = SCHED_SAID_UNBOUND;
    return 0;
}

static int volumes_begin(struct sched_cycle *c, sched_verdict *ret_verdict, bool *ret_idle)
{
    const struct sched_class *class = c->class;
    int err = 0;

    *ret_idle = class->n_claims == 0;
    c->lost_volume = false;
    c->sched->wanted.count = 0;
    for (size_t i = 0; i < class->n_claims && err == 0 && *ret_verdict == SCHED_FITS; i++) {
        err = claim_check(c, i, ret_verdict);
    }
    for (size_t i = 0; i < class->n_claims && err == 0 && *ret_verdict == SCHED_FITS; i++) {
        err = claim_follow(c, class->claims[i], ret_verdict);
    }
    if ((class->profile->filters.bits & 1U << SCHED_PLUGIN_VOLUMES) == 0) {
        sched_wants_clear(c->sched); /* nothing is chosen for them */
    }
    return err;
}

static int
volumes_filter(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict)
{
    if (c->lost_volume) {
        *ret_verdict = SCHED_SAID_LOST_VOLUME;
        return 0;
    }
    for (uint32_t i = 0; i < c->sched->wanted.count; i++) {
        const struct sched_volume *volume = c->sched->wanted.at[i];

        if (!kube_needs_match(volume->needs, &n->face)) {
            *ret_verdict = SCHED_SAID_VOLUME_AFFINITY;
            return 0;
        }
    }
    *ret_verdict = sched_wants_fit(c->sched, n);
    return 0;
}

static int volumes_rank(struct sched_cycle *c, bool *ret_idle)
{
    *ret_idle = c->sched->n_wants == 0 ||
                !kube_gates_is_on(c->sched->gates, KUBE_GATE_StorageCapacityScoring);
    return 0;
}

/* The percentage that the claims of one storage class would use: of their existing volumes, or else
 * of the driver's capacity. -1 if that is unknown, or if want `first` is not the class's first. */
static int64_t class_utilization(const struct sched *s, size_t first, bool of_volumes)
{
    double requested = 0;
    double capacity = 0;
    bool is_known = false;

    for (size_t i = 0; i < s->n_wants; i++) {
        const struct sched_want *w = &s->wants[i];

        if (w->storage != s->wants[first].storage) {
            continue;
        }
        if (i < first) {
            return -1;
        }
        if (of_volumes ? w->chosen != NULL : w->capacity >= 0) {
            requested += (double)kube_quantity_value(&w->claim->face->size);
            capacity = of_volumes ? capacity + (double)kube_quantity_value(&w->chosen->face->size)
                                  : (double)w->capacity;
            is_known = true;
        }
    }
    if (!is_known) {
        return -1;
    }
    return requested >= 0 && requested < capacity ? (int64_t)(requested * 100 / capacity) : 100;
}

/* The mean over the storage classes. */
static int64_t volumes_score(const struct sched_cycle *c, const struct sched_node *n)
{
    static const struct sched_shape_point most_room[] = {{0, 100}, {100, 0}};
    struct sched_shape shape = c->class->profile->volume_shape;
    struct sched *s = c->sched;
    bool has_volumes = false;
    int64_t n_classes = 0;
    int64_t sum = 0;

    shape = shape.n > 0 ? shape : (struct sched_shape){most_room, ARRAY_LEN(most_room)};
    (void)sched_wants_fit(s, n);
    for (size_t i = 0; i < s->n_wants; i++) {
        has_volumes = has_volumes || s->wants[i].chosen != NULL;
    }
    for (size_t i = 0; i < s->n_wants; i++) {
        int64_t utilization = class_utilization(s, i, has_volumes);

        if (utilization >= 0) {
            sum += sched_shape_at(shape, utilization);
            n_classes++;
        }
    }
    return n_classes == 0 ? 0 : (sum + n_classes / 2) / n_classes;
}

const struct sched_plugin sched_plugin_volumes = {
    .begin = volumes_begin,
    .filter = volumes_filter,
    .rank = volumes_rank,
    .score = volumes_score,
};
