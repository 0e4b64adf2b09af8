/* Assigns CPUs, and keeps the cpusets of running containers up to date. */
#include <string.h>

#include "base/alloc.h"
#include "base/checksum.h"
#include "base/error.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/cpus/cpus_int.h"
#include "kube/node/kubelet/resources/reserve.h"

const struct kubelet_cpus *cpus_exclusive(const struct pod *p, const char *container)
{
    return p->kubelet->cpus != NULL ? cpus_find(p->kubelet->cpus, p->worker->uid, container) : NULL;
}

const struct kubelet_cpus *cpus_assignable(const struct kubelet *k)
{
    return k->cpus != NULL ? &k->cpus->assignable : NULL;
}

/* Appends the container's cpuset, with a NUL. */
static void print_cpuset(const struct pod *p, const char *container, struct buf *to)
{
    const struct kubelet_cpus *own = cpus_exclusive(p, container);
    const struct kubelet_cpus cpus = own != NULL ? *own : cpus_shared(p->kubelet->cpus);

    kubelet_cpus_print(&cpus, to);
    buf_append_u8(to, 0);
}

static bool lifts_quota(const struct pod *p, const char *container)
{
    return cpus_exclusive(p, container) != NULL &&
           kube_gates_is_on(&p->kubelet->settings.gates,
                            KUBE_GATE_DisableCPUQuotaWithExclusiveCPUs);
}

bool cpus_lift_quota(const struct pod *p)
{
    for (size_t i = 0; i < p->worker->n_containers; i++) {
        if (lifts_quota(p, p->worker->containers[i].name)) {
            return true;
        }
    }
    return false;
}

void cpus_configure(const struct pod *p,
                    const char *container,
                    struct arena *arena,
                    Cri__LinuxContainerResources *to)
{
    BUF(text);

    if (p->kubelet->cpus == NULL) {
        return;
    }
    print_cpuset(p, container, &text);
    to->cpuset_cpus = arena_strndup(arena, (const char *)text.data, text.len);
    if (to->cpu_quota > 0 && lifts_quota(p, container)) {
        to->cpu_quota = 0; /* unset: crun 1.8 fails on Kubernetes' -1 with cgroup v1 */
    }
}

bool cpus_release_ended(struct cpus *m)
{
    struct kvs_error error = {0};
    bool is_leaving = false;
    bool changed = false;

    LIST_FOREACH_SAFE(it, after, &m->assignments)
    {
        struct cpu_assignment *a = list_entry(it, struct cpu_assignment, node);
        enum tenure tenure = admit_tenure(m->kubelet, a->uid);

        if (tenure == TENURE_ENDING) {
            is_leaving = true;
        } else if (tenure == TENURE_ENDED) {
            cpus_forget(a);
            changed = true;
        }
    }
    if (changed && cpus_store(m, &error) != 0) {
        failure_note(m->kubelet, "FailedSaveState", "CPU assignments", error.msg);
    }
    return is_leaving;
}

/* --- running containers ----------------------------------------------------------------------- */

struct update {
    struct kubelet *kubelet;
    uint64_t hash;
};

static void update_done(void *ctx, const struct cri_result *result)
{
    struct update u = *(struct update *)ctx;
    struct cpus *m = u.kubelet->cpus;

    kvs_free(ctx);
    if (m == NULL) {
        return; /* closed */
    }
    if (result->status == RPC_OK) {
        buf_append(&m->updated, &u.hash, sizeof u.hash);
    } else {
        log_warn(u.kubelet->log, "cannot update a container's CPUs; will retry",
                 LOG_STR("why", result->text));
    }
    if (result->status == RPC_OK && m->again) {
        loop_timer_start(&m->timer, 1);
    }
}

static bool was_updated(const struct cpus *m, uint64_t hash)
{
    for (size_t at = 0; at < m->previous.len; at += sizeof hash) {
        if (memcmp(m->previous.data + at, &hash, sizeof hash) == 0) {
            return true;
        }
    }
    return false;
}

static void update_container(struct cpus *m, const struct pod *p, const struct kubelet_container *c)
{
    BUF(cpuset);
    uint64_t hash;

    print_cpuset(p, c->name, &cpuset);
    hash = checksum64(cpuset.data, cpuset.len, checksum64(c->run.id, strlen(c->run.id), 0));
    if (was_updated(m, hash)) {
        buf_append(&m->updated, &hash, sizeof hash);
    } else if (runtime_is_pending(m->kubelet, CRI_UPDATE, c->run.id)) {
        m->again = true; /* an older cpuset must not overwrite a newer one */
    } else {
        struct update *u = kvs_malloc(sizeof *u);
        Cri__LinuxContainerResources resources = {.cpuset_cpus = (const char *)cpuset.data};

        *u = (struct update){m->kubelet, hash};
        runtime_call(
            m->kubelet, CRI_UPDATE,
            &(Cri__UpdateContainerResourcesRequest){.container_id = c->run.id, .linux = &resources},
            update_done, u);
    }
}

static void reconcile(struct loop_timer *t)
{
    struct cpus *m = container_of(t, struct cpus, timer);
    struct buf spare = m->previous;

    loop_timer_start(t, m->kubelet->settings.cpu_reconcile_ms);
    m->again = false;
    (void)cpus_release_ended(m);
    m->previous = m->updated;
    m->updated = spare;
    buf_clear(&m->updated);
    LIST_FOREACH(it, &m->kubelet->pods)
    {
        const struct pod *p = list_entry(it, struct pod, node);

        for (size_t i = 0; p->stage != POD_NEW && p->process == NULL && i < p->worker->n_containers;
             i++) {
            const struct kubelet_container *c = &p->worker->containers[i];

            if (c->state == KUBELET_RUNNING && c->run.id != NULL) {
                update_container(m, p, c);
            }
        }
    }
}

/* --- assigning -------------------------------------------------------------------------------- */

static int assign_container(struct pod *p, const char *name, struct kvs_error *error)
{
    struct cpus *m = p->kubelet->cpus;
    struct kubelet_cpus chosen;
    struct cpu_assignment *a;
    int err = cpus_choose(p, name, &chosen, error);

    if (err != 0) {
        return err;
    }
    a = cpus_remember(m, p->worker->uid, name, &chosen);
    err = cpus_store(m, error);
    if (err != 0) {
        cpus_forget(a);
    }
    loop_timer_start(&m->timer, 1);
    return err;
}

int cpus_assign(struct pod *p, yyjson_mut_val *container, struct kvs_error *error)
{
    const char *name = cri_text(kube_json_get_str(container, "name").data);

    if (p->kubelet->cpus == NULL) {
        return 0;
    }
    (void)cpus_release_ended(p->kubelet->cpus);
    return kubelet_exclusive_cpus(pod_object(p), container) > 0 && cpus_exclusive(p, name) == NULL
               ? assign_container(p, name, error)
               : 0;
}

/* --- open and close --------------------------------------------------------------------------- */

static int reserve(struct cpus *m, struct kvs_error *error)
{
    const struct kubelet_settings *s = &m->kubelet->settings;
    struct kubelet_cpus reserved;
    int err = kubelet_cpus_parse(view_str(s->reserved_cpus), &reserved) &&
                      kubelet_cpus_contain(&m->online, &reserved)
                  ? 0
                  : KVS_E_UNAVAILABLE;

    if (err == 0 && kubelet_cpus_count(&reserved) == 0) {
        err = kubelet_choose_cpus(&m->machine, &m->online,
                                  kubelet_reserved_cpus(s->kube_reserved, s->system_reserved),
                                  false, &reserved);
    }
    if (err == KVS_E_UNAVAILABLE) {
        return error_set(error, KVS_E_INVALID,
                         "the reserved CPUs are not among the machine's %zu online CPUs",
                         m->machine.n);
    }
    m->assignable = m->online;
    kubelet_cpus_remove(&m->assignable, &reserved);
    if (s->placement.strict_reservation && kubelet_cpus_count(&m->assignable) == 0) {
        return error_set(error, KVS_E_INVALID, "strict-cpu-reservation leaves no CPU for pods");
    }
    return err;
}

int cpus_open(struct kubelet *k, struct kvs_error *error)
{
    bool is_static = strcmp(k->settings.cpu_policy, "static") == 0;
    struct cpus *m;
    int err = is_static ? 0 : cpus_discard(k, error);

    if (err != 0 || (!is_static && k->settings.reserved_cpus[0] == '\0')) {
        return err;
    }
    k->cpus = m = kvs_calloc(1, sizeof *m);
    m->kubelet = k;
    list_init(&m->assignments);
    buf_init(&m->updated);
    buf_init(&m->previous);
    loop_timer_init(k->loop, &m->timer, reconcile);
    err = cpus_read_machine(m, error);
    err = err != 0 ? err : reserve(m, error);
    if (err != 0 || !is_static) {
        cpus_close(k);
        return err;
    }
    loop_timer_start(&m->timer, k->settings.cpu_reconcile_ms);
    err = cpus_load(m, error);
    return err != 0 ? err : cpus_store(m, error);
}

void cpus_close(struct kubelet *k)
{
    struct cpus *m = k->cpus;

    if (m == NULL) {
        return;
    }
    k->cpus = NULL;
    loop_timer_stop(&m->timer);
    LIST_FOREACH_SAFE(it, after, &m->assignments)
    {
        cpus_forget(list_entry(it, struct cpu_assignment, node));
    }
    buf_fini(&m->updated);
    buf_fini(&m->previous);
    kvs_free(m->machine.cpus);
    kvs_free(m);
}
