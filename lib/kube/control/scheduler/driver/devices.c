/* Writes to ResourceClaims, and the caches that are only filled once a pod has a claim. */
#include "base/view.h"
#include "kube/control/runner/control.h"
#include "kube/control/scheduler/driver/driver_int.h"
#include "kube/storage/client/client_demand.h"

const char *const sched_driver_later_resources[] = {"deviceclasses", "resourceslices",
                                                    "resourceclaims", "devicetaintrules", NULL};

static void cache_loaded(struct kube_cache_wait *w)
{
    struct sched_driver *d = container_of(w, struct sched_driver, devices_loaded);

    d->waits_for_devices = false;
    loop_hook_mark(&d->hook);
}

int driver_demand_devices(struct sched_driver *d)
{
    for (size_t i = SCHED_DEVICE_CLASS; i < d->n_kinds; i++) {
        struct driver_feed *f = &d->feeds[i];
        /* After a restart, the claims must show what was allocated before it. */
        uint64_t revision =
            i == SCHED_DEVICE_CLAIM && d->claims_written > 0 ? d->claims_written : 1;

        f->cache =
            kube_client_demand(d->options.client, control_resource(sched_kind_resource(f->kind)));
        if (f->cache == NULL) {
            return KVS_E_NOMEM;
        }
        if (!d->waits_for_devices && (!f->cache->loaded || f->cache->revision < revision)) {
            d->waits_for_devices = true;
            d->devices_loaded.cb = cache_loaded;
            kube_client_wait(d->options.client, f->cache, &d->devices_loaded, revision);
        }
    }
    return 0;
}

void driver_write_claim(struct sched_driver *d, const struct sched_decision *decision)
{
    static const char merge[] = "application/merge-patch+json";
    static const struct {
        const char *method;
        const char *type;
        const char *sub; /* NULL: the collection */
    } requests[] = {
        [SCHED_PATCH_CLAIM] = {"PATCH", merge, ""},
        [SCHED_PATCH_CLAIM_STATUS] = {"PATCH", merge, "/status"},
        [SCHED_CREATE_CLAIM] = {"POST", NULL, NULL},
        [SCHED_DELETE_CLAIM] = {"DELETE", NULL, ""},
        [SCHED_PATCH_POD_STATUS] = {"PATCH", merge, "/status"},
    };
    const struct sched_write *w = &decision->write;
    bool is_pod = w->kind == SCHED_PATCH_POD_STATUS;
    struct driver_call *c =
        driver_call_new(d, is_pod ? CALL_NAME_CLAIM : CALL_CLAIM, w->key, w->version, decision);
    struct kvs_view namespace;
    struct kvs_view name;
    BUF(path);
    BUF(body);

    control_split_key(w->key, &namespace, &name);
    buf_printf(&path, "%s/namespaces/%.*s/%s", is_pod ? "/api/v1" : "/apis/resource.k8s.io/v1",
               PRINT_VIEW(namespace), is_pod ? "pods" : "resourceclaims");
    if (requests[w->kind].sub != NULL) {
        buf_printf(&path, "/%.*s%s", PRINT_VIEW(name), requests[w->kind].sub);
    }
    buf_append_view(&body, w->body);
    driver_call_begun(
        c, driver_call_send(c, requests[w->kind].method, &path, requests[w->kind].type, &body));
}

void driver_claim_written(struct driver_call *c, struct kvs_view message)
{
    static const char modified[] = "the object has been modified";
    struct sched_driver *d = c->driver;
    /* The newer version is on its way, and the scheduler continues from it. */
    bool is_conflict = c->call.code == 409 && message.len > 0 &&
                       memmem(message.data, message.len, modified, sizeof modified - 1) != NULL;

    d->claims_written = c->call.revision > d->claims_written ? c->call.revision : d->claims_written;
    if (d->sched != NULL && !kube_call_is_ok(&c->call) && !is_conflict) {
        sched_claim_write_failed(d->sched, c->pod, c->uid,
                                 c->call.status == 0 && c->call.code < 500, message);
    }
}
