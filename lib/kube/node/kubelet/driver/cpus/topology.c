/* The machine's CPUs, from sysfs. */
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/error.h"
#include "kube/node/kubelet/driver/cpus/cpus_int.h"
#include "kube/node/kubelet/driver/listing.h"
#include "kube/node/kubelet/driver/volumes/folder.h"

#define CPUS "/sys/devices/system/cpu"

enum { LIST_BYTES = 32 * 1024 };

static bool read_list(const char *path, struct kubelet_cpus *ret)
{
    BUF(text);

    return folder_read(path, LIST_BYTES, &text) && kubelet_cpus_parse(buf_view(&text), ret);
}

/* The lowest CPU that shares a core or a socket with `cpu`. It serves as that group's number. */
static unsigned first_sibling(unsigned cpu, const char *file, unsigned absent)
{
    struct kubelet_cpus siblings;
    char path[128];
    unsigned first = 0;

    (void)snprintf(path, sizeof path, CPUS "/cpu%u/topology/%s", cpu, file);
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
    m->machine = kvs_calloc(kubelet_cpus_count(&m->online), sizeof *m->machine);
    for (unsigned cpu = 0; cpu < KUBELET_CPUS_MAX; cpu++) {
        if (kubelet_cpus_has(&m->online, cpu)) {
            m->machine[m->n_machine++] =
                (struct kubelet_cpu){.id = cpu,
                                     .core = first_sibling(cpu, "thread_siblings_list", cpu),
                                     .socket = first_sibling(cpu, "core_siblings_list", 0),
                                     .numa = numa_node_of(cpu)};
        }
    }
    return 0;
}
