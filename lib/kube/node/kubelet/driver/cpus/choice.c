/* Applies the policy's options, and the topology manager's decision, to the choice of CPUs. */
#include <inttypes.h>
#include <string.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/must.h"
#include "kube/node/kubelet/containers.h"
#include "kube/node/kubelet/driver/cpus/cpus_int.h"
#include "kube/node/kubelet/driver/cpus/numa.h"
#include "kube/node/kubelet/resources/cpu_spread.h"

static struct kubelet_cpus unassigned(const struct cpus *m)
{
    struct kubelet_cpus unused = m->assignable;

    LIST_FOREACH(it, &m->assignments)
    {
        kubelet_cpus_remove(&unused, &list_entry(it, struct cpu_assignment, node)->cpus);
    }
    return unused;
}

/* The CPUs of earlier init containers that the container may have again; for NULL, all that the pod
 * has. `ret_count`: how many the container or the pod needs. */
static struct kubelet_cpus reusable_by(const struct pod *p, const char *name, int64_t *ret_count)
{
    struct kubelet_containers all = kubelet_containers(pod_object(p));
    struct kubelet_cpus cpus = {0};
    yyjson_mut_val *container;

    while ((container = kubelet_containers_next(&all)) != NULL &&
           (name == NULL || !kube_json_is(container, "name", name))) {
        const struct kubelet_cpus *own =
            cpus_exclusive(p, cri_text(kube_json_get_str(container, "name").data));

        if (own != NULL && (name == NULL || kubelet_containers_at_init(&all, container))) {
            kubelet_cpus_add(&cpus, own);
        } else if (own != NULL) {
            kubelet_cpus_remove(&cpus, own);
        }
    }
    *ret_count = name == NULL ? kubelet_exclusive_cpus_of_pod(pod_object(p))
                              : kubelet_exclusive_cpus(pod_object(p), container);
    return cpus;
}

/* Removes the threads whose core is not wholly in `cpus`. */
static void keep_whole_cores(const struct kubelet_cpu_machine *machine, struct kubelet_cpus *cpus)
{
    struct kubelet_cpus broken = {0};
    struct kubelet_cpus whole = {0};

    for (size_t i = 0; i < machine->n; i++) {
        if (!kubelet_cpus_has(cpus, machine->cpus[i].id)) {
            kubelet_cpus_put(&broken, machine->cpus[i].core);
        }
    }
    for (size_t i = 0; i < machine->n; i++) {
        if (!kubelet_cpus_has(&broken, machine->cpus[i].core)) {
            kubelet_cpus_put(&whole, machine->cpus[i].id);
        }
    }
    *cpus = whole;
}

static unsigned node_of(const struct kubelet_cpu *cpu)
{
    return cpu->numa < KUBELET_NUMA_MAX ? 1u << cpu->numa : 0;
}

void cpus_add_hints(struct pod *p,
                    const char *container,
                    struct kubelet_numa_merge *to,
                    bool *may_change)
{
    struct cpus *m = p->kubelet->cpus;
    const struct kubelet_cpus *held = container == NULL ? NULL : cpus_exclusive(p, container);
    struct kubelet_numa_stock *stock;
    struct kubelet_cpus unused;
    struct kubelet_cpus own;
    int64_t count;

    if (m == NULL) {
        return;
    }
    own = reusable_by(p, container, &count);
    own = held != NULL ? *held : own;
    *may_change = (count > 0 && cpus_release_ended(m)) || *may_change;
    unused = unassigned(m);
    if (m->kubelet->settings.placement.whole_cores) {
        keep_whole_cores(&m->machine, &unused);
    }
    stock = kvs_calloc(1, sizeof *stock);
    for (const struct kubelet_cpu *cpu = m->machine.cpus; cpu < m->machine.cpus + m->machine.n;
         cpu++) {
        kubelet_numa_stock_add(stock, node_of(cpu),
                               kubelet_cpus_has(&own, cpu->id)      ? KUBELET_NUMA_OWN
                               : kubelet_cpus_has(&unused, cpu->id) ? KUBELET_NUMA_FREE
                                                                    : KUBELET_NUMA_TAKEN);
    }
    kubelet_numa_merge_add(to, stock, count);
    kvs_free(stock);
}

/* The messages are Kubernetes'. */
static int
check_room(struct pod *p, const struct kubelet_cpus *unused, int64_t count, struct kvs_error *error)
{
    const struct kubelet_placement *wanted = &p->kubelet->settings.placement;
    unsigned threads = kubelet_threads_per_core(&p->kubelet->cpus->machine);
    unsigned room = kubelet_cpus_count(unused);
    int err = cpus_release_ended(p->kubelet->cpus) ? KVS_E_BUSY : KVS_E_UNAVAILABLE;

    if (wanted->whole_cores && count % threads != 0) {
        p->refusal = "SMTAlignmentError";
        return error_set(error, KVS_E_UNAVAILABLE,
                         "SMT Alignment Error: requested %" PRId64
                         " cpus not multiple cpus per core = %u",
                         count, threads);
    }
    if (wanted->whole_cores && count > room) {
        p->refusal = "SMTAlignmentError";
        return error_set(error, err,
                         "SMT Alignment Error: not enough free physical CPUs: available physical "
                         "CPUs = %u, requested CPUs = %" PRId64 ", CPUs per core = %u",
                         room, count, threads);
    }
    if (count > room) {
        return error_set(error, err,
                         "not enough cpus available to satisfy request: requested=%" PRId64
                         ", available=%u",
                         count, room);
    }
    return 0;
}

/* Adds up to `count` of `unused` to `to`. */
static void choose_among(const struct cpus *m,
                         const struct kubelet_cpus *unused,
                         int64_t count,
                         struct kubelet_cpus *to)
{
    const struct kubelet_placement *wanted = &m->kubelet->settings.placement;
    unsigned unit = wanted->whole_cores ? kubelet_threads_per_core(&m->machine) : 1;
    struct kubelet_cpus chosen;

    count = count < kubelet_cpus_count(unused) ? count : kubelet_cpus_count(unused);
    if (count > 0) {
        must(wanted->across_numa
                 ? kubelet_spread_cpus(&m->machine, unused, count, unit, &chosen)
                 : kubelet_choose_cpus(&m->machine, unused, count, wanted->by_cache, &chosen));
        kubelet_cpus_add(to, &chosen);
    }
}

/* A container with an empty cpuset would run on all CPUs. */
static int check_shared(struct cpus *m, const struct kubelet_cpus *chosen, struct kvs_error *error)
{
    const struct kubelet_cpus shared = cpus_shared(m);

    if (!kubelet_cpus_contain(chosen, &shared)) {
        return 0;
    }
    return error_set(error, cpus_release_ended(m) ? KVS_E_BUSY : KVS_E_UNAVAILABLE,
                     "strict-cpu-reservation: no CPU would be left for other containers");
}

int cpus_choose(struct pod *p,
                const char *container,
                struct kubelet_cpus *ret,
                struct kvs_error *error)
{
    struct cpus *m = p->kubelet->cpus;
    int64_t count;
    struct kubelet_cpus aligned = {0};
    struct kubelet_cpus unused = reusable_by(p, container, &count);
    struct kubelet_cpus free_ones;
    unsigned nodes;
    int err = numa_align(p, container, &nodes, error);

    free_ones = unassigned(m);
    kubelet_cpus_add(&unused, &free_ones);
    if (m->kubelet->settings.placement.whole_cores) {
        keep_whole_cores(&m->machine, &unused);
    }
    err = err != 0 ? err : check_room(p, &unused, count, error);
    if (err != 0) {
        return err;
    }
    for (const struct kubelet_cpu *cpu = m->machine.cpus; cpu < m->machine.cpus + m->machine.n;
         cpu++) {
        if ((node_of(cpu) & nodes) != 0 && kubelet_cpus_has(&unused, cpu->id)) {
            kubelet_cpus_put(&aligned, cpu->id);
        }
    }
    *ret = (struct kubelet_cpus){0};
    choose_among(m, &aligned, count, ret);
    kubelet_cpus_remove(&unused, ret);
    choose_among(m, &unused, count - kubelet_cpus_count(ret), ret);
    return check_shared(m, ret, error);
}
