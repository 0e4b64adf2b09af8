/* Which pods go first when there are too many. Facts: the order of Kubernetes 1.32, with ages
 * compared by their magnitude, so that of pods of like age any may go and a zone does not lose all
 * of its pods because they came first. */
#include "kube/control/controllers/pods.h"

#include <stdlib.h>

#include "base/saturate.h"
#include "base/view.h"

/* What is compared: greater goes first, but for `uid`. */
struct pod_rank {
    struct pod pod;
    unsigned n_beside; /* active related pods on its node */
    int ready_age;     /* logarithm of the time in nanoseconds; -1: none */
    int age;
};

static int age_magnitude(const struct control_sync *s, int64_t since_s)
{
    uint64_t since_ns = saturate_ns(since_s);

    return s->now_ns > since_ns ? 63 - __builtin_clzll(s->now_ns - since_ns) : -1;
}

static int order_of(bool first, bool second)
{
    return first == second ? 0 : first ? -1 : 1;
}

/* The younger first, if the difference is one worth looking at. */
static int
age_order(const struct pod_rank *a, const struct pod_rank *b, int magnitude_a, int magnitude_b)
{
    if (magnitude_a != magnitude_b) {
        return magnitude_a < magnitude_b ? -1 : 1;
    }
    return view_compare(a->pod.item->uid, b->pod.item->uid);
}

static int pod_rank_order(const void *left, const void *right)
{
    const struct pod_rank *a = left;
    const struct pod_rank *b = right;
    const struct pod_facts *x = &a->pod.facts;
    const struct pod_facts *y = &b->pod.facts;

    if ((a->pod.node.len == 0) != (b->pod.node.len == 0)) {
        return order_of(a->pod.node.len == 0, b->pod.node.len == 0);
    }
    if (a->pod.phase != b->pod.phase) {
        return a->pod.phase < b->pod.phase ? -1 : 1;
    }
    if (a->pod.item->is_ready != b->pod.item->is_ready) {
        return order_of(!a->pod.item->is_ready, !b->pod.item->is_ready);
    }
    if (x->deletion_cost != y->deletion_cost) {
        return x->deletion_cost < y->deletion_cost ? -1 : 1;
    }
    if (a->n_beside != b->n_beside) {
        return a->n_beside > b->n_beside ? -1 : 1;
    }
    if (a->pod.item->is_ready && x->ready_s != y->ready_s) {
        return age_order(a, b, a->ready_age, b->ready_age);
    }
    if (x->restarts != y->restarts) {
        return x->restarts > y->restarts ? -1 : 1;
    }
    return age_order(a, b, a->age, b->age);
}

/* --- pods beside each other ------------------------------------------------------------------- */

static int node_order(const void *a, const void *b)
{
    return view_compare(*(const struct kvs_view *)a, *(const struct kvs_view *)b);
}

/* The nodes of active pods, sorted, one entry for each pod. */
static size_t nodes_of(const struct pod *pods, size_t n, struct kvs_view *ret_nodes)
{
    size_t count = 0;

    for (size_t i = 0; i < n; i++) {
        if (pods[i].node.len > 0 && pod_is_active(&pods[i])) {
            ret_nodes[count++] = pods[i].node;
        }
    }
    qsort(ret_nodes, count, sizeof *ret_nodes, node_order);
    return count;
}

/* The first entry that is not before `node`; with `after`, that is behind it. */
static size_t node_bound(const struct kvs_view *nodes, size_t n, struct kvs_view node, bool after)
{
    size_t low = 0;
    size_t high = n;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = view_compare(nodes[middle], node);

        if (order < 0 || (after && order == 0)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

void pods_sort_for_deletion(
    struct control_sync *s, struct pod *pods, size_t n, const struct pod *related, size_t n_related)
{
    struct pod_rank *ranks = arena_calloc(s->arena, n + 1, sizeof *ranks);
    struct kvs_view *nodes = arena_calloc(s->arena, n_related + 1, sizeof *nodes);
    size_t n_nodes;

    if (ranks == NULL || nodes == NULL) {
        s->edit.failed = true;
        return;
    }
    n_nodes = nodes_of(related, n_related, nodes);
    for (size_t i = 0; i < n; i++) {
        ranks[i].pod = pods[i];
        ranks[i].n_beside = (unsigned)(node_bound(nodes, n_nodes, pods[i].node, true) -
                                       node_bound(nodes, n_nodes, pods[i].node, false));
        ranks[i].ready_age = age_magnitude(s, pods[i].facts.ready_s);
        ranks[i].age = age_magnitude(s, pods[i].facts.created_s);
    }
    qsort(ranks, n, sizeof *ranks, pod_rank_order);
    for (size_t i = 0; i < n; i++) {
        pods[i] = ranks[i].pod;
    }
}
