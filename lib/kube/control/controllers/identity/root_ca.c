/* Every namespace has the cluster's CA certificate in a ConfigMap, from which pods mount it to
 * check the API server. */
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/cleanup/namespace.h"

static const struct kvs_view root_ca_name = VIEW_LITERAL("kube-root-ca.crt");
static const struct kvs_view root_ca_key = VIEW_LITERAL("ca.crt");
static const struct kvs_view note_key = VIEW_LITERAL("kubernetes.io/description");
static const struct kvs_view note =
    VIEW_LITERAL("Contains a CA bundle that can be used to verify the kube-apiserver when using "
                 "internal endpoints such as the internal service IP or kubernetes.default.svc. No "
                 "other usage is guaranteed across distributions of Kubernetes clusters.");

static void
root_ca_map(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    const struct kube_item *item = now == NULL ? old : now;

    if (view_equal(item->name, root_ca_name)) {
        control_map_key(m, item->namespace);
    }
}

static bool root_ca_is_right(yyjson_mut_val *map, struct kvs_view ca)
{
    yyjson_mut_val *data = kube_json_get(map, "data");
    yyjson_mut_val *annotations = kube_json_get(kube_json_get(map, "metadata"), "annotations");

    return yyjson_mut_obj_size(data) == 1 &&
           view_equal(kube_json_str(kube_json_get_view(data, root_ca_key)), ca) &&
           kube_json_str(kube_json_get_view(annotations, note_key)).len > 0;
}

static void root_ca_fill(struct control_sync *s, yyjson_mut_val *map, struct kvs_view ca)
{
    yyjson_mut_val *metadata = edit_object(&s->edit, map, "metadata");

    edit_text(&s->edit, metadata, "name", root_ca_name);
    edit_map(&s->edit, edit_object(&s->edit, metadata, "annotations"), note_key, note);
    kube_json_remove(map, "data");
    edit_map(&s->edit, edit_object(&s->edit, map, "data"), root_ca_key, ca);
}

static void root_ca_sync(struct control_sync *s, struct kvs_view namespace)
{
    struct kvs_view ca = controllers_config(s)->root_ca;
    yyjson_mut_val *map;

    if (ca.data == NULL || !namespace_is_active(s->control, namespace)) {
        return;
    }
    map = control_get(s, "configmaps", namespace, root_ca_name);
    /* Without a CA, pods still need the ConfigMap to start, but its content is left to others. */
    if (s->edit.failed || (map != NULL && ca.len == 0) || root_ca_is_right(map, ca)) {
        return;
    }
    if (map != NULL) {
        root_ca_fill(s, map, ca);
        (void)control_update(s, "configmaps", NULL, map);
        return;
    }
    map = edit_new(&s->edit);
    root_ca_fill(s, map, ca);
    (void)control_create(s, "configmaps", namespace, map);
}

static const struct control_watch root_ca_watches[] = {
    {"namespaces", control_map_self},
    {"configmaps", root_ca_map},
    {NULL, NULL},
};

const struct controller controller_root_ca = {
    .name = "root-ca-certificate-publisher",
    .watches = root_ca_watches,
    .sync = root_ca_sync,
};
