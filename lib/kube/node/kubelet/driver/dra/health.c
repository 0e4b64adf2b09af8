/* The health that drivers report for their devices. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/must.h"
#include "base/utf8.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/dra/dra_int.h"

enum { TIMEOUT_S = 30, KEY_BYTES = 400, MESSAGE_MAX = 1024, DEVICES_MAX = 16384 };

struct report {
    char key[KEY_BYTES];
    char message[MESSAGE_MAX + 1];
    const char *health;
    uint64_t at_ms;
    uint64_t timeout_s;
};

static struct kvs_view key_of(const char *pool, const char *device, char to[KEY_BYTES])
{
    (void)snprintf(to, KEY_BYTES, "%s/%s", pool, device);
    return view_str(to);
}

/* Finds or adds it. NULL: there is no room. */
static struct report *report_for(struct dra_driver *driver, const Dh__Identifier *id)
{
    char key[KEY_BYTES];
    struct report *r =
        kube_keymap_get(&driver->health, key_of(id->pool_name, id->device_name, key));
    void *old;

    if (r != NULL || driver->health.count >= DEVICES_MAX) {
        return r;
    }
    r = kvs_calloc(1, sizeof *r);
    must(kube_keymap_put(&driver->health, key_of(id->pool_name, id->device_name, r->key), r, &old));
    return r;
}

/* A message that is too long or not UTF-8 would make the pod's whole status invalid. */
static void take_message(struct report *r, const char *message)
{
    bool is_long = strlen(message) > MESSAGE_MAX;
    struct kvs_view kept =
        view_make(message, is_long ? MESSAGE_MAX - strlen("...") : strlen(message));

    while (!utf8_is_valid(kept)) {
        kept.len--;
    }
    (void)snprintf(r->message, sizeof r->message, "%.*s%s", PRINT_VIEW(kept), is_long ? "..." : "");
}

static void reported(void *ctx, const void *message)
{
    struct dra_driver *driver = ctx;
    const Dh__Report *all = message;

    for (size_t i = 0; i < all->n_devices; i++) {
        const Dh__Device *d = all->devices[i];
        struct report *r = report_for(driver, d->device);

        if (r != NULL) {
            r->health = d->health == 1 ? "Healthy" : d->health == 2 ? "Unhealthy" : "Unknown";
            r->at_ms = loop_now_ms(driver->dra->kubelet->loop);
            r->timeout_s = d->health_check_timeout_seconds > 0
                               ? (uint64_t)d->health_check_timeout_seconds
                               : TIMEOUT_S;
            take_message(r, d->message);
        }
    }
}

static void ended(void *ctx, const struct csi_result *result)
{
    struct dra_driver *driver = ctx;
    struct kube_keymap_at at = {0, 0};
    struct report *r;

    while ((r = kube_keymap_next(&driver->health, &at, NULL)) != NULL) {
        kvs_free(r);
    }
    kube_keymap_fini(&driver->health);
    kube_keymap_init(&driver->health);
    driver->is_watched = result->status == RPC_UNIMPLEMENTED;
}

void dra_watch_health(struct dra_driver *driver)
{
    const ProtobufCServiceDescriptor *service =
        driver->has_health_v1 ? &driver->dra->health_v1 : &dh__draresource_health__descriptor;

    if (!driver->is_watched &&
        kube_gates_is_on(&driver->dra->kubelet->settings.gates, KUBE_GATE_ResourceHealthStatus)) {
        driver->is_watched = true;
        csi_watch(driver->client, (struct pbc_method){service, "NodeWatchResources"}, reported,
                  ended, driver);
    }
}

const char *dra_health_of(const struct dra_use *u, const Dra__Device *d, const char **ret_message)
{
    const struct kubelet *k = u->dra->kubelet;
    const struct dra_driver *driver = dra_find_driver(u->dra, u->text[DRA_DRIVER]);
    char key[KEY_BYTES];
    const struct report *r =
        driver != NULL ? kube_keymap_get(&driver->health, key_of(d->pool_name, d->device_name, key))
                       : NULL;
    bool is_known = r != NULL && (loop_now_ms(k->loop) - r->at_ms) / 1000 < r->timeout_s;

    *ret_message =
        is_known && kube_gates_is_on(&k->settings.gates, KUBE_GATE_ResourceHealthStatusMessage)
            ? r->message
            : "";
    return is_known ? r->health : "Unknown";
}
