/* Detaches a volume that no pod on the node uses any more. Detaching it while it is mounted would
 * lose data:
 *
 *   not in use on the node --------------------------------> the attachment is deleted
 *   in use, node not ready or deleted: after 6 minutes ---^
 *   node tainted as out of service: immediately ----------^ */
#include "base/must.h"
#include "base/view.h"
#include "kube/control/controllers/storage/attacher_int.h"
#include "kube/control/controllers/nodes/taints.h"

#define PATIENCE_NS UINT64_C(360000000000)

struct kvs_view attacher_unique(struct control_sync *s, struct kvs_view volume)
{
    yyjson_mut_val *object = control_get(s, "persistentvolumes", view_make("", 0), volume);
    yyjson_mut_val *source = kube_json_get(kube_json_get(object, "spec"), "csi");
    BUF(text);

    if (source == NULL) {
        return view_make(NULL, 0);
    }
    csi_write_unique(kube_json_get_str(source, "driver"), kube_json_get_str(source, "volumeHandle"),
                     &text);
    return arena_dup(s->arena, buf_view(&text));
}

static bool is_in_use(struct control_sync *s, yyjson_mut_val *node, struct attachment *a)
{
    struct kvs_view name = attacher_unique(s, a->volume);

    if (node == NULL) {
        return !a->was_unused; /* the node may only be unreachable */
    }
    a->was_unused = true;
    JSON_EACH(item, kube_json_get(kube_json_get(node, "status"), "volumesInUse")) {
        if (view_equal(kube_json_str(item), name)) {
            a->was_unused = false;
        }
    }
    return !a->was_unused;
}

static bool is_out_of_service(yyjson_mut_val *node)
{
    static const char key[] = "node.kubernetes.io/out-of-service";
    yyjson_mut_val *taints = kube_json_get(kube_json_get(node, "spec"), "taints");

    return taint_find(taints, key, "NoExecute") != NULL ||
           taint_find(taints, key, "NoSchedule") != NULL;
}

/* The node does not mount it any more once its status says that it is not attached. */
static struct control_effect *let_go(struct control_sync *s, const struct attachment *a)
{
    const struct kube_item *item =
        control_item(s->control, "volumeattachments", view_make("", 0), a->name);

    return control_delete(s, "volumeattachments", item->namespace, item->name, item->uid, -1, NULL);
}

bool attacher_may_detach(struct control_sync *s,
                         const struct kube_item *node,
                         yyjson_mut_val *object,
                         bool in_use,
                         uint64_t *unwanted_ns)
{
    bool silent = node == NULL || !node->is_ready;
    uint64_t waited_ns;

    *unwanted_ns = *unwanted_ns != 0 ? *unwanted_ns : s->steady_ns;
    waited_ns = s->steady_ns - *unwanted_ns;
    if (!in_use || is_out_of_service(object) || (silent && waited_ns >= PATIENCE_NS)) {
        return true;
    }
    if (silent) { /* a ready node reports the unmount */
        control_again(s, (PATIENCE_NS - waited_ns) / 1000000 + 1);
    }
    return false;
}

struct control_effect *attacher_detach(struct control_sync *s,
                                       const struct kube_item *node,
                                       yyjson_mut_val *object,
                                       struct attachment *a)
{
    if (!a->is_deleting &&
        attacher_may_detach(s, node, object, is_in_use(s, object, a), &a->unwanted_ns)) {
        return let_go(s, a);
    }
    return NULL;
}
