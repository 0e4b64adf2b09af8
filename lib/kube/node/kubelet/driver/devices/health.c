#include "kube/node/kubelet/driver/devices/health.h"

#include "base/utf8.h"
#include "kube/node/kubelet/driver/devices/devices_int.h"
#include "kube/node/kubelet/driver/dra/dra.h"

void health_add(struct health_list *list,
                const char *resource,
                const char *id,
                const char *health,
                const char *message)
{
    struct kube_edit *e = &list->edit;
    yyjson_mut_val *item = yyjson_mut_arr_get_last(list->items);
    yyjson_mut_val *device;
    yyjson_mut_arr_iter it;

    if (!utf8_is_valid(view_str(id))) {
        return;
    }
    if (!kube_json_is(item, "name", resource)) {
        item = edit_new(e);
        edit_text(e, item, "name", view_str(resource));
        edit_push(e, list->items, item);
    }
    it = yyjson_mut_arr_iter_with(kube_json_get(item, "resources"));
    while ((device = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (kube_json_is(device, "resourceID", id)) {
            return;
        }
    }
    device = edit_new(e);
    edit_text(e, device, "resourceID", view_str(id));
    edit_text(e, device, "health", view_str(health));
    if (message[0] != '\0') {
        edit_text(e, device, "message", view_str(message));
    }
    edit_append(e, item, "resources", device);
}

static void add_grants(const struct pod *p, const char *container, struct health_list *list)
{
    const struct device_inventory *all = &p->kubelet->devices->inventory;
    const struct device_grant *g = NULL;

    while ((g = inventory_next_grant(all, p->worker->uid, container, g)) != NULL) {
        const struct device_resource *r = inventory_find(all, view_str(g->resource));
        const struct device_plugin *plugin = r != NULL ? r->plugin : NULL;
        bool is_reported = plugin != NULL && plugin->has_listed;

        for (size_t i = 0; i < g->n_devices; i++) {
            const struct device *d = r != NULL ? inventory_device(r, g->devices[i].id) : NULL;
            const char *health = d != NULL && d->is_healthy ? "Healthy" : "Unhealthy";

            health_add(list, g->resource, g->devices[i].id,
                       d != NULL && is_reported ? health : "Unknown", "");
        }
    }
}

/* A pod that has given up its devices keeps their last health. */
void health_show(struct pod *p)
{
    struct health_list list = {0};

    if (!kube_gates_is_on(&p->kubelet->settings.gates, KUBE_GATE_ResourceHealthStatus) ||
        (list_empty(&p->kubelet->devices->inventory.grants) && !dra_holds(p))) {
        return;
    }
    list.edit.doc = kube_json_new(kube_json_heap());
    for (size_t i = 0; i < p->worker->n_containers; i++) {
        list.items = yyjson_mut_arr(list.edit.doc);
        if (p->worker->containers[i].role == KUBELET_MAIN) {
            add_grants(p, p->worker->containers[i].name, &list);
            dra_add_health(p, (int)i, &list);
        }
        if (!list.edit.failed && !kube_json_is_empty(list.items)) {
            kubelet_worker_show_health(p->worker, i, list.items);
        }
    }
    yyjson_mut_doc_free(list.edit.doc);
}

void health_changed(struct kubelet *k)
{
    if (k->stopping) {
        return;
    }
    LIST_FOREACH(it, &k->pods)
    {
        loop_timer_start(&list_entry(it, struct pod, node)->timer, 1);
    }
}
