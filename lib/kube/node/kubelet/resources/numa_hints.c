#include "kube/node/kubelet/resources/numa_hints.h"

#include <string.h>

#include "base/assert.h"

static unsigned size_of(unsigned nodes)
{
    return (unsigned)__builtin_popcount(nodes);
}

void kubelet_numa_stock_add(struct kubelet_numa_stock *s, unsigned nodes, enum kubelet_numa_use use)
{
    kvs_assert(nodes < KUBELET_NUMA_SETS);
    s->total[nodes]++;
    s->usable[nodes] += use != KUBELET_NUMA_TAKEN;
    s->has_own[nodes] = s->has_own[nodes] || use == KUBELET_NUMA_OWN;
}

void kubelet_numa_merge_init(struct kubelet_numa_merge *m,
                             const struct kubelet_numa_machine *machine)
{
    *m = (struct kubelet_numa_merge){.machine = machine};
    memset(m->is_preferred, true, sizeof m->is_preferred);
    m->is_common[machine->nodes] = true;
}

/* Sets `suffices` for the subsets of `among`. Returns the size of the preferred ones. */
static unsigned
find_sets(const struct kubelet_numa_stock *s, int64_t count, unsigned among, bool *suffices)
{
    unsigned fewest = size_of(among);

    for (unsigned set = among; set > 0; set = (set - 1) & among) {
        int64_t total = 0;
        int64_t usable = 0;
        bool omits_own = false;

        for (unsigned nodes = 1; nodes <= among; nodes++) {
            total += (nodes & set) != 0 ? s->total[nodes] : 0;
            usable += (nodes & set) != 0 ? s->usable[nodes] : 0;
            omits_own = omits_own || ((nodes & set) == 0 && s->has_own[nodes]);
        }
        fewest = total >= count && size_of(set) < fewest ? size_of(set) : fewest;
        suffices[set] = usable >= count && !omits_own;
    }
    return fewest;
}

void kubelet_numa_merge_add(struct kubelet_numa_merge *m,
                            const struct kubelet_numa_stock *stock,
                            int64_t count)
{
    const unsigned all = m->machine->nodes;
    bool suffices[KUBELET_NUMA_SETS] = {false};
    unsigned among = 0;

    for (unsigned nodes = 1; nodes <= all; nodes++) {
        among |= stock->total[nodes] > 0 ? nodes & all : 0;
    }
    if (among != 0 && count != 0) {
        kubelet_numa_merge_sets(m, suffices, find_sets(stock, count, among, suffices));
    }
}

void kubelet_numa_merge_sets(struct kubelet_numa_merge *m,
                             const bool suffices[KUBELET_NUMA_SETS],
                             unsigned fewest)
{
    const unsigned all = m->machine->nodes;
    bool is_common[KUBELET_NUMA_SETS] = {false};
    unsigned narrowest = KUBELET_NUMA_MAX;

    if (memchr(suffices, true, KUBELET_NUMA_SETS) == NULL) {
        m->lacks = true;
        return;
    }
    for (unsigned set = 1; set <= all; set++) {
        m->is_preferred[set] = m->is_preferred[set] && suffices[set] && size_of(set) == fewest;
        narrowest = suffices[set] && size_of(set) < narrowest ? size_of(set) : narrowest;
        for (unsigned other = 1; suffices[set] && other <= all; other++) {
            is_common[set & other] = is_common[set & other] || m->is_common[other];
        }
    }
    memcpy(m->is_common, is_common, sizeof is_common);
    m->n_needed = narrowest > m->n_needed ? narrowest : m->n_needed;
}

static unsigned distance_within(const struct kubelet_numa_machine *machine, unsigned set)
{
    unsigned sum = 0;

    for (unsigned a = 0; a < KUBELET_NUMA_MAX; a++) {
        for (unsigned b = 0; b < KUBELET_NUMA_MAX; b++) {
            sum += (set >> a & set >> b & 1) != 0 ? machine->distances[a][b] : 0;
        }
    }
    return sum;
}

/* Lower is better: as many nodes as are needed, then fewer, then more. */
static unsigned rank_of(const struct kubelet_numa_merge *m, unsigned set)
{
    return size_of(set) <= m->n_needed ? m->n_needed - size_of(set) : size_of(set);
}

/* 0 if there is no candidate. */
static unsigned
best_of(const struct kubelet_numa_merge *m, const bool *is_candidate, bool is_single)
{
    unsigned best = 0;

    for (unsigned set = 1; set <= m->machine->nodes; set++) {
        if (is_candidate[set] &&
            (best == 0 || rank_of(m, set) < rank_of(m, best) ||
             (rank_of(m, set) == rank_of(m, best) && !is_single &&
              distance_within(m->machine, set) < distance_within(m->machine, best)))) {
            best = set;
        }
    }
    return best;
}

bool kubelet_numa_choose(const struct kubelet_numa_merge *m,
                         enum kubelet_numa_policy policy,
                         unsigned *ret_nodes)
{
    bool is_single = policy == KUBELET_NUMA_SINGLE;

    *ret_nodes = 0;
    if (policy == KUBELET_NUMA_NONE || (m->n_needed == 0 && !m->lacks)) {
        return true;
    }
    *ret_nodes = m->lacks ? 0 : best_of(m, m->is_preferred, is_single);
    if (policy != KUBELET_NUMA_BEST_EFFORT) {
        return is_single ? size_of(*ret_nodes) == 1 : *ret_nodes != 0;
    }
    if (*ret_nodes == 0) {
        *ret_nodes = best_of(m, m->is_common, false);
    }
    return true;
}
