/* Cluster roles that are made of others: "admin" has the rules of all roles with a certain label,
 * so that whoever adds a resource also says who may use it. */
#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/settle.h"

static bool has_rule(yyjson_mut_val *rules, yyjson_mut_val *rule)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(rules);
    yyjson_mut_val *other;

    while ((other = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (kube_json_equal(other, rule)) {
            return true;
        }
    }
    return false;
}

static void add_rules(struct control_sync *s, yyjson_mut_val *to, yyjson_mut_val *role)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(kube_json_get(role, "rules"));
    yyjson_mut_val *rule;

    while ((rule = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (!has_rule(to, rule) && !yyjson_mut_arr_append(to, kube_json_copy(s->edit.doc, rule))) {
            s->edit.failed = true;
        }
    }
}

static void add_selected(struct control_sync *s,
                         yyjson_mut_val *to,
                         yyjson_mut_val *selector,
                         const struct kube_item *self)
{
    struct kube_label_selector parsed;
    struct control_filter filter = {.selector = &parsed};
    struct kube_item **roles;
    int err = kube_label_selector_read(selector, &parsed, NULL);
    size_t n;

    if (err != 0) {
        s->edit.failed = s->edit.failed || err == KVS_E_NOMEM;
        return;
    }
    n = control_find(s, "clusterroles", &filter, &roles);
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        if (roles[i] != self) {
            add_rules(s, to, control_read(s, roles[i]));
        }
    }
    kube_label_selector_fini(&parsed);
}

static void aggregate_sync(struct control_sync *s, struct kvs_view name)
{
    const struct kube_item *item = control_item(s->control, "clusterroles", view_make("", 0), name);
    yyjson_mut_val *role = control_read(s, item);
    yyjson_mut_val *aggregation = kube_json_get(role, "aggregationRule");
    yyjson_mut_arr_iter iter =
        yyjson_mut_arr_iter_with(kube_json_get(aggregation, "clusterRoleSelectors"));
    yyjson_mut_val *rules = yyjson_mut_arr(s->edit.doc);
    yyjson_mut_val *selector;

    if (aggregation == NULL) {
        return;
    }
    while ((selector = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        add_selected(s, rules, selector, item);
    }
    if (yyjson_mut_arr_size(rules) == 0 && yyjson_mut_arr_size(kube_json_get(role, "rules")) == 0) {
        return; /* null and empty are the same */
    }
    edit_put(&s->edit, role, "rules", rules);
    (void)settle_update(s, "clusterroles", NULL, item, role);
}

/* Any role may be a part of those that are made of others, which are few. */
static void
aggregate_map(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    struct kube_cache *roles = control_cache(control_map_control(m), "clusterroles");
    struct kube_keymap_at at = {0, 0};
    const struct kube_item *role;

    (void)old;
    (void)now;
    while ((role = kube_keymap_next(&roles->objects, &at, NULL)) != NULL) {
        struct kvs_view json = kube_item_json(role);

        if (memmem(json.data, json.len, "\"aggregationRule\"", 17) != NULL) {
            control_map_key(m, role->key);
        }
    }
}

static const struct control_watch aggregate_watches[] = {
    {"clusterroles", aggregate_map},
    {NULL, NULL},
};

const struct controller controller_cluster_role = {
    .name = "clusterrole-aggregation-controller",
    .watches = aggregate_watches,
    .sync = aggregate_sync,
};
