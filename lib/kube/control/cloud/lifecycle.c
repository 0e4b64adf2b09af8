/* Checks whether the instance of a node that is not ready still exists:
 *
 *     not ready --> the instance is gone: the node is deleted, and with it its pods
 *               `-> it is shut down: the node is tainted until it is ready again */
#include "kube/control/cloud/objects.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/nodes/taints.h"
#include "kube/object/meta/object_meta.h"

/* A new instance may not be visible in all of the cloud's APIs yet. */
enum { NEW_NODE_S = 60, SYNCS_MAX = 8 };

static void delete_node(struct control_sync *s, yyjson_mut_val *node)
{
    struct kvs_view name = kube_meta_name(node);
    struct control_effect *gone =
        control_delete(s, "nodes", view_make("", 0), name, kube_meta_uid(node), -1, NULL);

    control_event(s, node, "Normal", "DeletingNode",
                  "Deleting node %.*s because it does not exist in the cloud provider",
                  PRINT_VIEW(name));
    control_event_failed(s, gone, node, "DeletingNodeFailed",
                         sync_print(s, "Failed deleting node %.*s: %%M", PRINT_VIEW(name)).data);
}

static void taint_node(struct control_sync *s, yyjson_mut_val *node)
{
    if (cloud_find_taint(node, CLOUD_SHUT_DOWN) == NULL) {
        edit_append(&s->edit, edit_object(&s->edit, node, "spec"), "taints",
                    taint_make(s, CLOUD_SHUT_DOWN, "NoSchedule"));
        (void)control_update(s, "nodes", NULL, node);
    }
}

static void untaint_node(struct control_sync *s, yyjson_mut_val *node)
{
    if (cloud_find_taint(node, CLOUD_SHUT_DOWN) != NULL) {
        cloud_remove_taint(node, CLOUD_SHUT_DOWN);
        (void)control_update(s, "nodes", NULL, node);
    }
}

/* Checks existence, then shutdown. After an error the node is left unchanged. */
static void look_up(struct control_sync *s, yyjson_mut_val *node)
{
    struct cloud_answer exists;
    struct cloud_answer shutdown = {.is_ok = false};

    if (!cloud_ask_about(s, node, "instances.exists", &exists)) {
        return;
    }
    if (exists.is_ok && yyjson_mut_is_false(kube_json_get(exists.result, "exists"))) {
        delete_node(s, node);
        return;
    }
    if (exists.is_ok && !cloud_ask_about(s, node, "instances.shutdown", &shutdown)) {
        return;
    }
    if (exists.is_ok && shutdown.is_ok && kube_json_get_bool(shutdown.result, "shutdown")) {
        taint_node(s, node);
    }
    control_again(s, cloud_config(s)->monitor_ms);
}

/* The seconds left for a new node's instance to appear in the cloud. */
static int64_t grace_s(struct control_sync *s, yyjson_mut_val *node)
{
    int64_t age_s =
        sync_now_s(s) - kube_json_get_time(kube_json_get(node, "metadata"), "creationTimestamp");
    bool is_new = kube_json_get_str(kube_json_get(node, "spec"), "providerID").len == 0 &&
                  cloud_find_taint(node, CLOUD_UNINITIALIZED) != NULL;

    return is_new && age_s < NEW_NODE_S ? NEW_NODE_S - age_s : 0;
}

static void lifecycle_sync(struct control_sync *s, struct kvs_view name)
{
    yyjson_mut_val *node = control_get(s, "nodes", view_make("", 0), name);
    int64_t left_s;

    if (node == NULL) {
        return;
    }
    if (condition_is(kube_json_get(node, "status"), "Ready", "True")) {
        untaint_node(s, node);
        return;
    }
    left_s = grace_s(s, node);
    if (left_s > 0) {
        control_again(s, (uint64_t)left_s * 1000);
    } else {
        look_up(s, node);
    }
}

static const struct control_watch lifecycle_watches[] = {
    {"nodes", control_map_self},
    {NULL, NULL},
};

const struct controller cloud_controller_lifecycle = {
    .name = "cloud-node-lifecycle-controller",
    .watches = lifecycle_watches,
    .sync = lifecycle_sync,
    .syncs_max = SYNCS_MAX,
};
