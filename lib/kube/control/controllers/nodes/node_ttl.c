/* How long a kubelet may use a secret or ConfigMap without asking again: the more nodes there are,
 * the longer, since all of them ask. Kubelets read it from an annotation of their node. */
#include <stdio.h>

#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"

#define TTL_KEY "node.alpha.kubernetes.io/ttl"

/* A step begins above the size at which the one before it ends, so that a cluster at the border
 * does not change all its nodes again and again. */
static const struct {
    size_t nodes_min;
    size_t nodes_max;
    unsigned seconds;
} steps[] = {
    {0, 100, 0},     {90, 500, 15},      {450, 1000, 30},
    {900, 2000, 60}, {1800, 10000, 300}, {9000, SIZE_MAX, 600},
};

struct ttl {
    size_t step;
};

static unsigned ttl_seconds(struct ttl *ttl, size_t n_nodes)
{
    while (n_nodes > steps[ttl->step].nodes_max) {
        ttl->step++;
    }
    while (n_nodes < steps[ttl->step].nodes_min) {
        ttl->step--;
    }
    return steps[ttl->step].seconds;
}

static void ttl_sync(struct control_sync *s, struct kvs_view name)
{
    const struct kube_item *node = control_item(s->control, "nodes", view_make("", 0), name);
    unsigned seconds = ttl_seconds(s->state, control_cache(s->control, "nodes")->objects.count);
    struct kvs_view json = node == NULL ? view_make("", 0) : kube_item_json(node);
    yyjson_mut_val *metadata;
    yyjson_mut_val *patch;
    char text[sizeof TTL_KEY + 32];
    int len = snprintf(text, sizeof text, "\"" TTL_KEY "\":\"%u\"", seconds);

    if (node == NULL || memmem(json.data, json.len, text, (size_t)len) != NULL) {
        return; /* which is so nearly always, and spares reading the node */
    }
    len = snprintf(text, sizeof text, "%u", seconds);
    patch = edit_new(&s->edit);
    metadata = edit_object(&s->edit, patch, "metadata");
    edit_map(&s->edit, edit_object(&s->edit, metadata, "annotations"), VIEW_LITERAL(TTL_KEY),
             view_make(text, (size_t)len));
    (void)control_patch(s, "nodes", NULL, view_make("", 0), name, patch);
}

static const struct control_watch ttl_watches[] = {
    {"nodes", control_map_self},
    {NULL, NULL},
};

const struct controller controller_node_ttl = {
    .name = "ttl-controller",
    .watches = ttl_watches,
    .sync = ttl_sync,
    .state_size = sizeof(struct ttl),
};
