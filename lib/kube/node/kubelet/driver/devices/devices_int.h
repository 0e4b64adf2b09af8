/* The state of device plugins, shared by the files of this directory. */
#ifndef KUBELET_DEVICES_INT_H
#define KUBELET_DEVICES_INT_H

#include "kube/node/kubelet/csi/csi.h"
#include "kube/node/kubelet/devices/inventory.h"
#include "kube/node/kubelet/driver/devices/devices.h"
#include "rpc/rpc_server.h"

enum { DEVICES_CALL_MS = 2 * 60 * 1000 };

/* Each socket serves only its own methods: an agent that may read must not register a plugin. */
enum devices_socket { DEVICES_REGISTRATION = 1, DEVICES_POD_RESOURCES, DEVICES_PODS };

struct devices {
    struct device_inventory inventory;
    struct rpc_server *server;
    struct list connections; /* plugin.c */
};

/* The `plugin` of a struct device_resource. It outlives its connections. */
struct device_plugin {
    struct kubelet *kubelet;
    struct device_resource *resource;
    struct csi *client; /* of its current connection; NULL: none */
    struct loop_timer expiry;
    uint64_t known_ms; /* since when this process knows the resource; loop clock */
    bool has_listed;   /* at least once, to this process */
    bool needs_pre_start;
    bool has_preferences;
    bool is_allocating; /* one allocation at a time, so that its candidates stay free */
};

/* Writes the checkpoint. KVS_E_IO; sets `error`. */
KVS_MUST_USE int devices_store(struct kubelet *k, struct kvs_error *error);

/* Frees the devices of pods that have ended. True if a pod that is stopping still has some of
 * `resource`, which may be NULL. */
bool devices_release_ended(struct kubelet *k, const char *resource);

/* False if the call came to another socket; it has then been answered. */
bool devices_is_on(struct rpc_call *call, enum devices_socket socket);

/* True while a plugin that is known from the checkpoint has time to list its devices again. */
bool device_plugin_is_awaited(const struct device_plugin *plugin);

/* --- plugin.c --------------------------------------------------------------------------------- */

/* Finds or adds the resource, with its struct device_plugin. */
struct device_plugin *device_plugin_of(struct kubelet *k, const char *resource);
void device_plugins_close(struct kubelet *k);

/* Handles /v1beta1.Registration/Register. */
void device_plugin_register(void *kubelet, struct rpc_call *call);

/* --- pod_resources.c -------------------------------------------------------------------------- */

/* Adds the methods to the server. */
KVS_MUST_USE int pod_resources_serve(struct kubelet *k);

#endif
