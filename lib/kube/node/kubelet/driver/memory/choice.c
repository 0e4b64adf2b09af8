/* Which NUMA nodes a container gets its memory from. The kernel may take it from any of them, so
 * the sets of two containers are either equal or disjoint. */
#include <string.h>

#include "base/error.h"
#include "kube/node/kubelet/admission/preempt.h"
#include "kube/node/kubelet/driver/cpus/numa.h"
#include "kube/node/kubelet/driver/memory/memory_int.h"

static bool is_pinned(const struct pod *p)
{
    return p->kubelet->memory != NULL && kubelet_qos(pod_object(p)) == KUBELET_GUARANTEED &&
           !kube_pod_has_own_amounts(kube_json_get(pod_object(p), "spec"));
}

/* -1 if the pod has no such container. */
static int index_of(const struct pod *p, const char *container)
{
    int at = (int)p->worker->n_containers - 1;

    while (at >= 0 && strcmp(p->worker->containers[at].name, container) != 0) {
        at--;
    }
    return at;
}

static bool is_init(const struct pod *p, const char *container)
{
    int at = index_of(p, container);

    return at >= 0 && p->worker->containers[at].role == KUBELET_INIT;
}

static bool is_reusable(const struct pod *p, const struct memory_assignment *a)
{
    return strcmp(a->uid, p->worker->uid) == 0 && is_init(p, a->container);
}

/* With `container` NULL, the most that the pod needs at one time. */
static struct memory_share need_of(const struct pod *p, const char *container)
{
    const struct memory *m = p->kubelet->memory;
    struct memory_share need = {0};
    struct kube_amounts requests;
    ARENA(arena);

    if (container == NULL) {
        requests = kube_amounts_of_pod(&arena, pod_object(p), "requests", false);
    } else {
        yyjson_mut_val *own = kube_json_get(pod_container(p, index_of(p, container)), "resources");

        requests = kube_amounts_read(&arena, kube_json_get(own, "requests"));
    }
    for (size_t type = 0; type < m->n_types; type++) {
        need.bytes[type] = kubelet_request_of(&requests, view_str(m->types[type]));
    }
    return need;
}

/* True if a pod that is stopping still has memory. What the file has too much is released again
 * after a restart. */
static bool release_ended(struct memory *m)
{
    bool is_leaving = false;

    LIST_FOREACH_SAFE(it, after, &m->assignments)
    {
        struct memory_assignment *a = list_entry(it, struct memory_assignment, node);
        enum tenure tenure = admit_tenure(m->kubelet, a->uid);

        is_leaving = is_leaving || tenure == TENURE_ENDING;
        if (tenure == TENURE_ENDED) {
            memory_forget(a);
        }
    }
    return is_leaving;
}

/* --- sets of nodes ---------------------------------------------------------------------------- */

/* False if `from` has too little. */
static bool take(struct memory_share *from, const struct memory_share *part)
{
    for (size_t type = 0; type < MEMORY_TYPES_MAX; type++) {
        if (part->bytes[type] > from->bytes[type]) {
            return false;
        }
        from->bytes[type] -= part->bytes[type];
    }
    return true;
}

static struct memory_share allocatable_on(const struct memory *m, unsigned nodes)
{
    struct memory_share sum = {.nodes = nodes};

    for (unsigned node = 0; node < KUBELET_NUMA_MAX; node++) {
        for (size_t type = 0; (nodes >> node & 1) != 0 && type < m->n_types; type++) {
            sum.bytes[type] += m->allocatable[node].bytes[type];
        }
    }
    return sum;
}

static bool others_fit(const struct pod *p, struct memory_share *room)
{
    LIST_FOREACH(it, &p->kubelet->memory->assignments)
    {
        const struct memory_assignment *a = list_entry(it, struct memory_assignment, node);

        if ((a->share.nodes & room->nodes) != 0 &&
            (a->share.nodes != room->nodes || (!is_reusable(p, a) && !take(room, &a->share)))) {
            return false;
        }
    }
    return true;
}

/* Sets `suffices`. Returns the fewest nodes that would do on an empty machine. */
static unsigned find_sets(const struct pod *p, const struct memory_share *need, bool *suffices)
{
    const unsigned all = p->kubelet->numa.nodes;
    unsigned fewest = KUBELET_NUMA_MAX;

    for (unsigned set = all; set > 0; set = (set - 1) & all) {
        struct memory_share room = allocatable_on(p->kubelet->memory, set);
        unsigned size = (unsigned)__builtin_popcount(set);

        if (take(&room, need)) {
            fewest = size < fewest ? size : fewest;
            suffices[set] = others_fit(p, &room);
        }
    }
    return fewest;
}

/* The smallest set that suffices and includes `wanted`; 0 if there is none. */
static unsigned narrowest(const bool *suffices, unsigned wanted)
{
    unsigned best = 0;

    for (unsigned set = 1; set < KUBELET_NUMA_SETS; set++) {
        if (suffices[set] && (set & wanted) == wanted &&
            (best == 0 || __builtin_popcount(set) < __builtin_popcount(best))) {
            best = set;
        }
    }
    return best;
}

void memory_add_hints(struct pod *p,
                      const char *container,
                      struct kubelet_numa_merge *to,
                      bool *may_change)
{
    const struct memory_share *held = memory_assigned(p, container);
    bool suffices[KUBELET_NUMA_SETS] = {false};

    if (held != NULL) {
        suffices[held->nodes] = true;
        kubelet_numa_merge_sets(to, suffices, (unsigned)__builtin_popcount(held->nodes));
    } else if (is_pinned(p)) {
        const struct memory_share need = need_of(p, container);
        unsigned fewest;

        *may_change = release_ended(p->kubelet->memory) || *may_change;
        fewest = find_sets(p, &need, suffices);
        /* A container that fits nowhere is refused by memory_assign, as in Kubernetes. */
        if (container == NULL || narrowest(suffices, 0) != 0) {
            kubelet_numa_merge_sets(to, suffices, fewest);
        }
    }
}

/* --- assigning -------------------------------------------------------------------------------- */

static void take_from_init_containers(const struct pod *p, struct memory_share need)
{
    LIST_FOREACH(it, &p->kubelet->memory->assignments)
    {
        struct memory_assignment *a = list_entry(it, struct memory_assignment, node);

        if (a->share.nodes != need.nodes || !is_reusable(p, a)) {
            continue;
        }
        for (size_t type = 0; type < MEMORY_TYPES_MAX; type++) {
            int64_t *left = &a->share.bytes[type];
            int64_t part = *left < need.bytes[type] ? *left : need.bytes[type];

            *left -= part;
            need.bytes[type] -= part;
        }
    }
}

/* The messages are Kubernetes'. */
static int
choose(struct pod *p, const char *container, struct memory_share *ret, struct kvs_error *error)
{
    bool suffices[KUBELET_NUMA_SETS] = {false};
    bool is_leaving = release_ended(p->kubelet->memory);
    unsigned aligned;
    int err = numa_align(p, container, &aligned, error);

    *ret = need_of(p, container);
    (void)find_sets(p, ret, suffices);
    ret->nodes = narrowest(suffices, aligned);
    if (err != 0 || ret->nodes != 0) {
        return err;
    }
    return error_set(
        error, is_leaving ? KVS_E_BUSY : KVS_E_UNAVAILABLE, "[memorymanager] failed to %s",
        aligned != 0
            ? "find NUMA nodes to extend the current topology hint"
            : "get the default NUMA affinity, no NUMA nodes with enough memory is available");
}

int memory_assign(struct pod *p, const char *container, struct kvs_error *error)
{
    struct memory_share share;
    int err;

    /* Kubernetes' kubelet forgets the init containers that have run. */
    if (!is_pinned(p) || memory_assigned(p, container) != NULL ||
        (p->worker->initialized && is_init(p, container))) {
        return 0;
    }
    err = choose(p, container, &share, error);
    if (err != 0) {
        return err;
    }
    take_from_init_containers(p, share);
    memory_remember(p->kubelet->memory, p->worker->uid, container, &share);
    return memory_store(p->kubelet->memory, error);
}
