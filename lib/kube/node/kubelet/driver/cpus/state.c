/* The assignments of CPUs, and their file. */
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/cpus/cpus_int.h"
#include "kube/node/kubelet/driver/cpus/state_file.h"

#define STATE_FILE "cpu_manager_state"

struct cpu_assignment *cpus_remember(struct cpus *m,
                                     const char *uid,
                                     const char *container,
                                     const struct kubelet_cpus *cpus)
{
    size_t uid_size = strlen(uid) + 1;
    size_t name_size = strlen(container) + 1;
    struct cpu_assignment *a = kvs_malloc(sizeof *a + uid_size + name_size);

    a->cpus = *cpus;
    memcpy(a->uid, uid, uid_size);
    a->container = memcpy(a->uid + uid_size, container, name_size);
    list_push_back(&m->assignments, &a->node);
    return a;
}

void cpus_forget(struct cpu_assignment *a)
{
    list_remove(&a->node);
    kvs_free(a);
}

const struct kubelet_cpus *cpus_find(const struct cpus *m, const char *uid, const char *container)
{
    LIST_FOREACH(it, &m->assignments)
    {
        const struct cpu_assignment *a = list_entry(it, struct cpu_assignment, node);

        if (strcmp(a->uid, uid) == 0 && strcmp(a->container, container) == 0) {
            return &a->cpus;
        }
    }
    return NULL;
}

struct kubelet_cpus cpus_shared(const struct cpus *m)
{
    struct kubelet_cpus shared =
        m->kubelet->settings.placement.strict_reservation ? m->assignable : m->online;

    LIST_FOREACH(it, &m->assignments)
    {
        kubelet_cpus_remove(&shared, &list_entry(it, struct cpu_assignment, node)->cpus);
    }
    return shared;
}

/* --- the file --------------------------------------------------------------------------------- */

static const char *take_entry(void *ctx, const char *uid, const char *name, yyjson_mut_val *entry)
{
    struct cpus *m = ctx;
    struct kubelet_cpus cpus;

    if (!kubelet_cpus_parse(kube_json_str(entry), &cpus) || kubelet_cpus_count(&cpus) == 0) {
        return "a list of CPUs is malformed";
    }
    if (!kubelet_cpus_contain(&m->assignable, &cpus)) {
        return "a container has CPUs that are now reserved or offline";
    }
    (void)cpus_remember(m, uid, name, &cpus);
    return NULL;
}

int cpus_load(struct cpus *m, struct kvs_error *error)
{
    return state_file_load(m->kubelet, STATE_FILE, take_entry, m, error);
}

static void edit_cpus(struct kube_edit *e,
                      yyjson_mut_val *object,
                      const char *name,
                      const struct kubelet_cpus *cpus)
{
    BUF(text);

    kubelet_cpus_print(cpus, &text);
    edit_text(e, object, name, buf_view(&text));
}

int cpus_store(const struct cpus *m, struct kvs_error *error)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *state = edit_new(&e);
    const struct kubelet_cpus shared = cpus_shared(m);

    edit_text(&e, state, "policyName", view_str("static"));
    edit_cpus(&e, state, "defaultCpuSet", &shared);
    LIST_FOREACH(it, &m->assignments)
    {
        const struct cpu_assignment *a = list_entry(it, struct cpu_assignment, node);

        edit_cpus(&e, edit_object(&e, edit_object(&e, state, "entries"), a->uid), a->container,
                  &a->cpus);
    }
    return state_file_store(m->kubelet, STATE_FILE, &e, state, error);
}

int cpus_discard(const struct kubelet *k, struct kvs_error *error)
{
    return state_file_remove(k, STATE_FILE, error);
}
