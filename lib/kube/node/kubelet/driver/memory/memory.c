/* What the NUMA nodes can give to pods, and what containers have got. */
#include <inttypes.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/error.h"
#include "kube/node/kubelet/admission/preempt.h"
#include "kube/node/kubelet/driver/memory/memory_int.h"
#include "kube/node/kubelet/resources/cpu_set.h"

const struct memory_share *memory_assigned(const struct pod *p, const char *container)
{
    const struct memory *m = p->kubelet->memory;

    return m != NULL ? memory_find(m, p->worker->uid, container) : NULL;
}

const struct memory_share *memory_allocatable(const struct kubelet *k)
{
    return k->memory != NULL ? k->memory->allocatable : NULL;
}

const char *memory_type_name(const struct kubelet *k, size_t type)
{
    return k->memory->types[type];
}

const char *memory_cpuset(const struct pod *p, const char *container, struct arena *arena)
{
    const struct memory_share *own = memory_assigned(p, container);
    BUF(text);

    if (own == NULL) {
        return NULL;
    }
    kubelet_cpus_print(&(struct kubelet_cpus){{own->nodes & ~p->kubelet->memory->empty_nodes}},
                       &text);
    buf_append_u8(&text, 0);
    return arena_strndup(arena, (const char *)text.data, text.len);
}

/* --- open and close --------------------------------------------------------------------------- */

static void name_types(struct memory *m, const struct machine *machine)
{
    (void)snprintf(m->types[m->n_types++], sizeof m->types[0], "memory");
    for (size_t i = 0; i < machine->n_pools; i++) {
        const struct kube_quantity size =
            kube_quantity_make(machine->pools[i].page_bytes, 0, KUBE_QUANTITY_BINARY_SI);
        char text[KUBE_QUANTITY_TEXT_MAX];

        (void)kube_quantity_print(&size, text);
        (void)snprintf(m->types[m->n_types++], sizeof m->types[0], "hugepages-%s", text);
    }
}

static int read_node(struct memory *m, unsigned node, struct kvs_error *error)
{
    const struct kubelet *k = m->kubelet;
    struct memory_share *to = &m->allocatable[node];

    to->nodes = 1u << node;
    if ((k->numa.nodes & to->nodes) != 0 &&
        !machine_numa_memory(&k->node.machine, node, &to->bytes[0], &to->bytes[1])) {
        return error_set(error, KVS_E_IO, "cannot read the memory of NUMA node %u in sysfs", node);
    }
    m->empty_nodes |= to->bytes[0] == 0 ? to->nodes : 0;
    for (size_t type = 1; type < m->n_types; type++) {
        to->bytes[0] -= to->bytes[type];
    }
    if (k->settings.reserved_memory[node] > to->bytes[0]) {
        return error_set(error, KVS_E_INVALID,
                         "reservedMemory: NUMA node %u does not exist or has less memory", node);
    }
    to->bytes[0] -= k->settings.reserved_memory[node];
    return 0;
}

/* The scheduler must count on as much memory as the nodes can give. */
static int check_reserved(const struct memory *m, struct kvs_error *error)
{
    const struct kubelet *k = m->kubelet;
    int64_t withheld = k->node.machine.memory_bytes;
    int64_t reserved = 0;

    for (size_t type = 0; type < m->n_types; type++) {
        withheld -= kubelet_request_of(&k->node.allocatable_amounts, view_str(m->types[type]));
    }
    for (size_t node = 0; node < KUBELET_NUMA_MAX; node++) {
        reserved += k->settings.reserved_memory[node];
    }
    if (reserved != withheld) {
        return error_set(error, KVS_E_INVALID,
                         "reservedMemory: the total of %" PRId64 " bytes must equal the %" PRId64
                         " of kubeReserved, systemReserved and evictionHard together",
                         reserved, withheld);
    }
    return 0;
}

int memory_open(struct kubelet *k, struct kvs_error *error)
{
    struct memory *m;
    int err = 0;

    if (!k->settings.placement.pins_memory) {
        return memory_discard(k, error);
    }
    k->memory = m = kvs_calloc(1, sizeof *m);
    m->kubelet = k;
    list_init(&m->assignments);
    name_types(m, &k->node.machine);
    for (unsigned node = 0; err == 0 && node < KUBELET_NUMA_MAX; node++) {
        err = read_node(m, node, error);
    }
    err = err != 0 ? err : check_reserved(m, error);
    return err != 0 ? err : memory_load(m, error);
}

void memory_close(struct kubelet *k)
{
    if (k->memory == NULL) {
        return;
    }
    LIST_FOREACH_SAFE(it, after, &k->memory->assignments)
    {
        memory_forget(list_entry(it, struct memory_assignment, node));
    }
    kvs_free(k->memory);
    k->memory = NULL;
}
