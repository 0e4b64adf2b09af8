/* The sockets, the checkpoint and the node's amounts of devices. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/file.h"
#include "base/path.h"
#include "base/text_file.h"
#include "base/view.h"
#include "kube/node/kubelet/devices/checkpoint.h"
#include "kube/node/kubelet/driver/devices/devices_int.h"
#include "kube/node/kubelet/driver/devices/pods_api.h"
#include "kube/node/kubelet/driver/listing.h"
#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/node/kubelet/driver/volumes/selinux.h"

enum { CHECKPOINT_BYTES_MAX = 256 << 20 };

bool devices_manage(const struct kubelet *k, struct kvs_view resource)
{
    return inventory_find(&k->devices->inventory, resource) != NULL;
}

void devices_add_amounts(const struct kubelet *k, bool only_healthy, struct kube_amounts *to)
{
    LIST_FOREACH(it, &k->devices->inventory.resources)
    {
        const struct device_resource *r = list_entry(it, struct device_resource, node);
        size_t n = only_healthy ? inventory_count_healthy(r) : r->n_devices;

        kube_amounts_add(to, view_str(r->name),
                         kube_quantity_make((int64_t)n, 0, KUBE_QUANTITY_DECIMAL_SI));
    }
    kube_amounts_sort(to);
}

/* --- the checkpoint --------------------------------------------------------------------------- */

static void checkpoint_path(const struct kubelet *k, char path[PATH_BYTES])
{
    (void)path_format(path, PATH_BYTES, "%s/device-plugins/kubelet_internal_checkpoint",
                      k->options.root_dir);
}

int devices_store(struct kubelet *k, struct kvs_error *error)
{
    char path[PATH_BYTES];
    BUF(text);

    checkpoint_path(k, path);
    device_checkpoint_write(&k->devices->inventory, &text);
    errno = file_replace(path, buf_view(&text), &(struct file_options){.mode = 0600, .sync = true});
    return errno != 0 ? folder_fail(error, path) : 0;
}

static void checkpoint_load(struct kubelet *k)
{
    char path[PATH_BYTES];
    BUF(text);
    int err;

    checkpoint_path(k, path);
    if (access(path, F_OK) != 0) {
        return;
    }
    err = text_file_read(path, CHECKPOINT_BYTES_MAX, &text, NULL);
    err = err != 0 ? err : device_checkpoint_read(buf_view(&text), &k->devices->inventory);
    if (err != 0) {
        log_error(k->log, "cannot read the device checkpoint", LOG_STR("path", path),
                  LOG_STR("why", kvs_strerror(err)));
        node_event(k, true, "InvalidDeviceCheckpoint",
                   "The device checkpoint cannot be read. Pods may get devices that are in use, or "
                   "none until their plugin registers; drain the node.");
    }
    LIST_FOREACH(it, &k->devices->inventory.resources)
    {
        (void)device_plugin_of(k, list_entry(it, struct device_resource, node)->name);
    }
}

/* The checkpoint is not written: what it has too much is released again after a restart. */
bool devices_release_ended(struct kubelet *k, const char *resource)
{
    bool is_held = false;

    LIST_FOREACH_SAFE(it, after, &k->devices->inventory.grants)
    {
        struct device_grant *g = list_entry(it, struct device_grant, node);
        enum tenure tenure = admit_tenure(k, g->uid);

        is_held = is_held || (tenure == TENURE_ENDING && resource != NULL &&
                              strcmp(g->resource, resource) == 0);
        if (tenure == TENURE_ENDED) {
            device_grant_free(g);
        }
    }
    return is_held;
}

/* --- sockets ---------------------------------------------------------------------------------- */

bool devices_is_on(struct rpc_call *call, enum devices_socket socket)
{
    if (rpc_call_listener_tag(call) != socket) {
        rpc_fail(call, RPC_UNIMPLEMENTED, "this socket does not serve the method");
        return false;
    }
    return true;
}

/* A plugin registers again when its socket disappears. */
static void remove_sockets(const char *folder)
{
    struct listing files;

    (void)listing_read(&files, folder, "");
    for (size_t i = 0; i < files.n; i++) {
        char path[2 * PATH_BYTES];
        struct stat st;

        (void)path_format(path, sizeof path, "%s/%s", folder, files.entries[i].name);
        if (lstat(path, &st) == 0 && S_ISSOCK(st.st_mode)) {
            (void)unlink(path);
        }
    }
    listing_fini(&files);
}

static void listen_in(struct kubelet *k, const char *name, enum devices_socket socket)
{
    struct kvs_error error = {.msg = "the path is relative, or too long for a socket"};
    char folder[PATH_BYTES];
    char path[PATH_BYTES + 16];
    struct net_addr addr;
    uint16_t port;

    (void)path_format(folder, sizeof folder, "%s/%s", k->options.root_dir, name);
    (void)path_format(path, sizeof path, "%s/%s.sock", folder,
                      socket == DEVICES_PODS ? "pods-api" : "kubelet");
    if (socket == DEVICES_REGISTRATION) {
        remove_sockets(folder);
    }
    if (folder_make(folder, 0750, &error) != 0 || net_addr_unix(path, &addr) != 0 ||
        rpc_listen(k->devices->server, &addr, NULL, RPC_LISTEN_GRPC, socket, &port, &error) != 0) {
        log_warn(k->log, "cannot open socket", LOG_STR("path", path), LOG_STR("why", error.msg));
    } else if (socket == DEVICES_REGISTRATION) {
        selinux_share(k, folder);
    }
}

void devices_open(struct kubelet *k)
{
    k->devices = kvs_calloc(1, sizeof *k->devices);
    inventory_init(&k->devices->inventory);
    list_init(&k->devices->connections);
    checkpoint_load(k);
}

int devices_listen(struct kubelet *k)
{
    int err = rpc_server_new(k->loop, NULL, k->log, &k->devices->server);

    err = err != 0 ? err
                   : rpc_method(k->devices->server, "/v1beta1.Registration/Register", RPC_UNARY,
                                device_plugin_register, k);
    err = err != 0 ? err : pod_resources_serve(k);
    if (err == 0) {
        listen_in(k, "device-plugins", DEVICES_REGISTRATION);
        listen_in(k, "pod-resources", DEVICES_POD_RESOURCES);
    }
    if (err == 0 && kube_gates_is_on(&k->settings.gates, KUBE_GATE_PodsAPI)) {
        err = pods_api_serve(k);
        listen_in(k, "pods-api", DEVICES_PODS);
    }
    return err;
}

void devices_close(struct kubelet *k)
{
    device_plugins_close(k);
    rpc_server_free(k->devices->server);
    k->devices->server = NULL;
}

void devices_free(struct kubelet *k)
{
    LIST_FOREACH(it, &k->devices->inventory.resources)
    {
        kvs_free(list_entry(it, struct device_resource, node)->plugin);
    }
    inventory_fini(&k->devices->inventory);
    kvs_free(k->devices);
}
