/* The NUMA nodes that the topology manager chooses for two resources. */
#include "kube_json_text.h"

#include "base/alloc.h"
#include "kube/node/kubelet/resources/numa_hints.h"

enum { NODES = 4, ALL = 15, REFUSED = -1 };

/* The texts have a digit for each node. */
struct need {
    const char *total;
    const char *unused;
    int count;
};

/* `chosen` is what the policies of Kubernetes 1.36 choose. */
static const struct {
    enum kubelet_numa_policy policy;
    bool prefers_closest;
    struct need needs[2];
    int chosen;
} choices[] = {
    {KUBELET_NUMA_BEST_EFFORT, false, {{"1333", "1313", 1}, {"3322", "3312", 2}}, 1},
    {KUBELET_NUMA_BEST_EFFORT, true, {{"0233", "0233", 1}, {"0330", "0120", 1}}, 2},
    {KUBELET_NUMA_BEST_EFFORT, true, {{"1300", "1200", 2}, {"1330", "1300", 1}}, 2},
    {KUBELET_NUMA_BEST_EFFORT, true, {{"3230", "3200", 1}, {"0300", "0300", 1}}, 2},
    {KUBELET_NUMA_BEST_EFFORT, false, {{"2032", "2002", 1}, {"3320", "3120", 3}}, 1},
    {KUBELET_NUMA_BEST_EFFORT, true, {{"2102", "2102", 1}, {"1121", "0101", 1}}, 2},
    {KUBELET_NUMA_BEST_EFFORT, true, {{"0313", "0112", 2}, {"0011", "0010", 1}}, 4},
    {KUBELET_NUMA_BEST_EFFORT, true, {{"2322", "0322", 1}, {"3030", "3030", 2}}, 4},
    {KUBELET_NUMA_BEST_EFFORT, false, {{"0021", "0000", 3}, {"3001", "3000", 2}}, 1},
    {KUBELET_NUMA_BEST_EFFORT, true, {{"0100", "0000", 1}, {"2032", "0032", 2}}, 4},
    {KUBELET_NUMA_BEST_EFFORT, true, {{"3113", "3111", 1}, {"1313", "0313", 1}}, 2},
    {KUBELET_NUMA_BEST_EFFORT, true, {{"2111", "0111", 2}, {"0330", "0130", 1}}, 6},
    {KUBELET_NUMA_RESTRICTED, true, {{"2103", "2103", 2}, {"2130", "2130", 1}}, 1},
    {KUBELET_NUMA_RESTRICTED, false, {{"3000", "3000", 1}, {"1111", "1100", 1}}, 1},
    {KUBELET_NUMA_RESTRICTED, true, {{"2132", "0130", 1}, {"3202", "3200", 2}}, 2},
    {KUBELET_NUMA_RESTRICTED, false, {{"3020", "3020", 1}, {"0033", "0032", 3}}, 4},
    {KUBELET_NUMA_RESTRICTED, true, {{"0121", "0111", 1}, {"3010", "0010", 1}}, 4},
    {KUBELET_NUMA_RESTRICTED, false, {{"3233", "3232", 9}, {"1312", "1002", 1}}, REFUSED},
    {KUBELET_NUMA_RESTRICTED, false, {{"0020", "0000", 1}, {"3123", "3113", 2}}, REFUSED},
    {KUBELET_NUMA_RESTRICTED, true, {{"0020", "0020", 1}, {"2103", "2003", 4}}, REFUSED},
    {KUBELET_NUMA_SINGLE, false, {{"1333", "0133", 1}, {"2013", "2003", 1}}, 8},
    {KUBELET_NUMA_SINGLE, true, {{"0220", "0220", 1}, {"1301", "1300", 1}}, 2},
    {KUBELET_NUMA_SINGLE, true, {{"0331", "0331", 1}, {"2200", "2200", 1}}, 2},
    {KUBELET_NUMA_SINGLE, false, {{"2220", "1200", 1}, {"2123", "2123", 4}}, REFUSED},
    {KUBELET_NUMA_SINGLE, false, {{"0031", "0011", 1}, {"2033", "2022", 3}}, REFUSED},
    {KUBELET_NUMA_SINGLE, true, {{"3110", "1110", 3}, {"3032", "2030", 2}}, REFUSED},
};

static const struct kubelet_numa_machine plain = {.nodes = ALL};
static const struct kubelet_numa_machine with_distances = {
    ALL, {{10, 30, 12, 30}, {30, 10, 30, 11}, {12, 30, 10, 30}, {30, 11, 30, 10}}};

/* `own` is a node on which the pod already has a further unit, or NODES. */
static void add(struct kubelet_numa_merge *merge, const struct need *need, unsigned own)
{
    struct kubelet_numa_stock *stock = kvs_calloc(1, sizeof *stock);

    for (unsigned node = 0; node < NODES; node++) {
        for (int i = '0'; i < need->total[node]; i++) {
            kubelet_numa_stock_add(stock, 1u << node,
                                   i < need->unused[node] ? KUBELET_NUMA_FREE : KUBELET_NUMA_TAKEN);
        }
    }
    if (own < NODES) {
        kubelet_numa_stock_add(stock, 1u << own, KUBELET_NUMA_OWN);
    }
    kubelet_numa_merge_add(merge, stock, need->count);
    kvs_free(stock);
}

static int choose(const struct kubelet_numa_merge *merge, enum kubelet_numa_policy policy)
{
    unsigned nodes;

    if (!kubelet_numa_choose(merge, policy, &nodes)) {
        return REFUSED;
    }
    return nodes == 0 ? ALL : (int)nodes;
}

TEST(chooses_as_kubernetes)
{
    for (size_t i = 0; i < ARRAY_LEN(choices); i++) {
        struct kubelet_numa_merge merge;

        kubelet_numa_merge_init(&merge, choices[i].prefers_closest ? &with_distances : &plain);
        add(&merge, &choices[i].needs[0], NODES);
        add(&merge, &choices[i].needs[1], NODES);
        assert_int_equal(choose(&merge, choices[i].policy), choices[i].chosen);
    }
}

TEST(stays_with_what_the_pod_has)
{
    struct kubelet_numa_merge merge;

    kubelet_numa_merge_init(&merge, &plain);
    add(&merge, &(struct need){"2222", "2222", 1}, 2);
    assert_int_equal(choose(&merge, KUBELET_NUMA_SINGLE), 1 << 2);
    add(&merge, &(struct need){"1111", "1101", 1}, NODES);
    assert_int_equal(choose(&merge, KUBELET_NUMA_SINGLE), REFUSED);
}

TEST(prefers_the_closest)
{
    struct kubelet_numa_merge merge;

    kubelet_numa_merge_init(&merge, &with_distances);
    add(&merge, &(struct need){"1111", "1111", 2}, NODES);
    assert_int_equal(choose(&merge, KUBELET_NUMA_RESTRICTED), 1 << 1 | 1 << 3);
}
