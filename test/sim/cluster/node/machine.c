#include "machine.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/view.h"
#include "checks/checks.h"
#include "containers.h"
#include "kube/node/kubelet/driver/kubelet.h"
#include "kubelet/settings.h"

#define PODS SIM_ROOT_DIR "/pods/"

enum { POLL_MS = 1000, POLL_FACTOR = 20, STATUS_MS = 30 * 1000, LOG_CHECK_MS = 5 * 60 * 1000 };

void *sim_take(struct arena *arena, size_t size)
{
    void *memory = arena_calloc(arena, 1, size);

    kvs_assert(memory != NULL);
    return memory;
}

const char *sim_copy(struct arena *arena, const char *text)
{
    const char *copy = text != NULL ? arena_strndup(arena, text, strlen(text)) : "";

    kvs_assert(copy != NULL);
    return copy;
}

struct sim_machine *sim_machine_new(const char *name, unsigned index)
{
    static const char *const texts[][2] = {
        {"/etc/hosts", "127.0.0.1 localhost\n"},
        {"/etc/resolv.conf", "nameserver 10.0.0.254\n"},
        {"/proc/loadavg", "0.00 0.00 0.00 1/100 100\n"},
        {"/proc/meminfo", "MemTotal: 8388608 kB\nMemFree: 6291456 kB\n"},
        {"/proc/stat", "cpu  1 0 1 1 0 0 0 0\nbtime 1\n"},
        {"/proc/sys/kernel/pid_max", "4194304\n"},
        {"/proc/sys/kernel/threads-max", "65536\n"},
    };
    struct sim_machine *m = sim_alloc(sizeof *m);
    struct sim_files *fs = &m->files;

    arena_init(&m->arena, 0);
    m->name = sim_copy(&m->arena, name);
    m->index = index;
    list_init(&m->sandboxes);
    list_init(&m->containers);
    list_init(&m->removed);
    list_init(&m->images);
    sim_files_init(fs);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        sim_files_write(fs, sim_files_ensure(fs, texts[i][0], S_IFREG | 0644), 0,
                        view_str(texts[i][1]));
    }
    sim_files_ensure(fs, SIM_CGROUPS, S_IFDIR | 0755)->is_cgroup = true;
    (void)sim_files_ensure(fs, SIM_ROOT_DIR "/plugins_registry/sim.sock", S_IFSOCK | 0700);
    return m;
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming) */
SIM_REPLACES(machine_read);

void __wrap_machine_read(struct machine *to, const char *root_dir)
{
    const struct sim_machine *m = sim_current()->machine;

    (void)root_dir;
    *to = (struct machine){.kernel = "6.12.0",
                           .os_image = "Simulated",
                           .architecture = "amd64",
                           .cpus = 4,
                           .memory_bytes = INT64_C(8) << 30,
                           .disk_bytes = INT64_C(100) << 30};
    (void)snprintf(to->hostname, sizeof to->hostname, "%s", m->name);
    (void)snprintf(to->address, sizeof to->address, "10.0.0.%u", m->index + 1);
    (void)snprintf(to->machine_id, sizeof to->machine_id, "machine-%u", m->index);
    (void)snprintf(to->boot_id, sizeof to->boot_id, "boot-%u", m->n_boots);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming) */

/* --- the kubelet ------------------------------------------------------------------------------ */

void sim_machine_start_kubelet(struct sim_machine *m,
                               struct sim_process *process,
                               const char *labels)
{
    struct kubelet_options options = {.kubeconfig =
                                          arena_printf(&m->arena, "system:node:%s", m->name).data,
                                      .root_dir = SIM_ROOT_DIR,
                                      .log_dir = SIM_LOG_DIR,
                                      .sandbox_image = "pause:1",
                                      .labels = sim_copy(&m->arena, labels),
                                      .taints = "",
                                      .cloud_provider = "",
                                      .poll_factor = POLL_FACTOR};
    struct kvs_error error = {0};
    int err;

    kvs_assert(process == sim_current() && (m->process == NULL || m->process->is_dead));
    process->machine = m;
    m->process = process;
    m->kubelet = sim_alloc(sizeof *m->kubelet);
    m->poll_is_due = false;
    settings_init(&options.settings);
    options.settings.cluster_dns = "10.96.0.10";
    options.settings.status_ms = STATUS_MS;
    options.settings.log_check_ms = LOG_CHECK_MS;
    err = settings_check(&options.settings, &error);
    err = err != 0 ? err : kubelet_init(m->kubelet, &options, process->loop, process->log, &error);
    err = err != 0 ? err : kubelet_connect(m->kubelet, &error);
    err = err != 0 ? err : kubelet_start(m->kubelet, &error);
    if (err != 0) {
        sim_fail("kubelet-start", "%s: %s: %s", m->name, kvs_strerror(err), error.msg);
    }
}

static void poll_runtime(void *ctx)
{
    struct sim_machine *m = ctx;

    m->poll_is_due = false;
    runtime_look(m->kubelet);
}

void sim_machine_stir(struct sim_machine *m)
{
    if (!m->poll_is_due) {
        m->poll_is_due = true;
        sim_after(m->process, POLL_MS - sim_now_ms() % POLL_MS, poll_runtime, m);
    }
}

/* --- faults ----------------------------------------------------------------------------------- */

void sim_machine_set_judge(struct sim_machine *m, sim_machine_judge_fn *judge)
{
    m->judge = judge;
}

struct sim_call_fate sim_machine_ask(struct sim_machine *m, const char *call, const char *subject)
{
    return m->judge != NULL ? m->judge(m, call, subject) : (struct sim_call_fate){0};
}

bool sim_machine_refuses_mount(struct sim_machine *m, const char *call, const char *path)
{
    char pod[PATH_BYTES] = "";
    bool refuses;

    LIST_FOREACH(it, &m->kubelet->pods)
    {
        const struct kubelet_worker *w = list_entry(it, struct pod, node)->worker;

        if (strstr(path, w->uid) != NULL) {
            (void)snprintf(pod, sizeof pod, "%s/%s", w->namespace, w->name);
        }
    }
    refuses = sim_machine_ask(m, call, pod).refuse;
    sim_trace("%s %s %s %s: %s", m->name, call, pod, path, refuses ? "refused" : "ok");
    return refuses;
}

void sim_machine_power_off(struct sim_machine *m)
{
    sim_trace("%s powers off", m->name);
    m->n_boots++;
    sim_containers_power_off(m);
    LIST_FOREACH_SAFE(it, after, &m->files.mounts)
    {
        sim_files_unmount(&m->files, list_entry(it, struct sim_mount, node));
    }
    sim_files_find(&m->files, SIM_CGROUPS)->children = NULL;
}

/* --- leftovers -------------------------------------------------------------------------------- */

static bool exists(const char *pod_uid)
{
    return objects_by_uid(pod_uid) != NULL;
}

static const struct sim_file *first_in(struct sim_machine *m, const char *path)
{
    const struct sim_file *folder = sim_files_find(&m->files, path);

    return folder != NULL ? folder->children : NULL;
}

static void check_cgroups(const struct sim_machine *m, const struct sim_file *first)
{
    for (const struct sim_file *f = first; f != NULL; f = f->sibling) {
        if (strncmp(f->name, "pod", 3) == 0 && !exists(f->name + 3)) {
            unsettled("left-cgroup", m->name, "%s", f->name);
        }
        check_cgroups(m, f->children);
    }
}

/* The kubelet writes a note into a pod's directory before it stages a volume for it. */
static bool is_wanted(struct sim_machine *m, const char *handle)
{
    char path[PATH_BYTES];
    char quoted[PATH_BYTES];

    (void)snprintf(quoted, sizeof quoted, "\"%s\"", handle);
    for (const struct sim_file *pod = first_in(m, PODS); pod != NULL; pod = pod->sibling) {
        (void)snprintf(path, sizeof path, PODS "%s/volumes/kubernetes.io~csi", pod->name);
        for (const struct sim_file *v = first_in(m, path); v != NULL; v = v->sibling) {
            for (const struct sim_file *f = v->children; f != NULL; f = f->sibling) {
                if (f->size > 0 && memmem(f->data, f->size, quoted, strlen(quoted)) != NULL) {
                    return true;
                }
            }
        }
    }
    return false;
}

/* Containers cannot outlast their sandbox, nor mounts their pod's directory. */
void sim_machine_check_clean(struct sim_machine *m)
{
    LIST_FOREACH(it, &m->sandboxes)
    {
        const struct sim_sandbox *s = list_entry(it, struct sim_sandbox, node);

        if (!exists(s->metadata.uid)) {
            unsettled("left-sandbox", m->name, "%s of %s", s->item.id, s->pod);
        }
    }
    for (const struct sim_file *f = first_in(m, PODS); f != NULL; f = f->sibling) {
        if (!exists(f->name)) {
            unsettled("left-directory", m->name, PODS "%s", f->name);
        }
    }
    for (const struct sim_file *f = first_in(m, SIM_LOG_DIR); f != NULL; f = f->sibling) {
        if (!exists(strrchr(f->name, '_') + 1)) {
            unsettled("left-logs", m->name, SIM_LOG_DIR "/%s", f->name);
        }
    }
    check_cgroups(m, first_in(m, SIM_CGROUPS));
    LIST_FOREACH(it, &m->files.mounts)
    {
        const struct sim_mount *mount = list_entry(it, struct sim_mount, node);

        if (mount->kind == SIM_STAGED && !is_wanted(m, mount->handle)) {
            unsettled("left-staged", m->name, "%s", mount->handle);
        }
    }
}
