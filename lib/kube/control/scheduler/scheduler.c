#include "kube/control/scheduler/scheduler.h"

#include "base/assert.h"
#include "base/view.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/counter.h"
#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/devices.h"
#include "kube/control/scheduler/hint.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/plan.h"
#include "kube/control/scheduler/pod.h"
#include "kube/control/scheduler/preempt.h"
#include "kube/control/scheduler/prepare.h"
#include "kube/control/scheduler/queue.h"
#include "kube/control/scheduler/related.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/topology.h"
#include "kube/control/scheduler/verdict.h"

#define SCHED_SLOTS_FIRST 64

static void sched_init(struct sched *s)
{
    struct kube_keymap *const maps[] = {
        &s->nodes,     &s->pods,       &s->namespaces,      &s->counter_keys,
        &s->term_keys, &s->images,     &s->owners,          &s->budgets,
        &s->claims,    &s->volumes,    &s->storage_classes, &s->csi_drivers,
        &s->csi_nodes, &s->capacities, &s->attachments,     &s->attached};
    struct list *const lists[] = {&s->topologies, &s->nodesets, &s->counters,
                                  &s->terms,      &s->plans,    &s->preparing};
    struct buf *const bufs[] = {&s->message, &s->preemption, &s->scratch, &s->question.failure};

    for (size_t i = 0; i < sizeof maps / sizeof maps[0]; i++) {
        kube_keymap_init(maps[i]);
    }
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        list_init(lists[i]);
    }
    for (size_t i = 0; i < sizeof bufs / sizeof bufs[0]; i++) {
        buf_init(bufs[i]);
    }
    map_init(&s->classes);
    sched_queue_init(s);
}

static int sched_configure(struct sched *s, const struct sched_options *options)
{
    const struct kvs_view none = {NULL, 0};
    int err =
        options->config != NULL ? 0 : sched_config_read(none, none, NULL, &s->own_config, NULL);

    s->config = options->config != NULL ? options->config : s->own_config;
    s->gates = options->gates;
    s->percentage_of_nodes = options->percentage_of_nodes;
    s->backoff_ms = options->backoff_ms > 0 ? options->backoff_ms : 1000;
    s->backoff_max_ms = options->backoff_max_ms > 0 ? options->backoff_max_ms : 10000;
    for (size_t i = 0; err == 0 && i < s->config->resources.n; i++) {
        uint32_t resource;

        err = sched_resource_get(s, view_str(s->config->resources.at[i]), &resource);
        kvs_assert(err != 0 || resource == SCHED_AMOUNT_COUNT + i);
    }
    return err;
}

int sched_new(const struct sched_options *options, struct sched **ret_sched)
{
    struct sched *s = kvs_calloc(1, sizeof *s);

    if (s == NULL) {
        return KVS_E_NOMEM;
    }
    sched_init(s);
    rng_init(&s->rng, options->seed);
    s->changes = 1;
    s->slots = kvs_calloc(SCHED_SLOTS_FIRST, sizeof(void *));
    s->nowhere = kvs_calloc(SCHED_SLOTS_FIRST, sizeof *s->nowhere);
    s->slots_max = SCHED_SLOTS_FIRST;
    if (sched_configure(s, options) != 0 || s->slots == NULL || s->nowhere == NULL ||
        sched_verdicts_init(s) != 0) {
        sched_free(s);
        return KVS_E_NOMEM;
    }
    *ret_sched = s;
    return 0;
}

/* Pods first: with them go the classes, and with these all that is counted. */
static void objects_free(struct sched *s)
{
    struct kube_keymap_at start = {0};
    struct kube_keymap_at at = {0};
    struct sched_namespace *ns;
    struct sched_pod *pod;

    while ((pod = kube_keymap_next(&s->pods, &at, NULL)) != NULL) {
        sched_pod_free(s, pod);
        at = start;
    }
    for (size_t i = 0; i < s->n_slots; i++) {
        if (s->slots[i] != NULL) {
            sched_node_free(s, s->slots[i]);
        }
    }
    at = start;
    while ((ns = kube_keymap_next(&s->namespaces, &at, NULL)) != NULL) {
        sched_namespace_free(ns);
    }
}

static void sets_fini(struct sched *s)
{
    struct pointers *const sets[] = {&s->best,    &s->wanted,    &s->zoned,    &s->counted,
                                     &s->victims, &s->displaced, &s->resources};

    for (size_t i = 0; i < sizeof sets / sizeof sets[0]; i++) {
        pointers_fini(sets[i]);
    }
}

void sched_free(struct sched *s)
{
    if (s == NULL) {
        return;
    }
    objects_free(s);
    sched_owners_fini(s);
    sched_budgets_fini(s);
    sched_volumes_fini(s);
    sched_driven_fini(s);
    sched_devices_free(s);
    sched_plans_fini(s);
    sched_verdicts_fini(s);
    sched_queue_fini(s);
    kube_keymap_fini(&s->nodes);
    kube_keymap_fini(&s->pods);
    kube_keymap_fini(&s->namespaces);
    kube_keymap_fini(&s->counter_keys);
    kube_keymap_fini(&s->term_keys);
    kube_keymap_fini(&s->images);
    kube_keymap_fini(&s->topology_keys);
    map_fini(&s->classes);
    tally_fini(&s->priorities);
    tally_fini(&s->seen);
    for (uint32_t i = 0; i < s->resources.count; i++) {
        kvs_free(s->resources.at[i]);
    }
    sets_fini(s);
    buf_fini(&s->message);
    buf_fini(&s->preemption);
    buf_fini(&s->scratch);
    kvs_free(s->victim_list);
    kvs_free(s->displaced_list);
    kvs_free(s->slots);
    kvs_free(s->nowhere);
    kvs_free(s->order);
    kvs_free(s->found);
    kvs_free(s->totals);
    kvs_free(s->scores);
    sched_candidates_fini(&s->candidates);
    buf_fini(&s->question.failure);
    sched_config_free(s->own_config);
    kvs_free(s);
}

/* ---- what happens ---- */

const char *sched_kind_resource(enum sched_kind kind)
{
    static const char *const names[SCHED_KIND_COUNT] = {
        [SCHED_NAMESPACE] = "namespaces",
        [SCHED_NODE] = "nodes",
        [SCHED_SERVICE] = "services",
        [SCHED_REPLICATION_CONTROLLER] = "replicationcontrollers",
        [SCHED_REPLICA_SET] = "replicasets",
        [SCHED_STATEFUL_SET] = "statefulsets",
        [SCHED_BUDGET] = "poddisruptionbudgets",
        [SCHED_CSI_DRIVER] = "csidrivers",
        [SCHED_CSI_NODE] = "csinodes",
        [SCHED_CAPACITY] = "csistoragecapacities",
        [SCHED_ATTACHMENT] = "volumeattachments",
        [SCHED_STORAGE_CLASS] = "storageclasses",
        [SCHED_VOLUME] = "persistentvolumes",
        [SCHED_CLAIM] = "persistentvolumeclaims",
        [SCHED_POD] = "pods",
        [SCHED_DEVICE_CLASS] = "deviceclasses",
        [SCHED_DEVICE_SLICE] = "resourceslices",
        [SCHED_DEVICE_CLAIM] = "resourceclaims",
        [SCHED_DEVICE_RULE] = "devicetaintrules",
    };

    return names[kind];
}

static int apply_node(struct sched *s, struct kvs_view key, yyjson_mut_val *object, uint64_t now_ms)
{
    struct sched_node *n;
    unsigned changes;
    int err = sched_node_apply(s, key, object, &changes);

    if (err != 0) {
        return err;
    }
    n = kube_keymap_get(&s->nodes, key);
    kvs_assert(n != NULL);
    err = changes != 0 ? sched_hint_node(s, n, changes, now_ms) : 0;
    sched_node_release(s, n);
    return err != 0 ? err : sched_hint_extenders(s, now_ms);
}

int sched_apply(struct sched *s,
                enum sched_kind kind,
                struct kvs_view key,
                yyjson_mut_val *object,
                uint64_t now_ms)
{
    int err = 0;

    kvs_assert(s->question.state == SCHED_NOT_ASKING);
    switch (kind) {
    case SCHED_NAMESPACE:
        err = sched_namespace_apply(s, key, object);
        return err != 0 ? err : sched_hint_namespace(s, now_ms);
    case SCHED_NODE:
        return apply_node(s, key, object, now_ms);
    case SCHED_SERVICE:
    case SCHED_REPLICATION_CONTROLLER:
    case SCHED_REPLICA_SET:
    case SCHED_STATEFUL_SET:
        return sched_owner_apply(s, kind, key, object);
    case SCHED_BUDGET:
        return sched_budget_apply(s, key, object);
    case SCHED_CSI_DRIVER:
    case SCHED_CSI_NODE:
    case SCHED_CAPACITY:
    case SCHED_ATTACHMENT:
        err = sched_driven_apply(s, kind, key, object);
        return err != 0 ? err : sched_hint_volumes(s, now_ms);
    case SCHED_STORAGE_CLASS:
        err = sched_storage_class_apply(s, key, object);
        return err != 0 ? err : sched_hint_volumes(s, now_ms);
    case SCHED_VOLUME:
        err = sched_volume_apply(s, key, object);
        return err != 0 ? err : sched_hint_volumes(s, now_ms);
    case SCHED_CLAIM:
        err = sched_claim_apply(s, key, object);
        return err != 0 ? err : sched_hint_volumes(s, now_ms);
    case SCHED_POD:
        return sched_pod_apply(s, key, object, now_ms);
    case SCHED_DEVICE_CLASS:
    case SCHED_DEVICE_SLICE:
    case SCHED_DEVICE_CLAIM:
    case SCHED_DEVICE_RULE:
        return sched_devices_apply(s, kind, key, object, now_ms);
    case SCHED_KIND_COUNT:
        break;
    }
    return KVS_E_INVALID;
}

int sched_unbind(struct sched *s, struct kvs_view key, struct kvs_view uid, uint64_t now_ms)
{
    struct sched_pod *pod = kube_keymap_get(&s->pods, key);
    struct sched_node *n;
    int err;

    if (pod == NULL || !pod->assumed || !view_equal(pod->uid, uid)) {
        return 0;
    }
    n = pod->node;
    sched_unplace_pod(s, pod);
    pod->assumed = false;
    sched_devices_release(s, pod);
    err = sched_prepare_drop(s, pod, now_ms);
    err = err != 0 || pod->deleting ? err : sched_queue_retry(s, pod, now_ms);
    err = err != 0 ? err : sched_hint_left(s, pod->class, n, now_ms);
    sched_node_release(s, n);
    return err;
}

int sched_again(struct sched *s, struct kvs_view key, struct kvs_view uid, uint64_t now_ms)
{
    struct sched_pod *pod = kube_keymap_get(&s->pods, key);

    return pod == NULL || !view_equal(pod->uid, uid) ? 0 : sched_queue_wake(s, pod, now_ms);
}
