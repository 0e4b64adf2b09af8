/* The node plugin of the driver "sim.csi", behind csi.h. Its state is the machine's mount table. */
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "call.h"
#include "containers.h"

struct connection {
    struct list calls;
};

struct expansion {
    struct list node;
    uint64_t since_ms;
    char handle[];
};

static struct list expansions = {&expansions, &expansions};

static struct expansion *find_expansion(const char *handle)
{
    LIST_FOREACH(it, &expansions)
    {
        struct expansion *e = list_entry(it, struct expansion, node);

        if (strcmp(e->handle, handle) == 0) {
            return e;
        }
    }
    return NULL;
}

void sim_volume_needs_expansion(const char *volume_handle)
{
    if (find_expansion(volume_handle) == NULL) {
        size_t size = strlen(volume_handle) + 1;
        struct expansion *e = sim_alloc(sizeof *e + size);

        memcpy(e->handle, volume_handle, size);
        e->since_ms = sim_now_ms();
        list_push_back(&expansions, &e->node);
    }
}

bool sim_volume_is_too_small(const char *handle, uint64_t before_ms)
{
    const struct expansion *e = find_expansion(handle);

    return e != NULL && e->since_ms < before_ms;
}

struct sim_mount *
sim_volume_mount(const struct sim_machine *m, const char *handle, enum sim_mount_kind kind)
{
    LIST_FOREACH(it, &m->files.mounts)
    {
        struct sim_mount *mount = list_entry(it, struct sim_mount, node);

        if (mount->kind == kind && strcmp(mount->handle, handle) == 0) {
            return mount;
        }
    }
    return NULL;
}

bool sim_machine_has_staged(const struct sim_machine *m, const char *volume_handle)
{
    return sim_volume_mount(m, volume_handle, SIM_STAGED) != NULL;
}

/* --- registration ----------------------------------------------------------------------------- */

static void get_info(struct sim_call *c)
{
    static const char *versions[] = {"1.0.0"};
    static const Plugin__Info info = {.type = "CSIPlugin",
                                      .name = SIM_CSI_DRIVER,
                                      .endpoint = SIM_ROOT_DIR "/plugins/sim.sock",
                                      .supported_versions = versions,
                                      .n_supported_versions = 1};

    sim_call_answer(c, &info);
}

static void get_node(struct sim_call *c)
{
    static Csi__Topology anywhere;

    sim_call_answer(c, SIM_NEW(c, Csi__NodeGetInfoResponse, .node_id = c->machine->name,
                               .accessible_topology = &anywhere));
}

static void get_capabilities(struct sim_call *c)
{
    static Csi__Rpc stages = {.type = CSI__RPC__TYPE__STAGE_UNSTAGE_VOLUME};
    static Csi__Rpc expands = {.type = CSI__RPC__TYPE__EXPAND_VOLUME};
    static Csi__NodeServiceCapability can[] = {{.rpc = &stages}, {.rpc = &expands}};
    static Csi__NodeServiceCapability *all[] = {&can[0], &can[1]};

    sim_call_answer(c, SIM_NEW(c, Csi__NodeGetCapabilitiesResponse, .capabilities = all,
                               .n_capabilities = ARRAY_LEN(all)));
}

/* --- volumes ---------------------------------------------------------------------------------- */

/* The mount of the call's volume at `path`, or NULL. */
static struct sim_mount *mount_at(const struct sim_call *c, const char *path)
{
    const struct sim_file *file = sim_files_find(&c->machine->files, path);

    if (!sim_file_is_mount(file)) {
        return NULL;
    }
    if (strcmp(cri_text(file->mount->handle), c->subject) != 0) {
        sim_fail("wrong-volume", "%s: %s of %s finds another volume at %s", c->machine->name,
                 c->name, c->subject, path);
    }
    return file->mount;
}

static void mount_volume(struct sim_call *c, enum sim_mount_kind kind)
{
    struct sim_files *fs = &c->machine->files;
    struct sim_file *point = sim_files_find(fs, c->path);

    if (point == NULL) {
        sim_call_fail(c, RPC_INTERNAL, "the mount point does not exist");
        return;
    }
    if (mount_at(c, c->path) == NULL) {
        sim_files_mount(fs, point, kind)->handle = sim_copy(&fs->arena, c->subject);
    }
    sim_call_succeed(c);
}

static void stage(struct sim_call *c)
{
    mount_volume(c, SIM_STAGED);
}

static void unstage(struct sim_call *c)
{
    struct sim_mount *mount = mount_at(c, c->path);

    if (sim_volume_mount(c->machine, c->subject, SIM_PUBLISHED) != NULL) {
        sim_fail("unstage-while-published", "%s: %s", c->machine->name, c->subject);
    }
    if (mount != NULL) {
        sim_files_unmount(&c->machine->files, mount);
    }
    sim_call_succeed(c);
}

static void publish(struct sim_call *c)
{
    struct sim_files *fs = &c->machine->files;
    bool is_inline = c->stage_path[0] == '\0' && view_starts_with(view_str(c->subject), "csi-");

    if (!is_inline && mount_at(c, c->stage_path) == NULL) {
        sim_fail("publish-without-stage", "%s: %s at %s", c->machine->name, c->subject, c->path);
    }
    (void)sim_files_make(fs, sim_files_walk(fs, NULL, c->path, false), S_IFDIR | 0750);
    mount_volume(c, SIM_PUBLISHED);
}

static void unpublish(struct sim_call *c)
{
    struct sim_mount *mount = mount_at(c, c->path);

    if (mount != NULL) {
        const struct sim_container *user = sim_container_using(c->machine, mount->device);

        if (user != NULL) {
            sim_fail("unpublish-in-use", "%s: %s of %s still uses %s", c->machine->name,
                     user->item.id, user->sandbox->pod, c->subject);
        }
        sim_files_unmount(&c->machine->files, mount);
        (void)sim_files_remove(mount->point, true);
    }
    sim_call_succeed(c);
}

static void expand(struct sim_call *c)
{
    struct expansion *e = find_expansion(c->subject);

    if (mount_at(c, c->path) == NULL) {
        sim_call_fail(c, RPC_NOT_FOUND, "the volume is not mounted there");
        return;
    }
    if (e != NULL) {
        list_remove(&e->node);
        kvs_free(e);
    }
    sim_call_succeed(c);
}

/* --- requests --------------------------------------------------------------------------------- */

static const struct sim_method methods[CSI_METHOD_COUNT] = {
    [CSI_GET_INFO] = {get_info, 0}, [CSI_NOTIFY] = {sim_call_succeed, 0},
    [CSI_GET_NODE] = {get_node, 0}, [CSI_GET_CAPABILITIES] = {get_capabilities, 0},
    [CSI_STAGE] = {stage, 500},     [CSI_UNSTAGE] = {unstage, 500},
    [CSI_PUBLISH] = {publish, 100}, [CSI_UNPUBLISH] = {unpublish, 100},
    [CSI_EXPAND] = {expand, 500},
};

static void set_volume(struct sim_call *c, const char *handle, const char *path)
{
    c->subject = sim_copy(&c->arena, handle);
    c->path = sim_copy(&c->arena, path);
}

static void read_request(struct sim_call *c, enum csi_method method, const void *request)
{
    if (method == CSI_STAGE) {
        const Csi__NodeStageVolumeRequest *r = request;

        set_volume(c, r->volume_id, r->staging_target_path);
    } else if (method == CSI_UNSTAGE) {
        const Csi__NodeUnstageVolumeRequest *r = request;

        set_volume(c, r->volume_id, r->staging_target_path);
    } else if (method == CSI_PUBLISH) {
        const Csi__NodePublishVolumeRequest *r = request;

        set_volume(c, r->volume_id, r->target_path);
        c->stage_path = sim_copy(&c->arena, r->staging_target_path);
    } else if (method == CSI_UNPUBLISH) {
        const Csi__NodeUnpublishVolumeRequest *r = request;

        set_volume(c, r->volume_id, r->target_path);
    } else if (method == CSI_EXPAND) {
        const Csi__NodeExpandVolumeRequest *r = request;

        set_volume(c, r->volume_id, r->volume_path);
    }
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming) */
SIM_REPLACES(csi_open);
SIM_REPLACES(csi_free);
SIM_REPLACES(csi_call);

int __wrap_csi_open(struct loop *l, const char *path, struct csi **ret_csi)
{
    struct connection *connection = sim_alloc(sizeof *connection);

    (void)l;
    (void)path;
    list_init(&connection->calls);
    *ret_csi = (void *)connection;
    return 0;
}

void __wrap_csi_free(struct csi *csi)
{
    struct connection *connection = (void *)csi;
    struct list *node;

    while (connection != NULL && (node = list_pop_front(&connection->calls)) != NULL) {
        struct sim_call *c = list_entry(node, struct sim_call, node);

        c->csi_done(c->ctx, &(struct csi_result){.status = RPC_UNAVAILABLE, .text = "closed"});
        c->csi_done = NULL;
    }
    kvs_free(connection);
}

void __wrap_csi_call(struct csi *csi,
                     enum csi_method method,
                     void *request,
                     unsigned timeout_ms,
                     csi_done_fn *done,
                     void *ctx)
{
    struct connection *connection = (void *)csi;
    struct sim_call *c = sim_call_new(csi_methods[method].name, timeout_ms, ctx);

    c->csi_done = done;
    list_push_back(&connection->calls, &c->node);
    read_request(c, method, request);
    sim_call_send(c, &methods[method]);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming) */
