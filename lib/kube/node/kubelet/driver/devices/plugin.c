/* The connections to device plugins.
 *
 *   Register --> GetDevicePluginOptions --> ListAndWatch, until the stream ends
 *   --> its devices are unhealthy --five minutes--> it has none --> the resource is forgotten
 *
 * A new connection replaces the resource's current one only once its plugin has answered. The old
 * one stays open for a while, for calls that are in flight. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/devices/devices_int.h"
#include "kube/object/text/names.h"
#include "kube/node/kubelet/driver/devices/health.h"

enum { ANSWER_MS = 10 * 1000, RETRY_MS = 200, ATTEMPTS_MAX = 50, EXPIRY_MS = 5 * 60 * 1000 };

struct connection {
    struct list node;
    struct kubelet *kubelet;
    struct csi *client;            /* NULL: it is being closed */
    struct device_plugin *plugin;  /* NULL: not, or no longer, the resource's current connection */
    struct rpc_call *registration; /* not answered yet; may be NULL */
    unsigned attempts;             /* to reach the plugin */
    bool is_replaced;
    struct loop_timer timer; /* the next attempt, or the end of a replaced connection */
    char resource[];
};

static void store(struct kubelet *k)
{
    struct kvs_error error = {0};

    if (devices_store(k, &error) != 0) {
        failure_note(k, "FailedSaveState", "devices", error.msg);
    }
}

/* --- expiry ----------------------------------------------------------------------------------- */

static bool is_in_use(struct kubelet *k, const char *resource)
{
    (void)devices_release_ended(k, NULL);
    LIST_FOREACH(it, &k->devices->inventory.grants)
    {
        if (strcmp(list_entry(it, struct device_grant, node)->resource, resource) == 0) {
            return true;
        }
    }
    return false;
}

/* The resource is kept until the Node shows 0, since nothing would correct it afterwards. */
static void expire(struct loop_timer *t)
{
    struct device_plugin *p = container_of(t, struct device_plugin, expiry);
    struct kubelet *k = p->kubelet;
    struct device_resource *r = p->resource;
    yyjson_mut_val *status = kube_json_get(yyjson_mut_doc_get_root(k->node.object), "status");

    r->n_devices = 0;
    if (k->node.uid[0] == '\0' || !kube_json_is(kube_json_get(status, "capacity"), r->name, "0") ||
        is_in_use(k, r->name)) {
        node_report_soon(k);
        loop_timer_start(&p->expiry, EXPIRY_MS);
        return;
    }
    kvs_free(p);
    inventory_remove(r);
    store(k);
}

struct device_plugin *device_plugin_of(struct kubelet *k, const char *resource)
{
    struct device_resource *r = inventory_add(&k->devices->inventory, resource);
    struct device_plugin *p;

    if (r->plugin != NULL) {
        return r->plugin;
    }
    r->plugin = p = kvs_calloc(1, sizeof *p);
    p->kubelet = k;
    p->resource = r;
    p->known_ms = loop_now_ms(k->loop);
    loop_timer_init(k->loop, &p->expiry, expire);
    loop_timer_start(&p->expiry, EXPIRY_MS);
    return p;
}

/* --- connections ------------------------------------------------------------------------------ */

/* `why` NULL: success. */
static void answer_registration(struct connection *c, const char *why)
{
    if (c->registration != NULL && why != NULL) {
        rpc_fail(c->registration, RPC_UNKNOWN, why);
    } else if (c->registration != NULL) {
        rpc_reply_copy(c->registration, view_str(""));
    }
    c->registration = NULL;
}

/* Pending calls fail before this returns, and find no client. */
static void connection_free(struct connection *c, const char *why)
{
    struct device_plugin *p = c->plugin;
    struct csi *client = c->client;

    c->client = NULL;
    list_remove(&c->node);
    loop_timer_stop(&c->timer);
    answer_registration(c, why);
    if (p != NULL) {
        p->client = NULL;
        for (size_t i = 0; i < p->resource->n_devices; i++) {
            p->resource->devices[i].is_healthy = false;
        }
        loop_timer_start(&p->expiry, EXPIRY_MS);
        node_report_soon(c->kubelet);
        health_changed(c->kubelet);
    }
    csi_free(client);
    kvs_free(c);
}

void device_plugins_close(struct kubelet *k)
{
    LIST_FOREACH_SAFE(it, after, &k->devices->connections)
    {
        connection_free(list_entry(it, struct connection, node), "the kubelet is stopping");
    }
    LIST_FOREACH(it, &k->devices->inventory.resources)
    {
        struct device_plugin *p = list_entry(it, struct device_resource, node)->plugin;

        loop_timer_stop(&p->expiry);
    }
}

static void lose(struct connection *c, const char *why)
{
    if (!c->is_replaced) {
        failure_note(c->kubelet, "DevicePluginDisconnected", c->resource, why);
    }
    connection_free(c, why);
}

static void devices_listed(void *ctx, const void *message)
{
    const struct connection *c = ctx;

    if (c->plugin == NULL) {
        return;
    }
    inventory_set_devices(c->plugin->resource, message);
    c->plugin->has_listed = true;
    node_report_soon(c->kubelet);
    health_changed(c->kubelet);
}

static void stream_ended(void *ctx, const struct csi_result *result)
{
    struct connection *c = ctx;

    if (c->client != NULL) {
        lose(c, result->status == RPC_OK ? "it ended ListAndWatch" : result->text);
    }
}

static void make_current(struct connection *c, struct device_plugin *p, const Dp__Options *options)
{
    LIST_FOREACH(it, &c->kubelet->devices->connections)
    {
        struct connection *old = list_entry(it, struct connection, node);

        if (old->plugin == p) {
            old->plugin = NULL;
            old->is_replaced = true;
            loop_timer_start(&old->timer, DEVICES_CALL_MS);
        }
    }
    c->plugin = p;
    p->client = c->client;
    p->needs_pre_start = options->pre_start_required;
    p->has_preferences = options->get_preferred_allocation_available;
    loop_timer_stop(&p->expiry);
}

static void options_known(void *ctx, const struct csi_result *result)
{
    struct connection *c = ctx;
    char why[300];

    if (c->client == NULL) {
        return;
    }
    if (result->status == RPC_UNAVAILABLE && ++c->attempts < ATTEMPTS_MAX) {
        loop_timer_start(&c->timer, RETRY_MS); /* some plugins register before they listen */
        return;
    }
    if (result->answer == NULL) {
        (void)snprintf(why, sizeof why, "failed to get device plugin options: %.250s",
                       result->text);
        lose(c, why);
        return;
    }
    make_current(c, device_plugin_of(c->kubelet, c->resource), result->answer);
    log_info(c->kubelet->log, "device plugin registered", LOG_STR("resource", c->resource));
    store(c->kubelet);
    answer_registration(c, NULL);
    csi_watch(c->client, DEVICE_METHOD("ListAndWatch"), devices_listed, stream_ended, c);
}

static void connection_due(struct loop_timer *t)
{
    struct connection *c = container_of(t, struct connection, timer);

    if (c->is_replaced) {
        connection_free(c, NULL);
    } else {
        csi_call_method(c->client, DEVICE_METHOD("GetDevicePluginOptions"), NULL, ANSWER_MS,
                        options_known, c);
    }
}

/* --- registration ----------------------------------------------------------------------------- */

/* An extended resource; quotas must be able to name it. */
static bool is_resource_name(const char *name)
{
    struct kube_name_messages messages;
    char in_quota[512];

    (void)snprintf(in_quota, sizeof in_quota, "requests.%s", name);
    return strchr(name, '/') != NULL && strstr(name, "kubernetes.io/") == NULL &&
           !view_starts_with(view_str(name), "requests.") &&
           kube_name_qualified(view_str(in_quota), &messages);
}

/* NULL after an error. */
static struct connection *
connect_to(struct kubelet *k, const char *resource, const char *socket, struct buf *why)
{
    size_t size = strlen(resource) + 1;
    struct connection *c;

    if (!is_resource_name(resource)) {
        buf_printf(why, "the ResourceName \"%.320s\" is invalid", resource);
        return NULL;
    }
    c = kvs_calloc(1, sizeof *c + size);
    if (csi_open(k->loop, socket, &c->client) != 0) {
        buf_printf(why, "cannot connect to the endpoint \"%.150s\": not a valid socket path",
                   socket);
        kvs_free(c);
        return NULL;
    }
    c->kubelet = k;
    memcpy(c->resource, resource, size);
    list_push_back(&k->devices->connections, &c->node);
    loop_timer_init(k->loop, &c->timer, connection_due);
    connection_due(&c->timer);
    return c;
}

static bool has_version(const char *const *versions, size_t n, struct buf *why)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(versions[i], "v1beta1") == 0) {
            return true;
        }
    }
    buf_printf(why,
               "requested API version \"%.60s\" is not supported by kubelet. Supported version is "
               "[\"v1beta1\"]",
               n > 0 ? versions[0] : "");
    return false;
}

bool devices_register(struct kubelet *k,
                      const char *resource,
                      const char *socket,
                      const char *const *versions,
                      size_t n_versions,
                      struct buf *why)
{
    return has_version(versions, n_versions, why) && connect_to(k, resource, socket, why) != NULL;
}

void device_plugin_register(void *kubelet, struct rpc_call *call)
{
    struct kubelet *k = kubelet;
    const Dp__RegisterRequest *request;
    struct connection *c = NULL;
    char socket[PATH_BYTES];
    BUF(why);

    if (!devices_is_on(call, DEVICES_REGISTRATION)) {
        return;
    }
    request =
        pbc_unpack(rpc_call_arena(call), &dp__register_request__descriptor, rpc_call_request(call));
    if (request == NULL || strstr(request->endpoint, "../") != NULL) {
        buf_append_str(&why, "the request is malformed, or its endpoint is outside the directory");
    } else if (has_version(&request->version, 1, &why)) {
        (void)path_format(socket, sizeof socket, "%s/device-plugins/%s", k->options.root_dir,
                          request->endpoint);
        c = connect_to(k, request->resource_name, socket, &why);
    }
    buf_append_u8(&why, 0);
    if (c != NULL) {
        c->registration = call;
    } else {
        rpc_fail(call, RPC_UNKNOWN, why.failed ? "out of memory" : (const char *)why.data);
    }
}
