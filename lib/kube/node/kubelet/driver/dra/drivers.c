/* The node's drivers. The ResourceSlices of a driver that stays away are removed, so that no more
 * pods are scheduled for its devices. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/dra/dra_int.h"

enum { CALL_MS = 45 * 1000, WIPE_AFTER_MS = 30 * 1000 };

struct dra_driver *dra_driver_new(struct dra *d, struct kvs_view name)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-";
    struct dra_driver *driver = kvs_calloc(1, sizeof *driver);

    (void)snprintf(driver->name, sizeof driver->name, "%.*s", PRINT_VIEW(name));
    if (name.len == 0 || strspn(driver->name, allowed) != name.len) { /* it goes into a selector */
        kvs_free(driver);
        return NULL;
    }
    driver->dra = d;
    kube_keymap_init(&driver->health);
    list_push_back(&d->drivers, &driver->node);
    return driver;
}

static bool supports(const Plugin__Info *info, const char *service)
{
    for (size_t i = 0; i < info->n_supported_versions; i++) {
        if (strcmp(info->supported_versions[i], service) == 0) {
            return true;
        }
    }
    return false;
}

bool dra_register(struct kubelet *k, const char *socket, const Plugin__Info *info, struct buf *why)
{
    const char *endpoint = info->endpoint[0] != '\0' ? info->endpoint : socket;
    struct dra_driver *driver;
    struct csi *client;

    if (!kube_gates_is_on(&k->settings.gates, KUBE_GATE_DynamicResourceAllocation)) {
        buf_append_str(why, "the feature gate DynamicResourceAllocation is off");
        return false;
    }
    if (!supports(info, "v1.DRAPlugin") && !supports(info, "v1beta1.DRAPlugin")) {
        buf_append_str(why, "the driver supports neither v1.DRAPlugin nor v1beta1.DRAPlugin");
        return false;
    }
    if (csi_open(k->loop, endpoint, &client) != 0) {
        buf_printf(why, "the endpoint \"%.150s\" is not a valid socket path", endpoint);
        return false;
    }
    driver = dra_driver_new(k->dra, view_str(info->name));
    if (driver == NULL) {
        buf_printf(why, "\"%.100s\" is not a valid DRA driver name", info->name);
        csi_free(client);
        return false;
    }
    driver->client = client;
    driver->is_beta = !supports(info, "v1.DRAPlugin");
    if (kube_gates_minor(&k->settings.gates) >= 37) {
        driver->has_health_v1 = supports(info, k->dra->health_v1.name);
        driver->is_watched =
            !driver->has_health_v1 && !supports(info, dh__draresource_health__descriptor.name);
    }
    endpoint += view_starts_with(view_str(endpoint), "unix://") ? strlen("unix://") : 0;
    (void)path_format(driver->socket, sizeof driver->socket, "%s", socket);
    (void)snprintf(driver->endpoint, sizeof driver->endpoint, "%s", endpoint);
    log_info(k->log, "DRA driver registered", LOG_STR("driver", driver->name));
    dra_save_or_warn(k->dra);
    return true;
}

void dra_unregister(struct kubelet *k, const char *socket)
{
    LIST_FOREACH(it, &k->dra->drivers)
    {
        struct dra_driver *driver = list_entry(it, struct dra_driver, node);
        struct csi *client = driver->client;

        if (strcmp(driver->socket, socket) == 0) {
            driver->client = NULL;
            csi_free(client);
        }
    }
}

struct dra_driver *dra_find_driver(struct dra *d, const char *name)
{
    struct dra_driver *best = NULL;

    LIST_FOREACH(it, &d->drivers)
    {
        struct dra_driver *driver = list_entry(it, struct dra_driver, node);

        if (driver->client != NULL && strcmp(driver->name, name) == 0 &&
            (best == NULL || best->lost_ms != 0 || driver->lost_ms == 0)) {
            best = driver;
        }
    }
    return best;
}

bool dra_call(const struct dra_use *u, const char *method, csi_done_fn *done, void *ctx)
{
    const struct dra_driver *driver = dra_find_driver(u->dra, u->text[DRA_DRIVER]);
    Dra__Claim *claim = &(Dra__Claim){
        .namespace_ = u->text[DRA_NAMESPACE], .uid = u->text[DRA_UID], .name = u->text[DRA_NAME]};

    if (driver != NULL) {
        csi_call_method(driver->client,
                        (struct pbc_method){
                            driver->is_beta ? &u->dra->beta : &dra__draplugin__descriptor, method},
                        &(Dra__Request){.claims = &claim, .n_claims = 1}, CALL_MS, done, ctx);
    }
    return driver != NULL;
}

/* --- drivers that are gone -------------------------------------------------------------------- */

/* A driver that crashes leaves its sockets behind. */
static bool is_listening(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    bool listens = true;

    if (fd >= 0) {
        listens =
            path_format(address.sun_path, sizeof address.sun_path, "%s", path) &&
            (connect(fd, (struct sockaddr *)&address, sizeof address) == 0 || errno == EAGAIN);
        (void)close(fd);
    }
    return listens;
}

static void wiped(void *ctx, const struct kube_call *call)
{
    struct dra_driver *driver = ctx;
    struct kubelet *k = driver->dra->kubelet;

    driver->is_wiping = false;
    driver->is_wiped = kube_call_is_ok(call) || call->code == 404;
    if (!driver->is_wiped && !k->stopping) {
        driver->lost_ms = loop_now_ms(k->loop);
        log_warn(k->log, "cannot remove a driver's ResourceSlices; will retry",
                 LOG_STR("driver", driver->name), LOG_U64("code", call->code));
    }
}

static void wipe(struct dra_driver *driver)
{
    struct kubelet *k = driver->dra->kubelet;
    struct buf path;
    struct buf body;

    buf_init(&path);
    buf_init(&body);
    buf_printf(&path,
               DRA_API "/resourceslices?fieldSelector=spec.nodeName%%3D%s%%2Cspec.driver%%3D%s",
               k->options.hostname, driver->name);
    driver->is_wiping = true;
    api_send(k, "DELETE", NULL, &path, &body, wiped, driver);
}

void dra_check_drivers(struct dra *d)
{
    uint64_t now_ms = loop_now_ms(d->kubelet->loop);

    LIST_FOREACH_SAFE(it, after, &d->drivers)
    {
        struct dra_driver *driver = list_entry(it, struct dra_driver, node);
        const struct dra_driver *best = dra_find_driver(d, driver->name);

        if (driver->is_wiping) {
            continue;
        }
        if (driver->client == NULL && (best != NULL || driver->is_wiped)) {
            list_remove(&driver->node);
            kvs_free(driver);
            dra_save_or_warn(d);
        } else if (driver->client != NULL && is_listening(driver->endpoint)) {
            driver->lost_ms = 0;
            driver->is_wiped = false;
            dra_watch_health(driver);
        } else if (driver->lost_ms == 0 || (best != NULL && best->lost_ms == 0)) {
            driver->lost_ms = now_ms;
        } else if (!driver->is_wiped && now_ms - driver->lost_ms >= WIPE_AFTER_MS) {
            wipe(driver);
        }
    }
}
