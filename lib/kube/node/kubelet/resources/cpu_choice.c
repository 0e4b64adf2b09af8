#include "kube/node/kubelet/resources/cpu_choice.h"

#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "kube/node/kubelet/resources/resources.h"

int64_t kubelet_exclusive_cpus(yyjson_mut_val *pod, yyjson_mut_val *container)
{
    yyjson_mut_val *requests = kube_json_get(kube_json_get(container, "resources"), "requests");
    struct kube_quantity cpu;

    if (kubelet_qos(pod) != KUBELET_GUARANTEED ||
        kube_pod_has_own_amounts(kube_json_get(pod, "spec")) ||
        kube_quantity_parse(kube_json_get_str(requests, "cpu"), &cpu, NULL) != 0 ||
        kube_quantity_milli(&cpu) % 1000 != 0) {
        return 0;
    }
    return kube_quantity_value(&cpu);
}

/* From large to small. The first two are the socket and the NUMA node, in either order. */
enum { LEVEL_CORE = 2, LEVEL_THREAD, LEVELS };

/* A CPU that can still be chosen. */
struct candidate {
    unsigned group[LEVELS];
    unsigned unused[LEVELS]; /* CPUs in that group */
};

struct choice {
    uint16_t sizes[LEVELS][KUBELET_CPUS_MAX];
    uint16_t unused[LEVELS][KUBELET_CPUS_MAX];
    struct candidate left[KUBELET_CPUS_MAX];
    size_t n_left;
    int64_t needed;
};

static int by_fit(const void *a, const void *b)
{
    const struct candidate *x = a;
    const struct candidate *y = b;

    for (size_t level = 0; level < LEVELS; level++) {
        if (x->unused[level] != y->unused[level]) {
            return x->unused[level] < y->unused[level] ? -1 : 1;
        }
        if (x->group[level] != y->group[level]) {
            return x->group[level] < y->group[level] ? -1 : 1;
        }
    }
    return 0;
}

/* Afterwards the CPUs of each group are adjacent. */
static void sort_left(struct choice *c)
{
    memset(c->unused, 0, sizeof c->unused);
    for (size_t level = 0; level < LEVELS; level++) {
        for (size_t i = 0; i < c->n_left; i++) {
            c->unused[level][c->left[i].group[level]]++;
        }
        for (size_t i = 0; i < c->n_left; i++) {
            c->left[i].unused[level] = c->unused[level][c->left[i].group[level]];
        }
    }
    qsort(c->left, c->n_left, sizeof *c->left, by_fit);
}

static void take_whole_groups(struct choice *c, size_t level, struct kubelet_cpus *to)
{
    size_t n_kept = 0;
    bool takes = false;
    unsigned group = KUBELET_CPUS_MAX;

    sort_left(c);
    for (size_t i = 0; i < c->n_left; i++) {
        if (c->left[i].group[level] != group) {
            group = c->left[i].group[level];
            takes = c->left[i].unused[level] == c->sizes[level][group] &&
                    c->sizes[level][group] <= c->needed;
        }
        if (takes) {
            kubelet_cpus_put(to, c->left[i].group[LEVEL_THREAD]);
            c->needed--;
        } else {
            c->left[n_kept++] = c->left[i];
        }
    }
    c->n_left = n_kept;
}

static bool is_numa_first(const struct kubelet_cpu *machine, size_t n)
{
    struct kubelet_cpus sockets = {0};
    struct kubelet_cpus nodes = {0};

    for (size_t i = 0; i < n; i++) {
        kubelet_cpus_put(&sockets, machine[i].socket);
        kubelet_cpus_put(&nodes, machine[i].numa);
    }
    return kubelet_cpus_count(&sockets) >= kubelet_cpus_count(&nodes);
}

int kubelet_choose_cpus(const struct kubelet_cpu *machine,
                        size_t n,
                        const struct kubelet_cpus *unused,
                        int64_t count,
                        struct kubelet_cpus *ret)
{
    bool numa_first = is_numa_first(machine, n);
    struct choice *c = kvs_calloc(1, sizeof *c);
    int err;

    for (const struct kubelet_cpu *cpu = machine; cpu < machine + n; cpu++) {
        const struct candidate one = {.group = {numa_first ? cpu->numa : cpu->socket,
                                                numa_first ? cpu->socket : cpu->numa, cpu->core,
                                                cpu->id}};

        for (size_t level = 0; level < LEVELS; level++) {
            c->sizes[level][one.group[level]]++;
        }
        if (kubelet_cpus_has(unused, cpu->id)) {
            c->left[c->n_left++] = one;
        }
    }
    *ret = (struct kubelet_cpus){0};
    c->needed = count;
    for (size_t level = 0; level < LEVELS; level++) {
        take_whole_groups(c, level, ret);
    }
    err = c->needed == 0 ? 0 : KVS_E_UNAVAILABLE;
    kvs_free(c);
    return err;
}
