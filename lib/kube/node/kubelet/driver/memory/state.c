/* The assignments of memory, and their file. Its entries are in Kubernetes' format. */
#include <string.h>

#include "base/alloc.h"
#include "kube/node/kubelet/driver/cpus/state_file.h"
#include "kube/node/kubelet/driver/memory/memory_int.h"

#define STATE_FILE "memory_manager_state"

void memory_remember(struct memory *m,
                     const char *uid,
                     const char *container,
                     const struct memory_share *share)
{
    size_t uid_size = strlen(uid) + 1;
    size_t name_size = strlen(container) + 1;
    struct memory_assignment *a = kvs_malloc(sizeof *a + uid_size + name_size);

    a->share = *share;
    memcpy(a->uid, uid, uid_size);
    a->container = memcpy(a->uid + uid_size, container, name_size);
    list_push_back(&m->assignments, &a->node);
}

void memory_forget(struct memory_assignment *a)
{
    list_remove(&a->node);
    kvs_free(a);
}

const struct memory_share *
memory_find(const struct memory *m, const char *uid, const char *container)
{
    LIST_FOREACH(it, &m->assignments)
    {
        const struct memory_assignment *a = list_entry(it, struct memory_assignment, node);

        if (strcmp(a->uid, uid) == 0 &&
            (container == NULL || strcmp(a->container, container) == 0)) {
            return &a->share;
        }
    }
    return NULL;
}

/* --- the file --------------------------------------------------------------------------------- */

/* Pages of a size that the machine no longer has are left out. False if it is malformed. */
static bool read_block(const struct memory *m, yyjson_mut_val *block, struct memory_share *to)
{
    int64_t size = kube_json_get_int(block, "size", -1);

    JSON_EACH(node, kube_json_get(block, "numaAffinity")) {
        if (!yyjson_mut_is_int(node) || yyjson_mut_get_uint(node) >= KUBELET_NUMA_MAX) {
            return false;
        }
        to->nodes |= 1u << yyjson_mut_get_uint(node);
    }
    for (size_t type = 0; type < m->n_types; type++) {
        if (kube_json_is(block, "type", m->types[type])) {
            to->bytes[type] = size;
        }
    }
    return size >= 0;
}

static const char *take_entry(void *ctx, const char *uid, const char *name, yyjson_mut_val *entry)
{
    struct memory *m = ctx;
    struct memory_share share = {0};
    bool is_valid = true;

    JSON_EACH(block, entry) {
        is_valid = is_valid && read_block(m, block, &share);
    }
    if (!is_valid || share.nodes == 0) {
        return "a block of memory is malformed";
    }
    if ((share.nodes & ~m->kubelet->numa.nodes) != 0) {
        return "a container has memory on a NUMA node that is now offline";
    }
    memory_remember(m, uid, name, &share);
    return NULL;
}

int memory_load(struct memory *m, struct kvs_error *error)
{
    return state_file_load(m->kubelet, STATE_FILE, take_entry, m, error);
}

static yyjson_mut_val *block_of(struct kube_edit *e, unsigned nodes, const char *type, int64_t size)
{
    yyjson_mut_val *block = edit_new(e);

    for (unsigned node = 0; node < KUBELET_NUMA_MAX; node++) {
        if ((nodes >> node & 1) != 0) {
            edit_append(e, block, "numaAffinity", yyjson_mut_uint(e->doc, node));
        }
    }
    edit_text(e, block, "type", view_str(type));
    edit_int(e, block, "size", size);
    return block;
}

int memory_store(const struct memory *m, struct kvs_error *error)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *state = edit_new(&e);

    edit_text(&e, state, "policyName", view_str("Static"));
    LIST_FOREACH(it, &m->assignments)
    {
        const struct memory_assignment *a = list_entry(it, struct memory_assignment, node);
        yyjson_mut_val *pod = edit_object(&e, edit_object(&e, state, "entries"), a->uid);

        for (size_t type = 0; type < m->n_types; type++) {
            edit_append(&e, pod, a->container,
                        block_of(&e, a->share.nodes, m->types[type], a->share.bytes[type]));
        }
    }
    return state_file_store(m->kubelet, STATE_FILE, &e, state, error);
}

int memory_discard(const struct kubelet *k, struct kvs_error *error)
{
    return state_file_remove(k, STATE_FILE, error);
}
