/* Plugins register by creating a socket in or below ROOT/plugins_registry.
 *
 *   socket --GetInfo--> name, endpoint --NodeGetInfo, NodeGetCapabilities--> KNOWN
 *          <--NotifyRegistrationStatus-- added to the CSINode --> REGISTERED
 *   no socket --> GONE --> removed from the CSINode --> freed */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/backoff.h"
#include "base/checksum.h"
#include "base/must.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/node/kubelet/driver/devices/devices.h"
#include "kube/node/kubelet/driver/dra/dra.h"
#include "kube/node/kubelet/driver/listing.h"
#include "kube/node/kubelet/driver/volumes/selinux.h"

enum { SCAN_MS = 1000, ANSWER_MS = 10 * 1000, RETRY_MS = 500, RETRY_MAX_MS = 128 * 1000 };

static void plugin_ask(struct plugin *p);

struct plugin *plugins_find(struct kubelet *k, struct kvs_view driver)
{
    LIST_FOREACH(it, &k->csi.plugins)
    {
        struct plugin *p = list_entry(it, struct plugin, node);

        if ((p->state == PLUGIN_KNOWN || p->state == PLUGIN_REGISTERED) &&
            view_equal_str(driver, p->member.name)) {
            return p;
        }
    }
    return NULL;
}

/* --- outcome of a registration ---------------------------------------------------------------- */

static void plugin_retry_later(struct plugin *p)
{
    loop_timer_start(&p->retry, backoff_after(p->failures++, RETRY_MS, RETRY_MAX_MS));
}

static void plugin_refused(void *ctx, const struct csi_result *result)
{
    (void)ctx;
    (void)result; /* the registration is retried anyway */
}

void plugin_refuse(struct plugin *p, const char *why)
{
    if (p->state == PLUGIN_GONE) {
        return;
    }
    failure_note(p->kubelet, "FailedPluginRegistration", p->path, why);
    p->is_joining = false;
    p->state = PLUGIN_NEW;
    csi_call(p->registration, CSI_NOTIFY, &(Plugin__RegistrationStatus){.error = why}, ANSWER_MS,
             plugin_refused, NULL);
    plugin_retry_later(p);
}

static void plugin_notified(void *ctx, const struct csi_result *result)
{
    struct plugin *p = ctx;

    if (result->status != RPC_OK && p->state == PLUGIN_REGISTERED) {
        failure_note(p->kubelet, "FailedPluginRegistration", p->path, result->text);
        plugin_retry_later(p);
    }
}

static void plugin_notify(struct plugin *p)
{
    csi_call(p->registration, CSI_NOTIFY, &(Plugin__RegistrationStatus){.plugin_registered = true},
             ANSWER_MS, plugin_notified, p);
}

void plugin_accepted(struct plugin *p)
{
    p->state = PLUGIN_REGISTERED;
    p->failures = 0;
    loop_timer_start(&p->limit, 1);
    log_info(p->kubelet->log, "CSI driver registered", LOG_STR("driver", p->member.name));
    plugin_notify(p);
}

/* True if the call failed or the plugin is gone. */
static bool plugin_has_failed(struct plugin *p, const struct csi_result *result)
{
    char why[300];

    if (p->state == PLUGIN_GONE) {
        return true;
    }
    if (result->status != RPC_OK) {
        (void)snprintf(why, sizeof why, "rpc error: code = %s desc = %.200s",
                       rpc_status_name(result->status), result->text);
        plugin_refuse(p, why);
    }
    return result->status != RPC_OK;
}

/* --- queries ---------------------------------------------------------------------------------- */

static void plugin_can(void *ctx, const struct csi_result *result)
{
    struct plugin *p = ctx;
    const Csi__NodeGetCapabilitiesResponse *all = result->answer;

    if (plugin_has_failed(p, result)) {
        return;
    }
    p->can = 0;
    for (size_t i = 0; i < all->n_capabilities; i++) {
        unsigned type = (unsigned)all->capabilities[i]->rpc->type;

        p->can |= type < 32 ? 1U << type : 0;
    }
    p->state = PLUGIN_KNOWN;
    csi_node_sync(p->kubelet);
    csi_release_resume(p->kubelet, p->member.name);
    pods_step(p->kubelet); /* some may be waiting for this driver */
}

/* Copies `info`, which is valid only during the callback. */
static void plugin_keep(struct plugin *p, const Csi__NodeGetInfoResponse *info)
{
    const Csi__Topology *from = info->accessible_topology;
    struct csi_segment *to = arena_calloc(&p->arena, from->n_segments + 1, sizeof *to);

    for (size_t i = 0; i < from->n_segments; i++) {
        to[i].key = arena_dup(&p->arena, pbc_view(from->segments[i]->key));
        to[i].value = arena_dup(&p->arena, pbc_view(from->segments[i]->value));
    }
    p->member.info =
        (struct csi_node_info){.id = arena_strndup(&p->arena, info->node_id, strlen(info->node_id)),
                               .volumes_max = info->max_volumes_per_node,
                               .topology = to,
                               .n_topology = from->n_segments};
}

static void plugin_node_known(void *ctx, const struct csi_result *result)
{
    struct plugin *p = ctx;
    const Csi__NodeGetInfoResponse *info = result->answer;

    if (plugin_has_failed(p, result)) {
        return;
    }
    if (info->node_id[0] == '\0') {
        plugin_refuse(p, "error adding CSI driver node info: driverNodeID must not be empty");
    } else {
        plugin_keep(p, info);
        csi_call(p->driver, CSI_GET_CAPABILITIES, NULL, CSI_CALL_MS, plugin_can, p);
    }
}

static const char *endpoint_of(const struct plugin *p, const Plugin__Info *info)
{
    return info->endpoint[0] != '\0' ? info->endpoint : p->path;
}

/* False after an error, which `why` describes. */
static bool plugin_take(struct plugin *p, const Plugin__Info *info, struct buf *why)
{
    const char *name = info->name;
    const char *endpoint = endpoint_of(p, info);

    if (strcmp(info->type, "CSIPlugin") != 0) {
        buf_printf(why, "no handler registered for plugin type: %.60s at socket %.150s", info->type,
                   p->path);
        return false;
    }
    if (name[0] == '\0' || strchr(name, '/') != NULL || name[0] == '.') {
        buf_printf(why, "\"%.100s\" is not a valid CSI driver name", name);
        return false;
    }
    if (!csi_versions_fit(info->supported_versions, info->n_supported_versions, why)) {
        return false;
    }
    csi_free(p->driver);
    p->driver = NULL;
    p->member.name = arena_strndup(&p->arena, name, strlen(name));
    if (csi_open(p->kubelet->loop, endpoint, &p->driver) != 0) {
        buf_printf(why, "the endpoint \"%.150s\" is not a valid socket path", endpoint);
        return false;
    }
    return true;
}

/* Plugins for devices are served by dra.h and devices.h. */
static bool hand_over(struct plugin *p, const Plugin__Info *info, struct buf *why)
{
    if (strcmp(info->type, "DRAPlugin") == 0) {
        return dra_register(p->kubelet, p->path, info, why);
    }
    return devices_register(p->kubelet, info->name, endpoint_of(p, info), info->supported_versions,
                            info->n_supported_versions, why);
}

static void plugin_told(void *ctx, const struct csi_result *result)
{
    struct plugin *p = ctx;
    const Plugin__Info *info = result->answer;
    bool is_device;
    BUF(why);

    if (plugin_has_failed(p, result)) {
        return;
    }
    is_device = strcmp(info->type, "DevicePlugin") == 0 || strcmp(info->type, "DRAPlugin") == 0;
    arena_reset(&p->arena);
    p->member = (struct csi_member){0};
    if (is_device && hand_over(p, info, &why)) {
        plugin_notify(p); /* it stays NEW here */
    } else if (!is_device && plugin_take(p, info, &why)) {
        csi_call(p->driver, CSI_GET_NODE, NULL, CSI_CALL_MS, plugin_node_known, p);
    } else {
        buf_append_u8(&why, 0);
        plugin_refuse(p, (const char *)why.data);
    }
}

static void plugin_ask(struct plugin *p)
{
    csi_call(p->registration, CSI_GET_INFO, NULL, ANSWER_MS, plugin_told, p);
}

static void plugin_retry(struct loop_timer *t)
{
    struct plugin *p = container_of(t, struct plugin, retry);

    if (p->state == PLUGIN_REGISTERED) {
        plugin_notify(p);
    } else {
        plugin_ask(p);
    }
}

/* --- sockets ---------------------------------------------------------------------------------- */

static void plugin_new(struct kubelet *k, const char *path, uint64_t id)
{
    struct plugin *p = kvs_calloc(1, sizeof *p);

    p->kubelet = k;
    p->id = id;
    p->seen = true;
    (void)path_format(p->path, sizeof p->path, "%s", path);
    arena_init(&p->arena, 0);
    loop_timer_init(k->loop, &p->retry, plugin_retry);
    loop_timer_init(k->loop, &p->limit, csi_limit_look);
    if (csi_open(k->loop, path, &p->registration) != 0) {
        failure_note(k, "FailedPluginRegistration", path, "the socket's path is too long");
        kvs_free(p);
        return;
    }
    list_push_back(&k->csi.plugins, &p->node);
    plugin_ask(p);
}

/* Pending calls fail before this returns. */
static void plugin_disconnect(struct plugin *p)
{
    struct csi *driver = p->driver;
    struct csi *registration = p->registration;

    p->state = PLUGIN_GONE;
    p->driver = NULL;
    p->registration = NULL;
    loop_timer_stop(&p->retry);
    loop_timer_stop(&p->limit);
    csi_free(driver);
    csi_free(registration);
}

void plugin_free(struct plugin *p)
{
    plugin_disconnect(p);
    list_remove(&p->node);
    arena_fini(&p->arena);
    kvs_free(p);
}

static void plugin_lose(struct plugin *p)
{
    bool was_used = p->state != PLUGIN_NEW;

    if (!was_used) {
        dra_unregister(p->kubelet, p->path);
        plugin_free(p);
        return;
    }
    log_info(p->kubelet->log, "CSI driver unregistered", LOG_STR("driver", p->member.name));
    plugin_disconnect(p);
    csi_node_sync(p->kubelet);
}

static void see_socket(struct kubelet *k, const char *path, uint64_t id)
{
    LIST_FOREACH(it, &k->csi.plugins)
    {
        struct plugin *p = list_entry(it, struct plugin, node);

        if (p->state != PLUGIN_GONE && p->id == id && strcmp(p->path, path) == 0) {
            p->seen = true;
            return;
        }
    }
    plugin_new(k, path, id);
}

/* Links to directories are not followed, and the length of a path limits the depth. */
static void scan_folder(struct kubelet *k, const char *folder) /* NOLINT(misc-no-recursion) */
{
    struct listing all;

    (void)listing_read(&all, folder, "");
    for (size_t i = 0; i < all.n; i++) {
        char path[PATH_BYTES];
        struct stat st;
        int len = snprintf(path, sizeof path, "%s/%s", folder, all.entries[i].name);

        if (all.entries[i].name[0] == '.' || len >= PATH_BYTES || lstat(path, &st) != 0) {
            continue;
        }
        if (S_ISDIR(st.st_mode)) {
            scan_folder(k, path);
        } else if (stat(path, &st) == 0 && S_ISSOCK(st.st_mode)) {
            const uint64_t id[] = {st.st_ino, (uint64_t)st.st_ctim.tv_sec,
                                   (uint64_t)st.st_ctim.tv_nsec};

            see_socket(k, path, checksum64(id, sizeof id, 0));
        }
    }
    listing_fini(&all);
}

static void scan(struct loop_timer *t)
{
    struct kubelet *k = container_of(t, struct kubelet, csi.scan);
    char folder[PATH_BYTES];

    LIST_FOREACH(it, &k->csi.plugins)
    {
        list_entry(it, struct plugin, node)->seen = false;
    }
    (void)path_format(folder, sizeof folder, "%s/plugins_registry", k->options.root_dir);
    scan_folder(k, folder);
    LIST_FOREACH_SAFE(it, after, &k->csi.plugins)
    {
        struct plugin *p = list_entry(it, struct plugin, node);

        if (!p->seen && p->state != PLUGIN_GONE) {
            plugin_lose(p);
        }
    }
    loop_timer_start(t, kubelet_poll_ms(k, SCAN_MS));
}

/* --- open and close --------------------------------------------------------------------------- */

void plugins_open(struct kubelet *k)
{
    static const char *const folders[] = {"plugins_registry", "plugins"};
    struct kvs_error why = {0};

    for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
        char path[PATH_BYTES];

        (void)path_format(path, sizeof path, "%s/%s", k->options.root_dir, folders[i]);
        if (folder_make(path, 0750, &why) != 0) {
            log_warn(k->log, "cannot create plugin directory", LOG_STR("why", why.msg));
        }
        selinux_share(k, path);
    }
    csi_node_open(k);
    loop_timer_init(k->loop, &k->csi.scan, scan);
    loop_timer_start(&k->csi.scan, 1);
}

void plugins_close(struct kubelet *k)
{
    loop_timer_stop(&k->csi.scan);
    loop_timer_stop(&k->csi.retry);
    LIST_FOREACH_SAFE(it, after, &k->csi.plugins)
    {
        plugin_free(list_entry(it, struct plugin, node));
    }
}
