#include "kube/node/kubelet/resources/cpu_choice.h"

#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "kube/node/kubelet/containers.h"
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

int64_t kubelet_exclusive_cpus_of_pod(yyjson_mut_val *pod)
{
    struct kubelet_containers all = kubelet_containers(pod);
    yyjson_mut_val *container;
    int64_t lasting = 0;
    int64_t most = 0;

    while ((container = kubelet_containers_next(&all)) != NULL) {
        int64_t own = kubelet_exclusive_cpus(pod, container);
        int64_t now = lasting + (own < KUBELET_CPUS_MAX ? own : KUBELET_CPUS_MAX);

        most = now > most ? now : most;
        lasting = kubelet_containers_at_init(&all, container) ? lasting : now;
    }
    return most;
}

unsigned kubelet_threads_per_core(const struct kubelet_cpu_machine *machine)
{
    struct kubelet_cpus cores = {0};

    for (size_t i = 0; i < machine->n; i++) {
        kubelet_cpus_put(&cores, machine->cpus[i].core);
    }
    return machine->n == 0 ? 1 : (unsigned)machine->n / kubelet_cpus_count(&cores);
}

/* From large to small. The first two are the socket and the NUMA node, in either order. */
enum { LEVEL_CORE = 2, LEVEL_THREAD, LEVELS };

/* A CPU that can still be chosen. */
struct candidate {
    unsigned group[LEVELS];
    unsigned unused[LEVELS]; /* CPUs in that group */
    unsigned numa;
    unsigned cache;
};

/* A last-level cache that has unused CPUs. */
struct cache {
    unsigned numa_order;
    unsigned unused;
    unsigned id;
};

struct choice {
    uint16_t sizes[LEVELS][KUBELET_CPUS_MAX];
    uint16_t unused[LEVELS][KUBELET_CPUS_MAX];
    struct candidate left[KUBELET_CPUS_MAX];
    size_t n_left;
    int64_t needed;
    uint16_t cache_sizes[KUBELET_CPUS_MAX];
    uint16_t cache_unused[KUBELET_CPUS_MAX];
    uint16_t numa_order[KUBELET_CPUS_MAX];
    struct cache caches[KUBELET_CPUS_MAX];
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

static int by_cache_fit(const void *a, const void *b)
{
    const struct cache *x = a;
    const struct cache *y = b;

    if (x->numa_order != y->numa_order) {
        return x->numa_order < y->numa_order ? -1 : 1;
    }
    if (x->unused != y->unused) {
        return x->unused < y->unused ? -1 : 1;
    }
    return x->id < y->id ? -1 : x->id > y->id;
}

/* Fills c->caches, the fullest of the fullest NUMA node first. Returns their number. */
static size_t sort_caches(struct choice *c)
{
    size_t n = 0;

    sort_left(c);
    for (size_t i = 0; i < c->n_left; i++) {
        const struct candidate *one = &c->left[i];

        if (c->numa_order[one->numa] == 0) {
            c->numa_order[one->numa] = (uint16_t)(i + 1);
        }
        if (c->cache_unused[one->cache]++ == 0) {
            c->caches[n++] = (struct cache){c->numa_order[one->numa], 0, one->cache};
        }
    }
    for (size_t i = 0; i < n; i++) {
        c->caches[i].unused = c->cache_unused[c->caches[i].id];
    }
    qsort(c->caches, n, sizeof *c->caches, by_cache_fit);
    return n;
}

/* The unused CPUs of the cache's first `n_cores` cores. */
static struct kubelet_cpus cores_in_cache(const struct choice *c, unsigned cache, int64_t n_cores)
{
    struct kubelet_cpus cores = {0};
    struct kubelet_cpus cpus = {0};
    unsigned end = 0;

    for (size_t i = 0; i < c->n_left; i++) {
        if (c->left[i].cache == cache) {
            kubelet_cpus_put(&cores, c->left[i].group[LEVEL_CORE]);
        }
    }
    while (end < KUBELET_CPUS_MAX && n_cores > 0) {
        n_cores -= kubelet_cpus_has(&cores, end++);
    }
    for (size_t i = 0; i < c->n_left; i++) {
        if (c->left[i].cache == cache && c->left[i].group[LEVEL_CORE] < end) {
            kubelet_cpus_put(&cpus, c->left[i].group[LEVEL_THREAD]);
        }
    }
    return cpus;
}

/* Takes the lowest `count` of `cpus`. */
static void
take(struct choice *c, const struct kubelet_cpus *cpus, int64_t count, struct kubelet_cpus *to)
{
    size_t n_kept = 0;

    c->needed -= count;
    for (unsigned cpu = 0; count > 0; cpu++) {
        if (kubelet_cpus_has(cpus, cpu)) {
            kubelet_cpus_put(to, cpu);
            count--;
        }
    }
    for (size_t i = 0; i < c->n_left; i++) {
        if (!kubelet_cpus_has(to, c->left[i].group[LEVEL_THREAD])) {
            c->left[n_kept++] = c->left[i];
        }
    }
    c->n_left = n_kept;
}

static void take_by_caches(struct choice *c, int64_t threads, struct kubelet_cpus *to)
{
    size_t n = sort_caches(c);

    for (const struct cache *cache = c->caches; cache < c->caches + n; cache++) {
        if (cache->unused == c->cache_sizes[cache->id] && cache->unused <= c->needed) {
            const struct kubelet_cpus cpus = cores_in_cache(c, cache->id, cache->unused);

            take(c, &cpus, cache->unused, to);
        }
    }
    for (const struct cache *cache = c->caches; c->needed > 0 && cache < c->caches + n; cache++) {
        const struct kubelet_cpus cpus =
            cores_in_cache(c, cache->id, (c->needed + threads - 1) / threads);
        int64_t spare = kubelet_cpus_count(&cpus) - c->needed;

        if (spare >= 0 && spare < threads) {
            take(c, &cpus, c->needed, to);
        }
    }
}

static bool is_numa_first(const struct kubelet_cpu_machine *machine)
{
    struct kubelet_cpus sockets = {0};
    struct kubelet_cpus nodes = {0};

    for (size_t i = 0; i < machine->n; i++) {
        kubelet_cpus_put(&sockets, machine->cpus[i].socket);
        kubelet_cpus_put(&nodes, machine->cpus[i].numa);
    }
    return kubelet_cpus_count(&sockets) >= kubelet_cpus_count(&nodes);
}

int kubelet_choose_cpus(const struct kubelet_cpu_machine *machine,
                        const struct kubelet_cpus *unused,
                        int64_t count,
                        bool by_cache,
                        struct kubelet_cpus *ret)
{
    bool numa_first = is_numa_first(machine);
    struct choice *c = kvs_calloc(1, sizeof *c);
    int err;

    for (const struct kubelet_cpu *cpu = machine->cpus; cpu < machine->cpus + machine->n; cpu++) {
        const struct candidate one = {.group = {numa_first ? cpu->numa : cpu->socket,
                                                numa_first ? cpu->socket : cpu->numa, cpu->core,
                                                cpu->id},
                                      .numa = cpu->numa,
                                      .cache = cpu->cache};

        for (size_t level = 0; level < LEVELS; level++) {
            c->sizes[level][one.group[level]]++;
        }
        c->cache_sizes[one.cache]++;
        if (kubelet_cpus_has(unused, cpu->id)) {
            c->left[c->n_left++] = one;
        }
    }
    *ret = (struct kubelet_cpus){0};
    c->needed = count;
    for (size_t level = 0; level < LEVELS; level++) {
        if (level == LEVEL_CORE && by_cache && c->needed <= (int64_t)c->n_left) {
            take_by_caches(c, kubelet_threads_per_core(machine), ret);
        }
        take_whole_groups(c, level, ret);
    }
    err = c->needed == 0 ? 0 : KVS_E_UNAVAILABLE;
    kvs_free(c);
    return err;
}
