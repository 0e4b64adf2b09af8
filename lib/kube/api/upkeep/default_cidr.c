#include "kube/api/upkeep/default_cidr.h"

#include "base/alloc.h"
#include "kube/api/upkeep/follow.h"
#include "kube/api/upkeep/writer.h"
#include "kube/object/meta/condition.h"

enum { RETRY_MS = 1000 };

static const struct kvs_view default_name = VIEW_LITERAL("kubernetes");

struct kube_default_cidr {
    const struct kube_address_ranges *ranges;
    struct kube_writer writer;
    struct api_follow follow;
    struct loop_timer timer;
    bool has_warned;
    void (*cb)(void *ctx); /* of the start, or of closing; NULL: it has run */
    void *ctx;
};

static void keeper_notify(struct kube_default_cidr *k)
{
    void (*cb)(void *ctx) = k->cb;
    void *ctx = k->ctx;

    k->cb = NULL;
    if (k->writer.closing) {
        loop_timer_stop(&k->timer);
        kvs_free(k);
    }
    if (cb != NULL) {
        cb(ctx);
    }
}

static yyjson_mut_val *wanted_cidrs(const struct kube_default_cidr *k, struct kube_edit *e)
{
    yyjson_mut_val *list = yyjson_mut_arr(e->doc);

    for (int i = 0; i < 2; i++) {
        bool is_six = (i == 0) == k->ranges->is_six_first;
        const struct kube_address_range *range =
            &k->ranges->of[is_six ? KUBE_ADDRESS_IP6 : KUBE_ADDRESS_IP];

        if (range->count > 0) {
            edit_push(e, list, yyjson_mut_str(e->doc, range->text));
        }
    }
    return list;
}

static void add_ready(struct kube_edit *e, yyjson_mut_val *object)
{
    const struct clock *clock = clock_system();
    yyjson_mut_val *ready =
        edit_json(e, VIEW_LITERAL("{\"type\":\"Ready\",\"status\":\"True\","
                                  "\"message\":\"Kubernetes default Service CIDR is ready\"}"));

    edit_time(e, ready, "lastTransitionTime", (int64_t)(clock->wall_ns(clock->ctx) / 1000000000));
    edit_append(e, edit_object(e, object, "status"), "conditions", ready);
}

/* False if nothing has to be written. */
static bool keeper_write(struct kube_default_cidr *k, struct kube_edit *e)
{
    const struct kube_item *item = kube_cache_get(k->follow.cache, default_name);
    yyjson_mut_val *object = item == NULL ? edit_new(e) : edit_json(e, kube_item_json(item));
    yyjson_mut_val *spec = edit_object(e, object, "spec");
    yyjson_mut_val *found = kube_json_get(spec, "cidrs");
    yyjson_mut_val *wanted = wanted_cidrs(k, e);
    enum kube_subresource sub = KUBE_SUB_NONE;
    bool gains_family =
        yyjson_mut_arr_size(found) == 1 && yyjson_mut_arr_size(wanted) == 2 &&
        kube_json_equal(yyjson_mut_arr_get_first(found), yyjson_mut_arr_get_first(wanted));

    if (e->failed) {
        return true;
    }
    if (item == NULL || gains_family) {
        edit_text(e, edit_object(e, object, "metadata"), "name", default_name);
        edit_put(e, spec, "cidrs", wanted);
    } else if (!item->is_deleting && kube_condition_find(object, "Ready") == NULL) {
        add_ready(e, object);
        sub = KUBE_SUB_STATUS;
    } else {
        if (!k->has_warned && (found == NULL || !kube_json_equal(found, wanted))) {
            k->has_warned = true;
            log_warn(k->writer.log,
                     "the ServiceCIDR kubernetes differs from "
                     "--service-cluster-ip-range; both are used until it is deleted");
        }
        return false;
    }
    if (!e->failed) {
        kube_writer_start(&k->writer, k->follow.cache->resource,
                          item == NULL ? KUBE_ACTION_CREATE : KUBE_ACTION_UPDATE, sub,
                          item == NULL ? view_str("") : default_name, object);
    }
    return true;
}

static void keeper_look(struct loop_timer *t)
{
    struct kube_default_cidr *k = container_of(t, struct kube_default_cidr, timer);
    struct kube_edit e = {0};
    bool is_done = k->writer.closing;

    if (k->writer.busy) {
        return;
    }
    if (!is_done) {
        e.doc = kube_json_new(kube_json_heap());
        is_done = e.doc != NULL && !keeper_write(k, &e);
        yyjson_mut_doc_free(e.doc);
    }
    if (is_done) {
        keeper_notify(k);
    } else if (!k->writer.busy) {
        loop_timer_start(&k->timer, RETRY_MS);
    }
}

static void keeper_written(struct kube_writer *w, bool ok)
{
    struct kube_default_cidr *k = container_of(w, struct kube_default_cidr, writer);

    loop_timer_start(&k->timer, ok || w->closing ? 1 : RETRY_MS);
    if (!ok && !w->closing) {
        keeper_notify(k); /* A webhook that refuses the object must not keep the server unready. */
    }
}

static void keeper_changed(struct api_follow *f)
{
    loop_timer_start(&container_of(f, struct kube_default_cidr, follow)->timer, 1);
}

int kube_default_cidr_open(struct kube_registry *registry,
                           const struct kube_address_ranges *ranges,
                           struct log *log,
                           void (*complete)(void *ctx),
                           void *ctx,
                           struct kube_default_cidr **ret_keeper)
{
    struct kube_default_cidr *k = kvs_calloc(1, sizeof *k);

    if (k == NULL) {
        return KVS_E_NOMEM;
    }
    k->ranges = ranges;
    k->cb = complete;
    k->ctx = ctx;
    k->writer = (struct kube_writer){
        .registry = registry, .log = log, .what = "the default ServiceCIDR", .cb = keeper_written};
    api_follow_open(&k->follow, registry,
                    kube_registry_cache(registry, kube_resource_of(KUBE_RES_SERVICE_CIDR)),
                    keeper_changed);
    loop_timer_init(kube_registry_loop(registry), &k->timer, keeper_look);
    loop_timer_start(&k->timer, 1);
    *ret_keeper = k;
    return 0;
}

void kube_default_cidr_close(struct kube_default_cidr *k, void (*cb)(void *ctx), void *ctx)
{
    k->writer.closing = true;
    k->cb = cb;
    k->ctx = ctx;
    api_follow_close(&k->follow);
    loop_timer_start(&k->timer, 1);
}
