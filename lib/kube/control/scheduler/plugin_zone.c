/* VolumeZone: a volume with zone or region labels is reachable only from matching nodes. */
#include <string.h>

#include "base/must.h"
#include "base/view.h"
#include "kube/control/scheduler/config.h"
#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/plugin.h"
#include "kube/control/scheduler/related.h"
#include "kube/control/scheduler/scheduler_int.h"

/* If a node lacks a label of the first pair, that of the second pair is used. */
static const char *const keys[] = {"failure-domain.beta.kubernetes.io/zone",
                                   "failure-domain.beta.kubernetes.io/region",
                                   "topology.kubernetes.io/zone", "topology.kubernetes.io/region"};

static size_t key_find(struct kvs_view key)
{
    size_t i = 0;

    while (i < ARRAY_LEN(keys) && !view_equal_str(key, keys[i])) {
        i++;
    }
    return i;
}

static bool has_keys(const struct kube_label *labels, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (key_find(labels[i].key) < ARRAY_LEN(keys)) {
            return true;
        }
    }
    return false;
}

static void unbound_check(struct sched *s, const struct sched_claim *claim, sched_verdict *ret)
{
    struct kvs_view name = claim->face->storage_class;
    const struct sched_storage_class *storage = kube_keymap_get(&s->storage_classes, name);

    if (name.len == 0) {
        must(sched_verdict_say(s, SCHED_PLUGIN_ZONE, ret,
                               "PersistentVolumeClaim had no pv name and storageClass name"));
    } else if (storage == NULL) {
        must(sched_verdict_say(s, SCHED_PLUGIN_ZONE, ret,
                               "storageclass.storage.k8s.io \"%.*s\" not found", PRINT_VIEW(name)));
    } else if (!storage->waits) {
        must(sched_verdict_say(s, SCHED_PLUGIN_ZONE, ret, "PersistentVolume had no name"));
    }
}

static void claim_follow(struct sched_cycle *c, struct kvs_view name, sched_verdict *ret_verdict)
{
    struct sched *s = c->sched;
    const struct sched_claim *claim = sched_claim_of(s, c->class, name);
    struct sched_volume *v;

    if (claim == NULL) {
        must(sched_verdict_say(s, SCHED_PLUGIN_ZONE, ret_verdict,
                               "persistentvolumeclaim \"%.*s\" not found", PRINT_VIEW(name)));
        return;
    }
    if (claim->face->volume.len == 0) {
        unbound_check(s, claim, ret_verdict);
        return;
    }
    v = kube_keymap_get(&s->volumes, claim->face->volume);
    if (v == NULL) {
        must(sched_verdict_say(s, SCHED_PLUGIN_ZONE, ret_verdict,
                               "persistentvolume \"%.*s\" not found",
                               PRINT_VIEW(claim->face->volume)));
    } else if (has_keys(v->face->labels, v->face->n_labels)) {
        must(pointers_add(&s->zoned, v));
    }
}

static int zone_begin(struct sched_cycle *c, sched_verdict *ret_verdict, bool *ret_idle)
{
    const struct sched_class *class = c->class;

    c->sched->zoned.count = 0;
    c->zone_refusal = SCHED_FITS;
    for (size_t i = 0; i < class->n_claims && c->zone_refusal == SCHED_FITS; i++) {
        if (!class->ephemeral[i]) {
            claim_follow(c, class->claims[i], &c->zone_refusal);
        }
    }
    if ((class->profile->prefilters.bits & 1U << SCHED_PLUGIN_ZONE) != 0) {
        *ret_verdict = c->zone_refusal;
    }
    *ret_idle = c->sched->zoned.count == 0 && c->zone_refusal == SCHED_FITS;
    return 0;
}

/* `list`: "a__b". A list with an empty part allows every node. */
static bool list_allows(struct kvs_view list, const struct kube_label *label)
{
    const char *at = list.len > 0 ? list.data : "";
    const char *end = at + list.len;
    bool found = false;

    for (;;) {
        const char *next = memmem(at, (size_t)(end - at), "__", 2);
        struct kvs_view part = view_make(at, (size_t)((next == NULL ? end : next) - at));

        found = found || part.len == 0 || (label != NULL && view_equal(part, label->value));
        if (next == NULL) {
            return found;
        }
        at = next + 2;
    }
}

static bool volume_allows(const struct volume_face *v, const struct kube_node_view *face)
{
    for (size_t i = 0; i < v->n_labels; i++) {
        size_t key = key_find(v->labels[i].key);
        const struct kube_label *label;

        if (key == ARRAY_LEN(keys)) {
            continue;
        }
        label = kube_label_find(face->labels, face->n_labels, v->labels[i].key);
        if (label == NULL && key < 2) {
            label = kube_label_find(face->labels, face->n_labels, view_str(keys[key + 2]));
        }
        if (!list_allows(v->labels[i].value, label)) {
            return false;
        }
    }
    return true;
}

static int
zone_filter(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict)
{
    *ret_verdict = c->zone_refusal;
    if (*ret_verdict != SCHED_FITS || !has_keys(n->face.labels, n->face.n_labels)) {
        return 0; /* a cluster with one zone may have no labels */
    }
    for (uint32_t i = 0; i < c->sched->zoned.count; i++) {
        const struct sched_volume *v = c->sched->zoned.at[i];

        if (!volume_allows(v->face, &n->face)) {
            *ret_verdict = SCHED_SAID_ZONE;
        }
    }
    return 0;
}

const struct sched_plugin sched_plugin_zone = {
    .begin = zone_begin,
    .filter = zone_filter,
};
