#include "kube/control/controllers/pods.h"

#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/control/controllers/claim.h"
#include "kube/object/json/json.h"
#include "kube/object/text/timestamp.h"

/* --- reading an encoded pod ------------------------------------------------------------------- */

static struct kvs_view pods_text(yyjson_val *object, const char *name)
{
    yyjson_val *value = yyjson_obj_get(object, name);

    return yyjson_is_str(value) ? view_make(yyjson_get_str(value), yyjson_get_len(value))
                                : view_make(NULL, 0);
}

static int64_t pod_time(yyjson_val *object, const char *name)
{
    struct kvs_view text = pods_text(object, name);
    struct kube_time t;

    return text.len > 0 && kube_time_parse(text, &t, NULL) == 0 ? t.seconds : 0;
}

static void pod_read_ready(yyjson_val *status, struct pod_facts *f)
{
    yyjson_val *condition;
    yyjson_arr_iter iter;

    yyjson_arr_iter_init(yyjson_obj_get(status, "conditions"), &iter);
    while ((condition = yyjson_arr_iter_next(&iter)) != NULL) {
        if (view_equal_str(pods_text(condition, "type"), "Ready")) {
            f->ready_s = pod_time(condition, "lastTransitionTime");
            return;
        }
    }
}

/* `counts`: the containers whose restarts make a pod a candidate for deletion. */
static void
pod_read_containers(yyjson_val *status, const char *list, bool counts, struct pod_facts *f)
{
    yyjson_val *container;
    yyjson_arr_iter iter;

    yyjson_arr_iter_init(yyjson_obj_get(status, list), &iter);
    while ((container = yyjson_arr_iter_next(&iter)) != NULL) {
        int64_t restarts = yyjson_get_sint(yyjson_obj_get(container, "restartCount"));
        yyjson_val *state = yyjson_obj_get(container, "state");
        int64_t finished = pod_time(yyjson_obj_get(state, "terminated"), "finishedAt");

        if (restarts < 0 || restarts > INT32_MAX - f->restarts_all) {
            restarts = INT32_MAX - f->restarts_all;
        }
        f->restarts_all += (int32_t)restarts;
        if (counts && restarts > f->restarts) {
            f->restarts = (int32_t)restarts;
        }
        if (finished > f->finished_s) {
            f->finished_s = finished;
        }
    }
}

/* A whole number of 32 bits in decimal; anything else is as if it were not there. */
static int32_t pod_read_number(yyjson_val *annotations, const char *name, int32_t absent)
{
    struct kvs_view text = pods_text(annotations, name);
    const char *at = text.data;
    bool negative = text.len > 0 && at[0] == '-';
    int64_t number = 0;

    if (text.len == (negative ? 1u : 0u) || text.len > 11) {
        return absent;
    }
    for (size_t i = negative ? 1 : 0; i < text.len; i++) {
        if (at[i] < '0' || at[i] > '9') {
            return absent;
        }
        number = number * 10 + (at[i] - '0');
    }
    number = negative ? -number : number;
    return number >= INT32_MIN && number <= INT32_MAX ? (int32_t)number : absent;
}

static void pod_read_finalizers(yyjson_val *metadata, struct pod_facts *f)
{
    yyjson_val *finalizer;
    yyjson_arr_iter iter;

    yyjson_arr_iter_init(yyjson_obj_get(metadata, "finalizers"), &iter);
    while ((finalizer = yyjson_arr_iter_next(&iter)) != NULL) {
        f->n_finalizers = (uint8_t)(f->n_finalizers + (f->n_finalizers < UINT8_MAX));
        f->is_job_tracked =
            f->is_job_tracked || yyjson_equals_str(finalizer, "batch.kubernetes.io/job-tracking");
    }
}

uint64_t pod_place(struct kvs_view node)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325); /* FNV-1a */

    for (size_t i = 0; i < node.len; i++) {
        hash = (hash ^ ((const unsigned char *)node.data)[i]) * UINT64_C(0x100000001b3);
    }
    return hash == 0 ? 1 : hash;
}

/* Pods of daemon sets say which node they are for by the node's name in their affinity. */
static uint64_t pod_read_target(yyjson_val *spec)
{
    yyjson_val *affinity = yyjson_obj_get(yyjson_obj_get(spec, "affinity"), "nodeAffinity");
    yyjson_val *required =
        yyjson_obj_get(affinity, "requiredDuringSchedulingIgnoredDuringExecution");
    yyjson_val *term = yyjson_arr_get_first(yyjson_obj_get(required, "nodeSelectorTerms"));
    yyjson_val *field = yyjson_arr_get_first(yyjson_obj_get(term, "matchFields"));
    yyjson_val *name = yyjson_arr_get_first(yyjson_obj_get(field, "values"));

    if (!yyjson_is_str(name) || !view_equal_str(pods_text(field, "key"), "metadata.name")) {
        return 0;
    }
    return pod_place(view_make(yyjson_get_str(name), yyjson_get_len(name)));
}

static bool pod_read(const struct kube_item *item, struct pod_facts *ret)
{
    struct kvs_view json = kube_item_json(item);
    yyjson_doc *doc =
        yyjson_read_opts((char *)(uintptr_t)json.data, json.len, 0, kube_json_heap(), NULL);
    yyjson_val *root = yyjson_doc_get_root(doc);
    yyjson_val *metadata = yyjson_obj_get(root, "metadata");
    yyjson_val *status = yyjson_obj_get(root, "status");
    yyjson_val *annotations = yyjson_obj_get(metadata, "annotations");

    *ret = (struct pod_facts){0};
    if (doc == NULL) {
        return false; /* what the cache keeps is JSON, so there was no memory */
    }
    ret->created_s = pod_time(metadata, "creationTimestamp");
    ret->deletion_cost =
        pod_read_number(annotations, "controller.kubernetes.io/pod-deletion-cost", 0);
    ret->index = pod_read_number(annotations, "batch.kubernetes.io/job-completion-index", -1);
    ret->index_failures =
        pod_read_number(annotations, "batch.kubernetes.io/job-index-failure-count", 0);
    ret->target = pod_read_target(yyjson_obj_get(root, "spec"));
    pod_read_finalizers(metadata, ret);
    pod_read_ready(status, ret);
    pod_read_containers(status, "initContainerStatuses", false, ret);
    pod_read_containers(status, "containerStatuses", true, ret);
    yyjson_doc_free(doc);
    return true;
}

/* --- remembering ------------------------------------------------------------------------------ */

struct pod_memory_slot {
    uint64_t id;    /* of a state of an object; 0: free */
    uint64_t asked; /* pod_memory.asks when it was last */
    struct pod_facts facts;
};

enum { POD_MEMORY_MIN = 64, POD_MEMORY_WAYS = 4 };

void pod_memory_fini(void *state)
{
    kvs_free(((struct pod_memory *)state)->slots);
}

/* A revision belongs to one write, which may have changed several objects: the uid tells them
 * apart. */
static uint64_t pod_state_id(const struct kube_item *item)
{
    uint64_t id = item->revision;

    for (size_t i = 0; i < item->uid.len; i++) {
        id = (id ^ ((const unsigned char *)item->uid.data)[i]) * UINT64_C(0x100000001b3);
    }
    id ^= id >> 32;
    return id == 0 ? 1 : id;
}

/* Four times as many slots as pods that are asked for at once, since each has had other states.
 * Without memory it stays what it was, and forgets more. */
static void pod_memory_grow(struct pod_memory *m, size_t n_pods)
{
    size_t size = m->size == 0 ? POD_MEMORY_MIN : m->size;
    struct pod_memory_slot *slots;

    m->asks++;
    if (n_pods <= m->size / 4) {
        return;
    }
    while (size < 4 * n_pods) {
        size *= 2;
    }
    slots = kvs_calloc(size, sizeof *slots);
    if (slots != NULL) {
        kvs_free(m->slots);
        m->slots = slots;
        m->size = size;
    }
}

/* The slot that has this state, or the one to use for it. */
static struct pod_memory_slot *pod_memory_find(struct pod_memory *m, uint64_t id)
{
    struct pod_memory_slot *set = &m->slots[id & (m->size - 1) & ~(size_t)(POD_MEMORY_WAYS - 1)];
    struct pod_memory_slot *oldest = set;

    for (unsigned i = 0; i < POD_MEMORY_WAYS; i++) {
        if (set[i].id == id) {
            return &set[i];
        }
        if (set[i].asked < oldest->asked) {
            oldest = &set[i];
        }
    }
    return oldest;
}

static bool pod_know(struct pod_memory *m, const struct kube_item *item, struct pod_facts *ret)
{
    uint64_t id = pod_state_id(item);
    struct pod_memory_slot *slot;

    if (m == NULL || m->size == 0) {
        return pod_read(item, ret);
    }
    slot = pod_memory_find(m, id);
    if (slot->id != id) {
        if (!pod_read(item, ret)) {
            return false;
        }
        *slot = (struct pod_memory_slot){.id = id, .facts = *ret};
    }
    slot->asked = m->asks;
    *ret = slot->facts;
    return true;
}

static enum pod_phase pod_phase_of(const struct kube_item *item)
{
    static const char *const names[] = {"Pending", "Unknown", "Running", "Succeeded", "Failed"};
    struct kvs_view phase = {NULL, 0};

    _Static_assert(sizeof names / sizeof names[0] == POD_PHASE_COUNT, "a name for each phase");
    (void)kube_item_field(item, VIEW_LITERAL("status.phase"), &phase);
    for (unsigned i = 0; i < POD_PHASE_COUNT; i++) {
        if (view_equal_str(phase, names[i])) {
            return (enum pod_phase)i;
        }
    }
    return POD_PENDING; /* new: nobody has said anything about it yet */
}

struct pod *pods_make(struct control_sync *s, struct kube_item *const *items, size_t n)
{
    struct pod *pods = arena_calloc(s->arena, n + 1, sizeof *pods);

    if (pods == NULL) {
        s->edit.failed = true;
        return NULL;
    }
    for (size_t i = 0; i < n; i++) {
        pods[i].item = items[i];
        pods[i].phase = pod_phase_of(items[i]);
        (void)kube_item_field(items[i], VIEW_LITERAL("spec.nodeName"), &pods[i].node);
    }
    return pods;
}

bool pods_learn(struct control_sync *s, struct pod_memory *memory, struct pod *pods, size_t n)
{
    if (memory != NULL) {
        pod_memory_grow(memory, n);
    }
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        s->edit.failed = !pod_know(memory, pods[i].item, &pods[i].facts);
    }
    return !s->edit.failed;
}

struct pod *pods_append(
    struct control_sync *s, const struct pod *a, size_t n_a, const struct pod *b, size_t n_b)
{
    struct pod *all = arena_calloc(s->arena, n_a + n_b + 1, sizeof *all);

    if (s->edit.failed || all == NULL) {
        s->edit.failed = true;
        return NULL;
    }
    memcpy(all, a, n_a * sizeof *all);
    memcpy(all + n_a, b, n_b * sizeof *all);
    return all;
}

bool pod_counts_as_before(const struct kube_item *old, const struct kube_item *now)
{
    return old->is_ready == now->is_ready && old->is_deleting == now->is_deleting &&
           pod_phase_of(old) == pod_phase_of(now) && view_equal(old->owner.uid, now->owner.uid) &&
           claim_labels_equal(old, now);
}

/* --- judging ---------------------------------------------------------------------------------- */

bool pod_is_available(struct control_sync *s, const struct pod *pod, int64_t min_ready_s)
{
    int64_t now_ms = (int64_t)(s->now_ns / 1000000u);
    int64_t wait_ms;

    if (!pod->item->is_ready) {
        return false;
    }
    if (min_ready_s <= 0) {
        return true;
    }
    if (pod->facts.ready_s == 0) {
        return false;
    }
    wait_ms = (pod->facts.ready_s + min_ready_s) * 1000 - now_ms;
    if (wait_ms > 0) {
        control_again(s, (uint64_t)wait_ms);
    }
    return wait_ms <= 0;
}
