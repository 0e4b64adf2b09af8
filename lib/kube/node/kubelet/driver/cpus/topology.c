/* The machine's CPUs, from sysfs. */
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/path.h"
#include "kube/node/kubelet/driver/cpus/cpus_int.h"
#include "kube/node/kubelet/driver/listing.h"
#include "kube/node/kubelet/driver/volumes/folder.h"

#define CPUS  "/sys/devices/system/cpu"
#define NODES "/sys/devices/system/node"

enum { LIST_BYTES = 32 * 1024 };

static bool read_list(const char *path, struct kubelet_cpus *ret)
{
    BUF(text);

    return folder_read(path, LIST_BYTES, &text) && kubelet_cpus_parse(buf_view(&text), ret);
}

/* The lowest CPU that shares a core, a cache or a socket with `cpu`. It serves as that group's
 * number. */
static unsigned first_sibling(unsigned cpu, const char *file, unsigned absent)
{
    struct kubelet_cpus siblings;
    char path[128];
    unsigned first = 0;

    (void)path_format(path, sizeof path, CPUS "/cpu%u/%s", cpu, file);
    if (!read_list(path, &siblings)) {
        return absent;
    }
    while (first < cpu && !kubelet_cpus_has(&siblings, first)) {
        first++;
    }
    return first;
}

static unsigned numa_node_of(unsigned cpu)
{
    struct listing links;
    char path[128];
    unsigned long node;

    (void)snprintf(path, sizeof path, CPUS "/cpu%u", cpu);
    (void)listing_read(&links, path, "node");
    node = links.n > 0 ? strtoul(links.entries[0].name + sizeof "node" - 1, NULL, 10) : 0;
    listing_fini(&links);
    return (unsigned)(node % KUBELET_CPUS_MAX);
}

int cpus_read_machine(struct cpus *m, struct kvs_error *error)
{
    if (!read_list(CPUS "/online", &m->online) || kubelet_cpus_count(&m->online) == 0) {
        return error_set(error, KVS_E_IO,
                         "cannot read " CPUS "/online, or it has more than %d CPUs",
                         KUBELET_CPUS_MAX);
    }
    m->machine.cpus = kvs_calloc(kubelet_cpus_count(&m->online), sizeof *m->machine.cpus);
    for (unsigned cpu = 0; cpu < KUBELET_CPUS_MAX; cpu++) {
        if (kubelet_cpus_has(&m->online, cpu)) {
            unsigned socket = first_sibling(cpu, "topology/core_siblings_list", 0);

            m->machine.cpus[m->machine.n++] = (struct kubelet_cpu){
                .id = cpu,
                .core = first_sibling(cpu, "topology/thread_siblings_list", cpu),
                .socket = socket,
                .numa = numa_node_of(cpu),
                .cache = first_sibling(cpu, "cache/index3/shared_cpu_list", socket)};
        }
    }
    return 0;
}

/* The file has a number for each online node. */
static bool read_distances(unsigned from, struct kubelet_numa_machine *machine)
{
    char path[128];
    char *at;
    BUF(text);

    (void)snprintf(path, sizeof path, NODES "/node%u/distance", from);
    if (!folder_read(path, LIST_BYTES, &text)) {
        return false;
    }
    buf_append_u8(&text, 0);
    at = (char *)text.data;
    for (unsigned to = 0; to < KUBELET_NUMA_MAX; to++) {
        if ((machine->nodes >> to & 1) != 0) {
            machine->distances[from][to] = (unsigned)(strtoul(at, &at, 10) % UINT16_MAX);
        }
    }
    return true;
}

int cpus_read_numa_nodes(unsigned most,
                         bool with_distances,
                         struct kubelet_numa_machine *ret,
                         struct kvs_error *error)
{
    struct kubelet_cpus online;

    *ret = (struct kubelet_numa_machine){.nodes = 1};
    if (!read_list(NODES "/online", &online)) {
        return 0; /* a kernel without NUMA */
    }
    ret->nodes = (unsigned)(online.words[0] & ((1u << most) - 1));
    if (kubelet_cpus_count(&online) != (unsigned)__builtin_popcount(ret->nodes)) {
        return error_set(error, KVS_E_INVALID,
                         "the topology and memory managers need a machine with at most %u NUMA "
                         "nodes; see the option max-allowable-numa-nodes",
                         most);
    }
    for (unsigned node = 0; with_distances && node < most; node++) {
        if ((ret->nodes >> node & 1) != 0 && !read_distances(node, ret)) {
            return error_set(error, KVS_E_IO, "cannot read " NODES "/node%u/distance", node);
        }
    }
    return 0;
}
