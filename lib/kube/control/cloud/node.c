/* A kubelet with --cloud-provider=external registers its node with a taint that keeps pods away
 * until this controller has initialized the node:
 *
 *     taint --> instance metadata --> addresses --> provider ID, labels, taint removed
 *
 * Afterwards, addresses and labels are refreshed periodically. A node has two keys: its name after
 * a change, and "refresh/NAME" for the periodic refresh. */
#include <string.h>

#include "kube/control/cloud/addresses.h"
#include "kube/control/cloud/objects.h"
#include "kube/control/controllers/sync.h"

#define REFRESH "refresh"

/* Each label under its current and its deprecated name. */
static const struct {
    const char *member;
    const char *labels[2];
} well_known[] = {
    {"instanceType", {"node.kubernetes.io/instance-type", "beta.kubernetes.io/instance-type"}},
    {"zone", {"topology.kubernetes.io/zone", "failure-domain.beta.kubernetes.io/zone"}},
    {"region", {"topology.kubernetes.io/region", "failure-domain.beta.kubernetes.io/region"}},
};

/* "kubernetes.io/..." and "x.k8s.io/..." are reserved for Kubernetes; a cloud may not set them. */
static bool is_reserved(struct kvs_view label)
{
    static const char *const domains[] = {"kubernetes.io/", "k8s.io/"};

    for (size_t i = 0; i < ARRAY_LEN(domains); i++) {
        size_t len = strlen(domains[i]);
        const char *at = label.len < len ? NULL : memmem(label.data, label.len, domains[i], len);

        if (at != NULL && (at == label.data || at[-1] == '.')) {
            return true;
        }
    }
    return false;
}

/* Adds to `to` the cloud's additional labels that are missing or different in `present`. */
static void add_labels(struct control_sync *s,
                       yyjson_mut_val *present,
                       yyjson_mut_val *metadata,
                       yyjson_mut_val *to)
{
    yyjson_mut_val *key;
    yyjson_mut_val *value;
    size_t i;
    size_t n;

    yyjson_mut_obj_foreach(kube_json_get(metadata, "additionalLabels"), i, n, key, value)
    {
        struct kvs_view name = kube_json_str(key);
        yyjson_mut_val *old = kube_json_get_view(present, name);

        if (!is_reserved(name) &&
            (old == NULL || !view_equal(kube_json_str(old), kube_json_str(value)))) {
            edit_map(&s->edit, to, name, kube_json_str(value));
        }
    }
}

static void set_well_known(struct control_sync *s, yyjson_mut_val *labels, yyjson_mut_val *metadata)
{
    for (size_t i = 0; i < ARRAY_LEN(well_known); i++) {
        struct kvs_view value = kube_json_get_str(metadata, well_known[i].member);

        for (size_t j = 0; value.len > 0 && j < 2; j++) {
            edit_text(&s->edit, labels, well_known[i].labels[j], value);
        }
    }
}

/* Patches the addresses if they differ from the node's. True if it did. */
static bool write_addresses(struct control_sync *s, yyjson_mut_val *node, yyjson_mut_val *addresses)
{
    yyjson_mut_val *present = kube_json_get(kube_json_get(node, "status"), "addresses");
    yyjson_mut_val *patch;

    if (addresses == NULL || s->edit.failed || cloud_is_same_addresses(present, addresses)) {
        return false;
    }
    patch = edit_new(&s->edit);
    edit_put(&s->edit, edit_object(&s->edit, patch, "status"), "addresses", addresses);
    (void)control_patch(s, "nodes", "status", view_make("", 0),
                        kube_json_get_str(kube_json_get(node, "metadata"), "name"), patch);
    return true;
}

static void fail(struct control_sync *s, yyjson_mut_val *node, struct kvs_view why)
{
    control_event(s, node, "Warning", "SyncFailed", "Waiting for the cloud provider: %.*s",
                  PRINT_VIEW(why));
    control_again(s, CLOUD_RETRY_MS);
}

/* Writes the addresses first: pods cannot use a node without them. */
static void initialize(struct control_sync *s, yyjson_mut_val *node, yyjson_mut_val *metadata)
{
    struct kube_edit *e = &s->edit;
    yyjson_mut_val *spec = edit_object(e, node, "spec");
    struct kvs_view id = kube_json_get_str(metadata, "providerID");
    yyjson_mut_val *addresses;
    yyjson_mut_val *labels;
    struct control_effect *update;

    if (id.len == 0 && kube_json_get_str(spec, "providerID").len == 0) {
        fail(s, node, VIEW_LITERAL("it returned no provider ID"));
        return;
    }
    if (!cloud_arrange_addresses(s, node, kube_json_get(metadata, "nodeAddresses"), &addresses)) {
        fail(s, node, VIEW_LITERAL("it does not list the address from the kubelet's --node-ip"));
        return;
    }
    if (write_addresses(s, node, addresses)) {
        return; /* the update triggers another sync */
    }
    if (kube_json_get_str(spec, "providerID").len == 0) {
        edit_text(e, spec, "providerID", id);
    }
    labels = edit_object(e, edit_object(e, node, "metadata"), "labels");
    add_labels(s, labels, metadata, labels);
    set_well_known(s, labels, metadata);
    cloud_remove_taint(node, CLOUD_UNINITIALIZED);
    update = control_update(s, "nodes", NULL, node);
    control_event_done(s, update, node, "Synced", "Node synced successfully");
}

static void refresh(struct control_sync *s, yyjson_mut_val *node, yyjson_mut_val *metadata)
{
    yyjson_mut_val *labels = edit_new(&s->edit);
    yyjson_mut_val *addresses;
    yyjson_mut_val *patch;

    add_labels(s, kube_json_get(kube_json_get(node, "metadata"), "labels"), metadata, labels);
    if (cloud_arrange_addresses(s, node, kube_json_get(metadata, "nodeAddresses"), &addresses)) {
        (void)write_addresses(s, node, addresses);
    }
    if (yyjson_mut_obj_size(labels) > 0) {
        patch = edit_new(&s->edit);
        edit_put(&s->edit, edit_object(&s->edit, patch, "metadata"), "labels", labels);
        (void)control_patch(s, "nodes", NULL, view_make("", 0),
                            kube_json_get_str(kube_json_get(node, "metadata"), "name"), patch);
    }
}

static void refresh_all(struct control_sync *s)
{
    const struct control_filter all = {.field = NULL};
    struct kube_item **nodes;
    size_t n = control_find(s, "nodes", &all, &nodes);

    for (size_t i = 0; i < n; i++) {
        control_queue(s, sync_print(s, REFRESH "/%.*s", PRINT_VIEW(nodes[i]->name)));
    }
}

static void node_sync(struct control_sync *s, struct kvs_view key)
{
    struct kvs_view kind;
    struct kvs_view name;
    struct cloud_answer answer;
    yyjson_mut_val *node;
    bool is_new;

    if (key.len == 0) {
        refresh_all(s);
        return;
    }
    control_split_key(key, &kind, &name);
    node = control_get(s, "nodes", view_make("", 0), name);
    is_new = cloud_find_taint(node, CLOUD_UNINITIALIZED) != NULL;
    if (node == NULL || is_new != (kind.len == 0)) {
        return;
    }
    if (!cloud_ask_about(s, node, "instances.metadata", &answer) ||
        (answer.is_ok && !kube_json_is_set(answer.result))) {
        return; /* the request is pending, or the node is not in this cloud */
    }
    if (answer.is_ok && is_new) {
        initialize(s, node, answer.result);
    } else if (answer.is_ok) {
        refresh(s, node, answer.result);
    } else if (is_new) {
        fail(s, node, answer.why);
    }
}

static const struct control_watch node_watches[] = {
    {"nodes", control_map_self},
    {NULL, NULL},
};

const struct controller cloud_controller_node = {
    .name = "cloud-node-controller",
    .watches = node_watches,
    .sync = node_sync,
};
