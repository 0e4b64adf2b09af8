#include "containers.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "kube/node/kubelet/driver/kubelet.h"

enum { FIRST_ADDRESS = 2, N_ADDRESSES = 253, FLAKY_MS = 500, EXIT_UNKNOWN = 255 };

static struct sim_sandbox *sandbox_at(struct list *node)
{
    return list_entry(node, struct sim_sandbox, node);
}

static struct sim_container *container_at(struct list *node)
{
    return list_entry(node, struct sim_container, node);
}

static int64_t wall_ns(const struct sim_machine *m)
{
    return ((int64_t)sim_wall_ms() + m->process->skew_ms) * 1000000;
}

static const char *new_id(struct sim_machine *m, const char *name, unsigned attempt)
{
    return arena_printf(&m->arena, "%04u-%s-%u", ++m->n_ids, name, attempt).data;
}

static Cri__KeyValue **copy_pairs(struct arena *arena, const struct cri_pairs *from)
{
    Cri__KeyValue **to = pbc_list(arena, from->n, sizeof **to);

    kvs_assert(to != NULL);
    for (size_t i = 0; i < from->n; i++) {
        to[i]->key = sim_copy(arena, from->items[i]->key);
        to[i]->value = sim_copy(arena, from->items[i]->value);
    }
    return to;
}

static bool is_same_pod(const struct sim_sandbox *a, const struct sim_sandbox *b)
{
    return strcmp(a->metadata.uid, b->metadata.uid) == 0;
}

/* --- sandboxes -------------------------------------------------------------------------------- */

struct sim_sandbox *sim_sandbox_new(struct sim_machine *m, const Cri__PodSandboxConfig *config)
{
    struct arena *arena = &m->arena;
    struct sim_sandbox *s = sim_take(arena, sizeof *s);

    list_init(&s->node);
    s->machine = m;
    s->metadata =
        (Cri__PodSandboxMetadata){.name = sim_copy(arena, config->metadata->name),
                                  .uid = sim_copy(arena, config->metadata->uid),
                                  .namespace_ = sim_copy(arena, config->metadata->namespace_),
                                  .attempt = config->metadata->attempt};
    s->item = (Cri__PodSandbox){.id = new_id(m, "sandbox", s->metadata.attempt),
                                .metadata = &s->metadata,
                                .labels = copy_pairs(arena, CRI_PAIRS(config, labels)),
                                .n_labels = config->n_labels,
                                .runtime_handler = ""};
    s->pod = arena_printf(arena, "%s/%s", s->metadata.namespace_, s->metadata.name).data;
    s->log_dir = sim_copy(arena, config->log_directory);
    s->cgroup =
        arena_printf(arena, SIM_CGROUPS "%s/%s", config->linux->cgroup_parent, s->item.id).data;
    s->host_network =
        config->linux->security_context->namespace_options->network == CRI__NAMESPACE_MODE__NODE;
    return s;
}

struct sim_sandbox *sim_sandbox_find(const struct sim_machine *m, const char *id)
{
    LIST_FOREACH(it, &m->sandboxes)
    {
        if (strcmp(sandbox_at(it)->item.id, cri_text(id)) == 0) {
            return sandbox_at(it);
        }
    }
    return NULL;
}

/* In turn, as the CNI plugin host-local gives them out. 0 if none is free. */
static unsigned take_address(struct sim_machine *m)
{
    bool is_taken[FIRST_ADDRESS + N_ADDRESSES] = {false};

    LIST_FOREACH(it, &m->sandboxes)
    {
        is_taken[sandbox_at(it)->address] = true;
    }
    for (unsigned i = 0; i < N_ADDRESSES; i++) {
        unsigned address = FIRST_ADDRESS + m->last_address++ % N_ADDRESSES;

        if (!is_taken[address]) {
            return address;
        }
    }
    return 0;
}

const char *sim_sandbox_run(struct sim_sandbox *s)
{
    struct sim_machine *m = s->machine;
    const struct sim_sandbox *ready = NULL;

    LIST_FOREACH(it, &m->sandboxes)
    {
        const struct sim_sandbox *other = sandbox_at(it);

        if (is_same_pod(s, other) && other->metadata.attempt == s->metadata.attempt) {
            return "failed to reserve sandbox name";
        }
        if (is_same_pod(s, other) && other->item.state == CRI_SANDBOX_READY) {
            ready = other;
        }
    }
    if (ready != NULL) {
        sim_fail("two-sandboxes", "%s: %s gets %s while %s is ready", m->name, s->pod, s->item.id,
                 ready->item.id);
    }
    s->address = s->host_network ? 0 : take_address(m);
    if (!s->host_network && s->address == 0) {
        return "no IP addresses available";
    }
    (void)sim_files_ensure(&m->files, s->cgroup, S_IFDIR | 0755);
    s->exists = true;
    s->item.created_at = wall_ns(m);
    list_push_back(&m->sandboxes, &s->node);
    return NULL;
}

/* Its containers and its address outlive its process. */
static void sandbox_die(struct sim_sandbox *s)
{
    s->item.state = CRI__POD_SANDBOX_STATE__SANDBOX_NOTREADY;
    (void)sim_files_remove(sim_files_find(&s->machine->files, s->cgroup), true);
}

void sim_sandbox_stop(struct sim_sandbox *s)
{
    LIST_FOREACH(it, &s->machine->containers)
    {
        if (container_at(it)->sandbox == s) {
            sim_container_exit(container_at(it), SIM_KILLED);
        }
    }
    sandbox_die(s);
    s->address = 0;
}

void sim_sandbox_remove(struct sim_sandbox *s)
{
    sim_sandbox_stop(s);
    LIST_FOREACH_SAFE(it, after, &s->machine->containers)
    {
        if (container_at(it)->sandbox == s) {
            sim_container_remove(container_at(it));
        }
    }
    s->exists = false;
    list_remove(&s->node);
}

/* --- new containers --------------------------------------------------------------------------- */

static void read_command(struct sim_container *c, const char *const *words, size_t n)
{
    if (n == 3 && strcmp(words[0], "exit") == 0) {
        c->own_exit_code = (int)strtol(words[1], NULL, 10);
        c->life_ms = strtoull(words[2], NULL, 10) * 1000 + 1;
    } else if (n == 2 && strcmp(words[0], "flaky") == 0) {
        c->own_exit_code = 1;
        c->life_ms = c->metadata.attempt < strtoul(words[1], NULL, 10) ? FLAKY_MS : 0;
    } else if (n > 0 && strcmp(words[0], "stubborn") == 0) {
        c->is_stubborn = true;
    } else if (n > 0 && strcmp(words[0], "absent") == 0) {
        c->lacks_program = true;
    } else if (n > 0 && strcmp(words[0], "serve") != 0) {
        sim_fail("unknown-command", "%s runs \"%s\"", c->sandbox->pod, words[0]);
    }
}

/* What the checks need. It comes from the spec, so that it does not share the worker's mistakes. */
static void read_spec(struct sim_container *c, yyjson_mut_val *spec)
{
    static const char *const lists[] = {"initContainers", "containers"};
    uint64_t inits = 0;
    bool has_rules = false;

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        JSON_EACH(item, kube_json_get(spec, lists[i])) {
            bool has_policy = kube_json_get(item, "restartPolicy") != NULL;
            uint64_t bit = i == 0 && !kube_json_is(item, "restartPolicy", "Always") ? inits + 1 : 0;

            if (kube_json_is(item, "name", c->metadata.name)) {
                c->bit = bit;
                c->needs = inits;
                c->runs_once =
                    i == 1 && kube_json_is(has_policy ? item : spec, "restartPolicy", "Never");
            }
            inits |= bit;
            has_rules = has_rules || kube_json_get(item, "restartPolicyRules") != NULL;
        }
    }
    c->runs_once = c->runs_once && !has_rules;
}

struct sim_container *sim_container_new(struct sim_sandbox *s, const Cri__ContainerConfig *config)
{
    struct sim_machine *m = s->machine;
    struct arena *arena = &m->arena;
    struct sim_container *c = sim_take(arena, sizeof *c);
    const struct pod *pod =
        pods_find(m->kubelet, s->metadata.namespace_, s->metadata.name, s->metadata.uid);

    kvs_assert(pod != NULL);
    c->sandbox = s;
    c->metadata.name = sim_copy(arena, config->metadata->name);
    c->metadata.attempt = config->metadata->attempt;
    c->image.image = c->image.user_specified_image =
        sim_copy(arena, config->image->user_specified_image);
    c->item = (Cri__Container){.id = new_id(m, c->metadata.name, c->metadata.attempt),
                               .pod_sandbox_id = s->item.id,
                               .metadata = &c->metadata,
                               .image = &c->image,
                               .image_ref = sim_copy(arena, config->image->image),
                               .labels = copy_pairs(arena, CRI_PAIRS(config, labels)),
                               .n_labels = config->n_labels,
                               .annotations = copy_pairs(arena, CRI_PAIRS(config, annotations)),
                               .n_annotations = config->n_annotations};
    c->log_path = arena_printf(arena, "%s/%s", s->log_dir, config->log_path).data;
    c->reason = "";
    c->mounts = sim_take(arena, config->n_mounts * sizeof *c->mounts);
    for (size_t i = 0; i < config->n_mounts; i++) {
        if (config->mounts[i]->image == NULL) {
            c->mounts[c->n_mounts++].source = sim_copy(arena, config->mounts[i]->host_path);
        }
    }
    c->pod_came_ms = sim_now_ms() - (loop_now_ms(m->process->loop) - pod->born_ms);
    c->generation = kube_json_get_int(kube_json_get(pod_object(pod), "metadata"), "generation", 0);
    read_command(c, config->command, config->n_command);
    read_spec(c, kube_json_get(pod_object(pod), "spec"));
    return c;
}

struct sim_container *sim_container_find(const struct sim_machine *m, const char *id)
{
    LIST_FOREACH(it, &m->containers)
    {
        if (strcmp(container_at(it)->item.id, cri_text(id)) == 0) {
            return container_at(it);
        }
    }
    return NULL;
}

static bool is_same_container(const struct sim_container *a, const struct sim_container *b)
{
    return is_same_pod(a->sandbox, b->sandbox) && strcmp(a->metadata.name, b->metadata.name) == 0;
}

const char *sim_container_create(struct sim_container *c)
{
    struct sim_machine *m = c->sandbox->machine;

    LIST_FOREACH(it, &m->containers)
    {
        if (container_at(it)->metadata.attempt == c->metadata.attempt &&
            is_same_container(c, container_at(it))) {
            return "failed to reserve container name";
        }
    }
    c->exists = true;
    c->item.created_at = wall_ns(m);
    list_push_back(&m->containers, &c->node);
    return NULL;
}

/* --- checks at the start ---------------------------------------------------------------------- */

static _Noreturn void
fail_start(const struct sim_container *c, const char *check, const char *how, const char *what)
{
    sim_fail(check, "%s: %s of %s starts %s %s", c->sandbox->machine->name, c->item.id,
             c->sandbox->pod, how, what);
}

/* The later of `last` and the last run of the same container in `list`. */
static const struct sim_container *
last_run(const struct sim_container *c, const struct list *list, const struct sim_container *last)
{
    LIST_FOREACH(it, list)
    {
        const struct sim_container *other = container_at(it);

        if (other->started_at != 0 && is_same_container(c, other) &&
            (last == NULL || other->started_ms > last->started_ms)) {
            last = other;
        }
    }
    return last;
}

static void check_order(const struct sim_container *c)
{
    const struct sim_machine *m = c->sandbox->machine;
    const struct sim_container *last = last_run(c, &m->containers, last_run(c, &m->removed, NULL));

    if (last != NULL && last->item.state == CRI_RUNNING) {
        fail_start(c, "two-instances", "beside", last->item.id);
    }
    /* A new image restarts a container under any policy, even if it is changed back meanwhile. */
    if (last != NULL && c->runs_once && c->generation == last->generation &&
        strcmp(last->image.image, c->image.image) == 0) {
        fail_start(c, "never-restarted", "with the policy Never after", last->item.id);
    }
    if ((c->needs & ~c->sandbox->succeeded) != 0) {
        fail_start(c, "init-order", "before the init containers have succeeded in",
                   c->sandbox->item.id);
    }
}

/* Returns the device of `source`. */
static dev_t check_mount(const struct sim_container *c, const char *source)
{
    static const char *const mounted[] = {"~csi/", "~secret/", "~projected/", "/volume-subpaths/"};
    const struct sim_file *file = sim_files_find(&c->sandbox->machine->files, source);
    const struct sim_mount *mount;

    if (file == NULL) {
        fail_start(c, "missing-mount", "without", source);
    }
    mount = file->mount;
    for (size_t i = 0; mount == NULL && i < ARRAY_LEN(mounted); i++) {
        if (strstr(source, mounted[i]) != NULL) {
            fail_start(c, "missing-mount", "with nothing mounted on", source);
        }
    }
    if (mount != NULL && mount->kind == SIM_PUBLISHED &&
        sim_volume_is_too_small(mount->handle, c->pod_came_ms) &&
        sim_volume_is_too_small(mount->handle, mount->since_ms)) {
        fail_start(c, "volume-not-expanded", "before the expansion of", mount->handle);
    }
    return sim_file_device(file);
}

/* --- running containers ----------------------------------------------------------------------- */

static void exit_by_itself(void *ctx)
{
    struct sim_container *c = ctx;

    sim_container_exit(c, c->own_exit_code);
}

const char *sim_container_start(struct sim_container *c)
{
    struct sim_machine *m = c->sandbox->machine;

    if (c->item.state != CRI_CREATED) {
        return "container is not in created state";
    }
    if (c->lacks_program || c->sandbox->item.state != CRI_SANDBOX_READY) {
        c->item.state = CRI_EXITED;
        c->finished_at = wall_ns(m);
        c->exit_code = 128;
        c->reason = "StartError";
        return c->lacks_program ? "executable file not found" : "sandbox container is not running";
    }
    check_order(c);
    for (size_t i = 0; i < c->n_mounts; i++) {
        c->mounts[i].device = check_mount(c, c->mounts[i].source);
    }
    (void)sim_files_ensure(&m->files, c->log_path, S_IFREG | 0640);
    c->item.state = CRI_RUNNING;
    c->started_ms = sim_now_ms();
    c->started_at = wall_ns(m);
    if (c->life_ms > 0) {
        sim_after(NULL, c->life_ms, exit_by_itself, c);
    }
    return NULL;
}

void sim_container_exit(struct sim_container *c, int code)
{
    struct sim_machine *m = c->sandbox->machine;

    if (c->item.state != CRI_RUNNING) {
        return;
    }
    c->item.state = CRI_EXITED;
    c->finished_at = wall_ns(m);
    c->exit_code = code;
    c->reason = code == 0 ? "Completed" : code == EXIT_UNKNOWN ? "Unknown" : "Error";
    c->sandbox->succeeded |= code == 0 ? c->bit : 0;
    sim_trace("%s exit %s %s: %d", m->name, c->sandbox->pod, c->item.id, code);
    sim_machine_stir(m);
}

void sim_container_remove(struct sim_container *c)
{
    sim_container_exit(c, SIM_KILLED);
    c->exists = false;
    list_remove(&c->node);
    list_push_back(&c->sandbox->machine->removed, &c->node);
}

const struct sim_container *sim_container_using(const struct sim_machine *m, dev_t device)
{
    LIST_FOREACH(it, &m->containers)
    {
        const struct sim_container *c = container_at(it);

        for (size_t i = 0; c->item.state == CRI_RUNNING && i < c->n_mounts; i++) {
            if (c->mounts[i].device == device) {
                return c;
            }
        }
    }
    return NULL;
}

unsigned sim_machine_runs(const struct sim_machine *m, const char *pod_uid)
{
    unsigned n = 0;

    LIST_FOREACH(it, &m->containers)
    {
        const struct sim_container *c = container_at(it);

        n += c->item.state == CRI_RUNNING && strcmp(c->sandbox->metadata.uid, pod_uid) == 0;
    }
    return n;
}

/* --- faults ----------------------------------------------------------------------------------- */

void sim_containers_power_off(struct sim_machine *m)
{
    LIST_FOREACH(it, &m->containers)
    {
        sim_container_exit(container_at(it), EXIT_UNKNOWN);
    }
    LIST_FOREACH(it, &m->sandboxes)
    {
        sim_sandbox_stop(sandbox_at(it));
    }
}

void sim_machine_kill_container(struct sim_machine *m)
{
    struct sim_container *chosen = NULL;
    unsigned n = 0;

    LIST_FOREACH(it, &m->containers)
    {
        if (container_at(it)->item.state == CRI_RUNNING && rng_below(sim_rng(), ++n) == 0) {
            chosen = container_at(it);
        }
    }
    if (chosen != NULL) {
        sim_container_exit(chosen, SIM_KILLED);
    }
}

void sim_machine_kill_sandbox(struct sim_machine *m)
{
    struct sim_sandbox *chosen = NULL;
    unsigned n = 0;

    LIST_FOREACH(it, &m->sandboxes)
    {
        if (sandbox_at(it)->item.state == CRI_SANDBOX_READY && rng_below(sim_rng(), ++n) == 0) {
            chosen = sandbox_at(it);
        }
    }
    if (chosen != NULL) {
        sim_trace("%s exit %s %s", m->name, chosen->pod, chosen->item.id);
        sandbox_die(chosen);
        sim_machine_stir(m);
    }
}
