/* Writes the devices that a search has found as a claim's status.allocation. */
#include "kube/control/scheduler/devices_int.h"

static void share_write(struct kube_edit *e,
                        struct rng *rng,
                        const struct device_pick *pick,
                        yyjson_mut_val *result)
{
    const uint64_t random[2] = {rng_next(rng), rng_next(rng)};
    char text[KUBE_QUANTITY_TEXT_MAX];
    char uid[KUBE_UID_TEXT_MAX];
    struct kube_quantity share;

    kube_uid_print((const uint8_t *)random, uid);
    edit_text(e, result, "shareID", view_str(uid));
    for (size_t i = 0; i < pick->device->n_capacities; i++) {
        const struct device_capacity *capacity = &pick->device->capacities[i];

        (void)device_share_of(capacity, pick->option->json, &share);
        edit_map(e, edit_object(e, result, "consumedCapacity"), capacity->name,
                 view_make(text, kube_quantity_print(&share, text)));
    }
}

static yyjson_mut_val *
pick_write(struct kube_edit *e, struct rng *rng, const struct device_pick *pick)
{
    const struct device *d = pick->device;
    yyjson_mut_val *result = edit_new(e);

    edit_text(e, result, "request", pick->option->name);
    edit_copy(e, result, "driver", kube_json_get(d->slice, "driver"));
    edit_copy(e, result, "pool", kube_json_get(kube_json_get(d->slice, "pool"), "name"));
    edit_copy(e, result, "device", kube_json_get(d->json, "name"));
    edit_copy(e, result, "tolerations", kube_json_get(pick->option->json, "tolerations"));
    edit_copy(e, result, "bindingConditions", kube_json_get(d->json, "bindingConditions"));
    edit_copy(e, result, "bindingFailureConditions",
              kube_json_get(d->json, "bindingFailureConditions"));
    if (pick->option->is_admin) {
        edit_bool(e, result, "adminAccess", true);
    } else if (d->is_shareable) {
        share_write(e, rng, pick, result);
    }
    return result;
}

/* --- configuration ---------------------------------------------------------------------------- */

static yyjson_mut_val *
config_add(struct kube_edit *e, yyjson_mut_val *devices, yyjson_mut_val *config, const char *source)
{
    yyjson_mut_val *copy = yyjson_mut_is_obj(config) ? kube_json_copy(e->doc, config) : edit_new(e);

    edit_text(e, copy, "source", view_str(source));
    edit_append(e, devices, "config", copy);
    return copy;
}

/* A class's configuration appears once, for all requests that use the class. */
static void class_config_write(struct kube_edit *e,
                               yyjson_mut_val *devices,
                               const struct device_option *const *chosen,
                               size_t n,
                               size_t index)
{
    const struct device_object *class = chosen[index]->class;

    for (size_t i = 0; i < index; i++) {
        if (chosen[i]->class == class) {
            return;
        }
    }
    JSON_EACH(config, kube_json_get(device_spec(class), "config")) {
        yyjson_mut_val *copy = config_add(e, devices, config, "FromClass");

        for (size_t i = index; i < n; i++) {
            if (chosen[i]->class == class) {
                edit_append(e, copy, "requests",
                            yyjson_mut_strncpy(e->doc, chosen[i]->name.data, chosen[i]->name.len));
            }
        }
    }
}

static void configs_write(struct kube_edit *e,
                          yyjson_mut_val *devices,
                          const struct device_search *x,
                          const struct device_object *claim)
{
    const struct device_option *chosen[KUBE_CLAIM_DEVICES_MAX]; /* each has at least one device */
    size_t n = 0;

    for (uint32_t i = 0; i < x->requests.count; i++) {
        const struct device_request *r = x->requests.at[i];

        if (r->claim == claim) {
            chosen[n++] = r->chosen;
        }
    }
    for (size_t i = 0; i < n; i++) {
        class_config_write(e, devices, chosen, n, i);
    }
    JSON_EACH(config, kube_json_get(kube_json_get(device_spec(claim), "devices"), "config")) {
        bool applies = n == 0;

        for (size_t i = 0; i < n; i++) {
            applies = applies || device_applies(config, chosen[i]);
        }
        if (applies) {
            (void)config_add(e, devices, config, "FromClaim");
        }
    }
}

/* --- nodes ------------------------------------------------------------------------------------ */

static void
requirements_merge(struct kube_edit *e, yyjson_mut_val *to, yyjson_mut_val *from, const char *list)
{
    JSON_EACH(requirement, kube_json_get(from, list)) {
        bool is_known = false;

        JSON_EACH(other, kube_json_get(to, list)) {
            is_known = is_known || kube_json_equal(requirement, other);
        }
        if (!is_known) {
            edit_append(e, to, list, kube_json_copy(e->doc, requirement));
        }
    }
}

static yyjson_mut_val *term_of_node(struct kube_edit *e, struct kvs_view node)
{
    yyjson_mut_val *field =
        edit_json(e, VIEW_LITERAL("{\"key\":\"metadata.name\",\"operator\":\"In\"}"));
    yyjson_mut_val *term = edit_new(e);

    edit_append(e, field, "values", yyjson_mut_strncpy(e->doc, node.data, node.len));
    edit_append(e, term, "matchFields", field);
    return term;
}

yyjson_mut_val *
device_result(struct kube_edit *e, const struct device_search *x, const struct device_object *claim)
{
    yyjson_mut_val *allocation = edit_new(e);
    yyjson_mut_val *devices = edit_object(e, allocation, "devices");
    yyjson_mut_val *term = edit_new(e); /* the nodes that reach all devices */
    bool is_local = false;

    for (const struct device_pick *pick = x->picks; pick < x->picks + x->n_picks; pick++) {
        const struct device *d = pick->device;
        yyjson_mut_val *terms =
            kube_json_get(kube_json_get(d->place, "nodeSelector"), "nodeSelectorTerms");

        if (pick->option->request->claim == claim) {
            edit_append(e, devices, "results", pick_write(e, &x->sched->rng, pick));
            is_local = is_local || d->node.len > 0 || kube_json_get_bool(d->json, "bindsToNode") ||
                       yyjson_mut_arr_size(terms) > 1;
            requirements_merge(e, term, yyjson_mut_arr_get_first(terms), "matchExpressions");
            requirements_merge(e, term, yyjson_mut_arr_get_first(terms), "matchFields");
        }
    }
    configs_write(e, devices, x, claim);
    term = is_local ? term_of_node(e, x->node->name) : term;
    if (!kube_json_is_empty(term)) {
        edit_append(e, edit_object(e, allocation, "nodeSelector"), "nodeSelectorTerms", term);
    }
    if (device_has_binding_conditions(x->sched)) {
        edit_time(e, allocation, "allocationTimestamp", x->sched->wall_s);
    }
    return allocation;
}
