/* Marks ServiceCIDRs as ready, and holds a deleted one while a service needs it for its address. */
#include "kube/access/admission/ip_address.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

/* API servers that have not yet seen the deletion still allocate from the range. */
enum { GRACE_S = 10 };

static const struct kvs_view finalizer = VIEW_LITERAL("networking.k8s.io/service-cidr-finalizer");

static bool covers(yyjson_mut_val *object, const struct kube_ip *ip)
{
    JSON_EACH(cidr, kube_json_get(kube_json_get(object, "spec"), "cidrs")) {
        if (kube_service_cidr_has(kube_json_str(cidr), ip)) {
            return true;
        }
    }
    return false;
}

static bool any_covers(yyjson_mut_val *objects, const struct kube_ip *ip)
{
    JSON_EACH(object, objects) {
        if (covers(object, ip)) {
            return true;
        }
    }
    return false;
}

static bool is_needed(struct control_sync *s, yyjson_mut_val *object)
{
    const struct control_filter all = {.field = NULL};
    yyjson_mut_val *staying = yyjson_mut_arr(s->edit.doc);
    struct kube_item **items;
    size_t n = control_find(s, "servicecidrs", &all, &items);
    struct kube_ip ip;

    for (size_t i = 0; i < n; i++) {
        if (!items[i]->is_deleting) {
            edit_push(&s->edit, staying, control_read(s, items[i]));
        }
    }
    n = control_find(s, "ipaddresses", &all, &items);
    for (size_t i = 0; i < n; i++) {
        if (kube_ip_address_is_managed(items[i]) && kube_ip_parse(items[i]->name, &ip) &&
            covers(object, &ip) && !any_covers(staying, &ip)) {
            return true;
        }
    }
    return false;
}

static void report(struct control_sync *s, yyjson_mut_val *object, const struct condition *ready)
{
    yyjson_mut_val *status = edit_object(&s->edit, object, "status");

    if (!condition_is(status, "Ready", ready->status) ||
        !view_equal(kube_json_get_str(condition_find(status, "Ready"), "message"),
                    ready->message)) {
        condition_put(s, status, ready);
        control_event_failed(s, control_update(s, "servicecidrs", "status", object), object,
                             "KubernetesServiceCIDRError",
                             "The condition Ready cannot be written: %M");
    }
}

static void release(struct control_sync *s, yyjson_mut_val *object)
{
    const struct condition in_use = {
        .type = "Ready",
        .status = "False",
        .reason = "Terminating",
        .message = VIEW_LITERAL("There are still IPAddresses referencing the ServiceCIDR, please "
                                "remove them or create a new ServiceCIDR")};
    int64_t due_s = kube_json_get_time(kube_meta_get(object), "deletionTimestamp") + GRACE_S;

    if (is_needed(s, object)) {
        report(s, object, &in_use);
    } else if (sync_now_s(s) < due_s) {
        sync_again_at(s, due_s);
    } else if (kube_meta_remove_finalizer(object, finalizer)) {
        (void)control_update(s, "servicecidrs", NULL, object);
    }
}

static void cidr_sync(struct control_sync *s, struct kvs_view name)
{
    const struct condition ready = {.type = "Ready",
                                    .status = "True",
                                    .reason = "",
                                    .message = VIEW_LITERAL("Kubernetes Service CIDR is ready")};
    yyjson_mut_val *object = control_get(s, "servicecidrs", view_str(""), name);

    if (object == NULL ||
        !kube_gates_is_on(controllers_config(s)->gates, KUBE_GATE_MultiCIDRServiceAllocator)) {
        return;
    }
    if (kube_meta_is_deleting(object)) {
        release(s, object);
    } else if (kube_meta_has_finalizer(object, finalizer)) {
        report(s, object, &ready);
    } else if (kube_meta_add_finalizer(s->edit.doc, object, finalizer) == 0) {
        (void)control_update(s, "servicecidrs", NULL, object);
    } else {
        s->edit.failed = true;
    }
}

static void
map_deleted(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    const struct kube_cache *cidrs = control_cache(control_map_control(m), "servicecidrs");
    struct kube_keymap_at at = kube_cache_seek(cidrs, view_str(""));
    const struct kube_item *item;

    (void)old;
    (void)now;
    while ((item = kube_cache_next(cidrs, &at, view_str(""))) != NULL) {
        if (item->is_deleting) {
            control_map_key(m, item->key);
        }
    }
}

static void
map_cidr(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    control_map_self(m, old, now);
    map_deleted(m, old, now);
}

static const struct control_watch cidr_watches[] = {
    {"servicecidrs", map_cidr},
    {"ipaddresses", map_deleted},
    {NULL, NULL},
};

const struct controller controller_service_cidr = {
    .name = "service-cidr-controller",
    .watches = cidr_watches,
    .sync = cidr_sync,
};
