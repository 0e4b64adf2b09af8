/* Each node gets a part of the cluster's address ranges for its pods, one of each family:
 * spec.podCIDRs. */
#include "base/view.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/nodes/node_ranges.h"
#include "kube/control/controllers/sync.h"

enum { RANGES_MAX = 2 };

struct ipam {
    struct node_ranges ranges[RANGES_MAX];
    size_t n_ranges; /* above 0: it is known what all nodes have */
};

static void ipam_forget(struct ipam *ipam)
{
    while (ipam->n_ranges > 0) {
        node_ranges_fini(&ipam->ranges[--ipam->n_ranges]);
    }
}

static void ipam_fini(void *state)
{
    ipam_forget(state);
}

/* Remembers what the node has; false: it has nothing. */
static bool ipam_take(struct control_sync *s, struct ipam *ipam, yyjson_mut_val *node)
{
    yyjson_mut_val *spec = kube_json_get(node, "spec");
    struct kvs_view name = kube_json_get_str(kube_json_get(node, "metadata"), "name");
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(spec, "podCIDRs"));
    yyjson_mut_val *cidr;

    while ((cidr = yyjson_mut_arr_iter_next(&at)) != NULL) {
        for (size_t i = 0; i < ipam->n_ranges; i++) {
            if (node_ranges_take(&ipam->ranges[i], name, kube_json_str(cidr)) != 0) {
                s->edit.failed = true;
            }
        }
    }
    return kube_json_get_str(spec, "podCIDR").len > 0;
}

/* Before the first part is given away: whose the others are. */
static void ipam_begin(struct control_sync *s, struct ipam *ipam)
{
    const struct controllers_config *config = controllers_config(s);
    const struct control_filter all = {.field = NULL};
    const char *list = config->cluster_cidr;
    struct kube_item **nodes;
    struct kvs_view cidr;
    size_t n = control_find(s, "nodes", &all, &nodes);

    while (!s->edit.failed && ipam->n_ranges < RANGES_MAX && view_next_item(&list, &cidr)) {
        s->edit.failed =
            node_ranges_init(&ipam->ranges[ipam->n_ranges], cidr, config->node_cidr_mask_size,
                             config->node_cidr_mask_size_ipv6) != 0;
        ipam->n_ranges += !s->edit.failed;
    }
    list = config->service_cidr != NULL ? config->service_cidr : "";
    while (view_next_item(&list, &cidr)) {
        for (size_t i = 0; i < ipam->n_ranges; i++) {
            node_ranges_exclude(&ipam->ranges[i], cidr);
        }
    }
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        (void)ipam_take(s, ipam, control_read(s, nodes[i]));
    }
    if (s->edit.failed) {
        ipam_forget(ipam);
    }
}

static void
ipam_assign(struct control_sync *s, struct ipam *ipam, struct kvs_view name, yyjson_mut_val *node)
{
    yyjson_mut_val *patch = edit_new(&s->edit);
    yyjson_mut_val *spec = edit_object(&s->edit, patch, "spec");
    char cidr[NODE_RANGE_TEXT_MAX];

    for (size_t i = 0; i < ipam->n_ranges; i++) {
        int err = node_ranges_give(&ipam->ranges[i], name, cidr);

        if (err == KVS_E_TOO_LONG) {
            control_event(s, node, "Normal", "CIDRNotAvailable",
                          "Node %.*s status is now: CIDRNotAvailable", PRINT_VIEW(name));
        }
        if (err != 0) {
            s->edit.failed = s->edit.failed || err == KVS_E_NOMEM;
            return;
        }
        if (i == 0) {
            edit_text(&s->edit, spec, "podCIDR", view_str(cidr));
        }
        edit_append(&s->edit, spec, "podCIDRs", yyjson_mut_strcpy(s->edit.doc, cidr));
    }
    (void)control_patch(s, "nodes", NULL, view_make("", 0), name, patch);
}

static void ipam_sync(struct control_sync *s, struct kvs_view name)
{
    struct ipam *ipam = s->state;
    yyjson_mut_val *node = control_get(s, "nodes", view_make("", 0), name);

    if (controllers_config(s)->cluster_cidr == NULL) {
        return;
    }
    if (ipam->n_ranges == 0) {
        ipam_begin(s, ipam);
    }
    if (s->edit.failed) {
        return;
    }
    if (node == NULL) {
        for (size_t i = 0; i < ipam->n_ranges; i++) {
            node_ranges_release(&ipam->ranges[i], name);
        }
    } else if (!ipam_take(s, ipam, node)) {
        ipam_assign(s, ipam, name, node);
    }
}

/* A range does not change while there is the node. */
static void
ipam_map(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    if (old == NULL || now == NULL) {
        control_map_self(m, old, now);
    }
}

static const struct control_watch ipam_watches[] = {
    {"nodes", ipam_map},
    {NULL, NULL},
};

const struct controller controller_node_ipam = {
    .name = "cidrAllocator",
    .watches = ipam_watches,
    .sync = ipam_sync,
    .state_size = sizeof(struct ipam),
    .state_fini = ipam_fini,
};
