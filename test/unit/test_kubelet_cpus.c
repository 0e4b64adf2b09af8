/* Sets of CPUs, and which CPUs a container gets. */
#include "kube_json_text.h"

#include "base/view.h"
#include "kube/node/kubelet/resources/cpu_spread.h"

static void expect_cpus(const struct kubelet_cpus *set, const char *expected)
{
    BUF(text);

    kubelet_cpus_print(set, &text);
    buf_append_u8(&text, 0);
    assert_string_equal(text.data, expected);
}

TEST(lists)
{
    static const char *const valid[][2] = {
        {"", ""}, {"0\n", "0"}, {"3,1,2,7-7", "1-3,7"}, {"63-64,4095", "63-64,4095"}};
    static const char *const invalid[] = {",",   "1,", "1-",   "-1",         "3-1",
                                          "1 2", "a",  "4096", "99999999999"};
    struct kubelet_cpus set;

    for (size_t i = 0; i < ARRAY_LEN(valid); i++) {
        assert_true(kubelet_cpus_parse(view_str(valid[i][0]), &set));
        expect_cpus(&set, valid[i][1]);
    }
    for (size_t i = 0; i < ARRAY_LEN(invalid); i++) {
        assert_false(kubelet_cpus_parse(view_str(invalid[i]), &set));
    }
}

/* The cores are divided evenly among the sockets and among the NUMA nodes. The second thread of
 * core N is CPU N + `cores`. `chosen` is what Kubernetes 1.32 chooses. */
static const struct {
    unsigned sockets;
    unsigned numa_nodes;
    unsigned cores;
    unsigned threads;
    const char *unused;
    int count;
    const char *chosen;
} choices[] = {
    {1, 1, 8, 1, "0-7", 2, "0-1"},
    {2, 2, 4, 1, "0-1,3", 2, "0-1"},
    {1, 2, 8, 2, "0-15", 7, "0-3,8-10"},
    {4, 2, 8, 2, "0-15", 13, "0-6,8-13"},
    {4, 2, 12, 2, "0-23", 14, "0-6,12-18"},
    {1, 2, 12, 2, "0-1,3,5-7,9-10,12-18,20-23", 11, "0-1,6-7,9-10,12-13,18,21-22"},
    {2, 2, 12, 2, "1-3,6-8,10-14,16-21,23", 10, "1-2,6-8,13-14,18-20"},
    {2, 2, 8, 2, "0-15", 13, "0-6,8-13"},
    {2, 1, 12, 2, "0-11,13-14,16-23", 18, "1-2,4,6-11,13-14,16,18-23"},
    {2, 2, 8, 2, "0-15", 5, "0-2,8-9"},
    {2, 2, 12, 2, "0-23", 17, "0-8,12-19"},
    {2, 1, 8, 1, "1-2,4-7", 2, "1-2"},
    {2, 4, 12, 2, "0-23", 3, "0-1,12"},
    {2, 1, 12, 1, "0,4-9,11", 2, "0,4"},
    {1, 2, 8, 2, "0-15", 4, "0-1,8-9"},
    {1, 1, 8, 2, "0,2-10,12-15", 6, "0,2,4,8,10,12"},
    {4, 2, 8, 2, "1-4,7-8,11-15", 2, "3,11"},
    {1, 2, 8, 2, "0-11,14-15", 9, "0-4,8-11"},
    {1, 2, 12, 2, "0-23", 4, "0-1,12-13"},
    {2, 2, 12, 2, "1,3,5,7-14,18-20,22-23", 8, "1,7-8,10,13,19-20,22"},
    {1, 2, 12, 2, "0-2,4-5,7-14,16-23", 15, "0-2,4-5,7-8,12-14,16-20"},
    {1, 1, 8, 2, "0-2,4-10,12-14", 10, "0-2,4-5,8-10,12-13"},
    {1, 1, 12, 2, "2-3,5-13,15-16,20-21,23", 6, "3,8-9,15,20-21"},
    {1, 1, 8, 2, "0-15", 5, "0-2,8-9"},
};

/* Caches are divided like sockets. */
static struct kubelet_cpu_machine machine_of(struct kubelet_cpu *cpus,
                                             unsigned sockets,
                                             unsigned nodes,
                                             unsigned caches,
                                             unsigned cores,
                                             unsigned threads)
{
    for (unsigned cpu = 0; cpu < cores * threads; cpu++) {
        unsigned core = cpu % cores;

        cpus[cpu] = (struct kubelet_cpu){cpu, core, core * sockets / cores, core * nodes / cores,
                                         core * caches / cores};
    }
    return (struct kubelet_cpu_machine){cpus, (size_t)cores * threads};
}

TEST(chooses_as_kubernetes)
{
    for (size_t i = 0; i < ARRAY_LEN(choices); i++) {
        struct kubelet_cpu cpus[24];
        const struct kubelet_cpu_machine machine =
            machine_of(cpus, choices[i].sockets, choices[i].numa_nodes, 1, choices[i].cores,
                       choices[i].threads);
        struct kubelet_cpus unused;
        struct kubelet_cpus chosen;

        assert_true(kubelet_cpus_parse(view_str(choices[i].unused), &unused));
        assert_int_equal(kubelet_choose_cpus(&machine, &unused, choices[i].count, false, &chosen),
                         0);
        expect_cpus(&chosen, choices[i].chosen);
        assert_int_equal(
            kubelet_choose_cpus(&machine, &unused, kubelet_cpus_count(&unused) + 1, false, &chosen),
            KVS_E_UNAVAILABLE);
    }
}

/* As above. `unit` 0 stands for the option by_cache. `chosen` is what Kubernetes 1.36 chooses. */
static const struct {
    unsigned sockets;
    unsigned numa_nodes;
    unsigned cores;
    unsigned threads;
    unsigned caches;
    int unit;
    const char *unused;
    int count;
    const char *chosen;
} with_options[] = {
    {1, 1, 24, 1, 4, 0, "0-2,4,7-8,12-14,16-20,22-23", 5, "12-14,16-17"},
    {2, 1, 24, 1, 8, 0, "0,2-5,7,9,13-16,18,21-23", 3, "3-5"},
    {1, 2, 16, 1, 8, 0, "1,3-4,6-7,9-15", 10, "1,6-7,9-15"},
    {2, 1, 24, 1, 8, 0, "1-16,18-23", 17, "1-14,18-20"},
    {1, 1, 24, 1, 4, 0, "1,4-13,15,17,19-21", 4, "12-13,15,17"},
    {1, 4, 8, 2, 4, 0, "0,2-4,7-8,10-12,15", 3, "2-3,10"},
    {1, 4, 24, 1, 4, 1, "0-23", 9, "0-4,6-9"},
    {1, 4, 8, 1, 4, 1, "1,3,6-7", 1, "6"},
    {1, 4, 24, 1, 4, 1, "0-23", 8, "0-3,6-9"},
    {2, 2, 16, 1, 4, 1, "0-2,4-13,15", 12, "0-2,4-6,8-13"},
    {1, 4, 16, 1, 8, 1, "0-15", 13, "0-6,8-10,12-14"},
    {1, 4, 24, 1, 8, 1, "0-23", 7, "0-3,6-8"},
    {2, 4, 16, 1, 8, 1, "0-1,3-4,6-15", 3, "8-10"},
    {2, 4, 16, 1, 4, 1, "0-15", 9, "0-2,4-6,8-10"},
    {2, 4, 8, 1, 4, 1, "0-6", 3, "0,4-5"},
};

TEST(options_choose_as_kubernetes)
{
    for (size_t i = 0; i < ARRAY_LEN(with_options); i++) {
        struct kubelet_cpu cpus[48];
        const struct kubelet_cpu_machine machine =
            machine_of(cpus, with_options[i].sockets, with_options[i].numa_nodes,
                       with_options[i].caches, with_options[i].cores, with_options[i].threads);
        int count = with_options[i].count;
        int unit = with_options[i].unit;
        struct kubelet_cpus unused;
        struct kubelet_cpus chosen;

        assert_true(kubelet_cpus_parse(view_str(with_options[i].unused), &unused));
        assert_int_equal(unit == 0 ? kubelet_choose_cpus(&machine, &unused, count, true, &chosen)
                                   : kubelet_spread_cpus(&machine, &unused, count, unit, &chosen),
                         0);
        expect_cpus(&chosen, with_options[i].chosen);
    }
}
