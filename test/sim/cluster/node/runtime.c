/* The container runtime behind cri.h. Messages are passed as structs. An answer is a snapshot,
 * which may be outdated when it arrives. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/checksum.h"
#include "call.h"
#include "containers.h"

enum { IMAGE_BYTES = 10 << 20, TERM_MS = 300 };

struct image {
    struct list node;
    const char *name;
    Cri__Image item;
};

/* Room for a pointer to each item of `list`. */
static void *room_for(struct sim_call *c, const struct list *list)
{
    size_t n = 0;

    LIST_FOREACH(it, list)
    {
        n++;
    }
    return sim_take(&c->arena, n * sizeof(void *));
}

static void answer_unless(struct sim_call *c, const char *refusal, const void *answer)
{
    if (refusal != NULL) {
        sim_call_fail(c, RPC_UNKNOWN, refusal);
    } else {
        sim_call_answer(c, answer);
    }
}

/* --- the runtime ------------------------------------------------------------------------------ */

static void version(struct sim_call *c)
{
    static const Cri__VersionResponse answer = {.runtime_name = "containerd",
                                                .runtime_version = "v2.2.0"};

    sim_call_answer(c, &answer);
}

static void status(struct sim_call *c)
{
    static Cri__RuntimeCondition runtime = {.type = "RuntimeReady", .status = true};
    static Cri__RuntimeCondition network = {.type = "NetworkReady", .status = true};
    static Cri__RuntimeCondition *conditions[] = {&runtime, &network};
    static Cri__RuntimeStatus ready = {.conditions = conditions, .n_conditions = 2};
    static Cri__RuntimeFeatures features;
    static const Cri__StatusResponse answer = {.status = &ready, .features = &features};

    sim_call_answer(c, &answer);
}

static void runtime_config(struct sim_call *c)
{
    sim_call_answer(c, SIM_NEW(c, Cri__RuntimeConfigResponse, .linux = NULL));
}

static void list_stats(struct sim_call *c)
{
    sim_call_answer(c, SIM_NEW(c, Cri__ListContainerStatsResponse, .n_stats = 0));
}

/* --- images ----------------------------------------------------------------------------------- */

static struct image *find_image(const struct sim_machine *m, const char *name)
{
    LIST_FOREACH(it, &m->images)
    {
        struct image *image = list_entry(it, struct image, node);

        if (cri_image_is_named(&image->item, name)) {
            return image;
        }
    }
    return NULL;
}

static void image_status(struct sim_call *c)
{
    struct image *image = find_image(c->machine, c->subject);

    sim_call_answer(
        c, SIM_NEW(c, Cri__ImageStatusResponse, .image = image != NULL ? &image->item : NULL));
}

static void list_images(struct sim_call *c)
{
    Cri__ListImagesResponse *list =
        SIM_NEW(c, Cri__ListImagesResponse, .images = room_for(c, &c->machine->images));

    LIST_FOREACH(it, &c->machine->images)
    {
        list->images[list->n_images++] = &list_entry(it, struct image, node)->item;
    }
    sim_call_answer(c, list);
}

static void pull_image(struct sim_call *c)
{
    struct sim_machine *m = c->machine;

    if (strstr(c->subject, ":missing") != NULL) {
        sim_call_fail(c, RPC_NOT_FOUND, "failed to resolve reference: not found");
        return;
    }
    if (find_image(m, c->subject) == NULL) {
        struct image *image = sim_take(&m->arena, sizeof *image);
        uint64_t hash = checksum64(c->subject, strlen(c->subject), 0);

        image->name = sim_copy(&m->arena, c->subject);
        image->item = (Cri__Image){.id = arena_printf(&m->arena, "sha256:%016" PRIx64, hash).data,
                                   .repo_tags = &image->name,
                                   .n_repo_tags = 1,
                                   .size = IMAGE_BYTES + hash % IMAGE_BYTES,
                                   .username = ""};
        list_push_back(&m->images, &image->node);
    }
    sim_call_succeed(c);
}

static void image_fs(struct sim_call *c)
{
    static Cri__FilesystemIdentifier id = {.mountpoint = "/var/lib"};
    static Cri__UInt64Value none;
    static Cri__FilesystemUsage usage = {.fs_id = &id, .used_bytes = &none, .inodes_used = &none};
    static Cri__FilesystemUsage *all[] = {&usage};
    static const Cri__ImageFsInfoResponse answer = {.image_filesystems = all,
                                                    .n_image_filesystems = 1};

    sim_call_answer(c, &answer);
}

/* --- sandboxes -------------------------------------------------------------------------------- */

/* If so, it fails the call. */
static bool lacks_sandbox(struct sim_call *c)
{
    if (c->sandbox != NULL && c->sandbox->exists) {
        return false;
    }
    sim_call_fail(c, RPC_NOT_FOUND, "sandbox not found");
    return true;
}

static void run_sandbox(struct sim_call *c)
{
    answer_unless(c, sim_sandbox_run(c->sandbox),
                  SIM_NEW(c, Cri__RunPodSandboxResponse, .pod_sandbox_id = c->sandbox->item.id));
}

static void stop_sandbox(struct sim_call *c)
{
    if (c->sandbox != NULL) {
        sim_sandbox_stop(c->sandbox);
    }
    sim_call_succeed(c);
}

static void remove_sandbox(struct sim_call *c)
{
    if (c->sandbox != NULL) {
        sim_sandbox_remove(c->sandbox);
    }
    sim_call_succeed(c);
}

static void sandbox_status(struct sim_call *c)
{
    const struct sim_sandbox *s = c->sandbox;
    Cri__PodSandboxStatus *is;

    if (lacks_sandbox(c)) {
        return;
    }
    is = SIM_NEW(c, Cri__PodSandboxStatus, .id = s->item.id, .metadata = s->item.metadata,
                 .state = s->item.state, .labels = s->item.labels, .n_labels = s->item.n_labels);
    is->network = SIM_NEW(c, Cri__PodSandboxNetworkStatus, .ip = "");
    if (s->address != 0) {
        is->network->ip =
            arena_printf(&c->arena, "10.244.%u.%u", c->machine->index, s->address).data;
    }
    sim_call_answer(c, SIM_NEW(c, Cri__PodSandboxStatusResponse, .status = is));
}

static void list_sandboxes(struct sim_call *c)
{
    Cri__ListPodSandboxResponse *list =
        SIM_NEW(c, Cri__ListPodSandboxResponse, .items = room_for(c, &c->machine->sandboxes));

    LIST_FOREACH(it, &c->machine->sandboxes)
    {
        const struct sim_sandbox *s = list_entry(it, struct sim_sandbox, node);

        list->items[list->n_items++] = sim_call_keep(c, &s->item, sizeof s->item);
    }
    sim_call_answer(c, list);
}

/* --- containers ------------------------------------------------------------------------------- */

/* If so, it fails the call. */
static bool lacks_container(struct sim_call *c)
{
    if (c->container != NULL && c->container->exists) {
        return false;
    }
    sim_call_fail(c, RPC_NOT_FOUND, "container not found");
    return true;
}

static void create_container(struct sim_call *c)
{
    if (lacks_sandbox(c)) {
        return;
    }
    if (find_image(c->machine, c->container->item.image_ref) == NULL) {
        sim_call_fail(c, RPC_NOT_FOUND, "image not found");
        return;
    }
    answer_unless(c, sim_container_create(c->container),
                  SIM_NEW(c, Cri__CreateContainerResponse, .container_id = c->container->item.id));
}

static void start_container(struct sim_call *c)
{
    static const Cri__Empty started;

    if (!lacks_container(c)) {
        answer_unless(c, sim_container_start(c->container), &started);
    }
}

static void kill_container(struct sim_call *c)
{
    sim_container_exit(c->container, SIM_KILLED);
    sim_call_succeed(c);
}

/* A server ends cleanly. A task that is interrupted has failed. */
static void obey_signal(void *ctx)
{
    struct sim_container *container = ctx;

    sim_container_exit(container, container->life_ms == 0 ? 0 : 143);
}

/* Another call may end the container before this one's grace period is over. */
static void await_exit(struct sim_call *c)
{
    if (c->duration_ms == 0 || c->container->item.state != CRI_RUNNING) {
        kill_container(c);
    } else {
        c->duration_ms -= 1000;
        sim_call_wait(c, 1000, await_exit);
    }
}

static void stop_container(struct sim_call *c)
{
    if (c->container == NULL) {
        sim_call_succeed(c);
    } else if (c->container->is_stubborn || c->duration_ms == 0 ||
               c->container->item.state != CRI_RUNNING) {
        await_exit(c);
    } else {
        uint64_t after_ms = rng_between(sim_rng(), 1, TERM_MS);

        sim_after(NULL, after_ms, obey_signal, c->container);
        sim_call_wait(c, after_ms, sim_call_succeed);
    }
}

static void remove_container(struct sim_call *c)
{
    if (c->container != NULL) {
        sim_container_remove(c->container);
    }
    sim_call_succeed(c);
}

static void update_container(struct sim_call *c)
{
    if (!lacks_container(c)) {
        sim_call_succeed(c);
    }
}

static void container_status(struct sim_call *c)
{
    static Cri__LinuxContainerUser root;
    static Cri__ContainerUser user = {.linux = &root};
    const struct sim_container *of = c->container;
    Cri__ContainerStatus *is;

    sim_machine_stir(c->machine); /* a kubelet that adopts a pod needs another poll */
    if (lacks_container(c)) {
        return;
    }
    is = sim_take(&c->arena, sizeof *is);
    *is = (Cri__ContainerStatus){.id = of->item.id,
                                 .metadata = of->item.metadata,
                                 .state = of->item.state,
                                 .created_at = of->item.created_at,
                                 .started_at = of->started_at,
                                 .finished_at = of->finished_at,
                                 .exit_code = of->exit_code,
                                 .image = of->item.image,
                                 .image_ref = of->item.image_ref,
                                 .reason = of->reason,
                                 .message = "",
                                 .labels = of->item.labels,
                                 .n_labels = of->item.n_labels,
                                 .annotations = of->item.annotations,
                                 .n_annotations = of->item.n_annotations,
                                 .log_path = of->log_path,
                                 .user = &user};
    sim_call_answer(c, SIM_NEW(c, Cri__ContainerStatusResponse, .status = is));
}

static void list_containers(struct sim_call *c)
{
    Cri__ListContainersResponse *list =
        SIM_NEW(c, Cri__ListContainersResponse, .containers = room_for(c, &c->machine->containers));

    LIST_FOREACH(it, &c->machine->containers)
    {
        const struct sim_container *of = list_entry(it, struct sim_container, node);

        list->containers[list->n_containers++] = sim_call_keep(c, &of->item, sizeof of->item);
    }
    sim_call_answer(c, list);
}

static void end_command(struct sim_call *c, int code)
{
    sim_call_answer(c, SIM_NEW(c, Cri__ExecSyncResponse, .exit_code = code));
}

static void end_sleep(struct sim_call *c)
{
    end_command(c, c->container->item.state == CRI_RUNNING ? 0 : SIM_KILLED);
}

static void exec_sync(struct sim_call *c)
{
    if (lacks_container(c)) {
        return;
    }
    if (c->container->item.state != CRI_RUNNING) {
        sim_call_fail(c, RPC_UNKNOWN, "container is not running");
    } else if (strcmp(c->command, "sleep") == 0) {
        sim_call_wait(c, c->duration_ms, end_sleep);
    } else if (strcmp(c->command, "after") == 0) {
        end_command(c, sim_now_ms() - c->container->started_ms >= c->duration_ms ? 0 : 1);
    } else {
        end_command(c, strcmp(c->command, "true") == 0 ? 0 : 1);
    }
}

/* --- requests --------------------------------------------------------------------------------- */

static void read_run(struct sim_call *c, const void *request)
{
    c->sandbox = sim_sandbox_new(c->machine, ((const Cri__RunPodSandboxRequest *)request)->config);
}

/* The first field of each request about a sandbox or container is its ID. */
static const char *id_in(const void *request)
{
    return *(const char *const *)((const ProtobufCMessage *)request + 1);
}

static void read_sandbox(struct sim_call *c, const void *request)
{
    c->sandbox = sim_sandbox_find(c->machine, id_in(request));
}

static void read_container(struct sim_call *c, const void *request)
{
    c->container = sim_container_find(c->machine, id_in(request));
    c->sandbox = c->container != NULL ? c->container->sandbox : NULL;
}

static void read_create(struct sim_call *c, const void *request)
{
    const Cri__CreateContainerRequest *create = request;

    read_sandbox(c, request);
    c->container = c->sandbox != NULL ? sim_container_new(c->sandbox, create->config) : NULL;
}

static void read_stop(struct sim_call *c, const void *request)
{
    read_container(c, request);
    c->duration_ms = (uint64_t)((const Cri__StopContainerRequest *)request)->timeout * 1000;
}

static void read_exec(struct sim_call *c, const void *request)
{
    const Cri__ExecSyncRequest *exec = request;
    uint64_t deadline_ms = sim_now_ms() + (uint64_t)exec->timeout * 1000;

    read_container(c, request);
    c->command = sim_copy(&c->arena, exec->cmd[0]);
    c->duration_ms = exec->n_cmd > 1 ? strtoull(exec->cmd[1], NULL, 10) * 1000 : 0;
    if (exec->timeout > 0 && deadline_ms < c->deadline_ms) {
        c->deadline_ms = deadline_ms;
    }
}

static void read_image(struct sim_call *c, const void *request)
{
    c->subject = sim_copy(&c->arena, ((const Cri__ImageRequest *)request)->image->image);
}

static void read_pull(struct sim_call *c, const void *request)
{
    c->subject = sim_copy(&c->arena, ((const Cri__PullImageRequest *)request)->image->image);
}

static const struct {
    void (*read)(struct sim_call *c, const void *request);
    struct sim_method method;
} methods[CRI_METHOD_COUNT] = {
    [CRI_VERSION] = {NULL, {version, 0}},
    [CRI_STATUS] = {NULL, {status, 0}},
    [CRI_RUNTIME_CONFIG] = {NULL, {runtime_config, 0}},
    [CRI_RUN_SANDBOX] = {read_run, {run_sandbox, 400}},
    [CRI_STOP_SANDBOX] = {read_sandbox, {stop_sandbox, 200}},
    [CRI_REMOVE_SANDBOX] = {read_sandbox, {remove_sandbox, 200}},
    [CRI_SANDBOX_STATUS] = {read_sandbox, {sandbox_status, 0}},
    [CRI_LIST_SANDBOXES] = {NULL, {list_sandboxes, 0}},
    [CRI_CREATE] = {read_create, {create_container, 50}},
    [CRI_START] = {read_container, {start_container, 150}},
    [CRI_STOP] = {read_stop, {stop_container, 10}},
    [CRI_REMOVE] = {read_container, {remove_container, 30}},
    [CRI_UPDATE] = {read_container, {update_container, 30}},
    [CRI_CONTAINER_STATUS] = {read_container, {container_status, 0}},
    [CRI_LIST_CONTAINERS] = {NULL, {list_containers, 0}},
    [CRI_LIST_STATS] = {NULL, {list_stats, 0}},
    [CRI_EXEC_SYNC] = {read_exec, {exec_sync, 0}},
    [CRI_IMAGE_STATUS] = {read_image, {image_status, 0}},
    [CRI_LIST_IMAGES] = {NULL, {list_images, 0}},
    [CRI_PULL] = {read_pull, {pull_image, 1500}},
    [CRI_IMAGE_FS] = {NULL, {image_fs, 0}},
};

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming) */
SIM_REPLACES(cri_open);
SIM_REPLACES(cri_call);

int __wrap_cri_open(struct loop *l, const char *endpoint, struct cri **ret_cri)
{
    (void)l;
    (void)endpoint;
    *ret_cri = NULL; /* the current process names the machine */
    return 0;
}

void __wrap_cri_call(struct cri *cri,
                     enum cri_method method,
                     void *request,
                     unsigned timeout_ms,
                     cri_done_fn *done,
                     void *ctx)
{
    struct sim_call *c = sim_call_new(cri_methods[method].name, timeout_ms, ctx);

    (void)cri;
    c->cri_done = done;
    if (methods[method].read != NULL) {
        methods[method].read(c, request);
    }
    if (c->sandbox != NULL) {
        c->subject = c->sandbox->pod;
    }
    sim_call_send(c, &methods[method].method);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming) */
