#include "kube/control/controllers/nodes/node_health.h"

#include "base/alloc.h"
#include "base/saturate.h"
#include "base/view.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/text_id.h"
#include "kube/object/meta/object_meta.h"

static const struct kvs_view lease_namespace = VIEW_LITERAL("kube-node-lease");

void node_healths_fini(struct node_healths *h)
{
    struct node_health *health;
    size_t at = 0;

    while ((health = map_next(&h->by_name, &at)) != NULL) {
        kvs_free(health);
    }
    map_fini(&h->by_name);
}

struct kvs_view node_health_name(const struct node_health *health)
{
    return view_make(health->name, health->name_len);
}

struct kvs_view node_health_uid(const struct node_health *health)
{
    return view_str(health->name + health->name_len);
}

struct node_health *node_health_find(const struct node_healths *h, struct kvs_view name)
{
    return map_get(&h->by_name, text_id(name));
}

void node_health_forget(struct node_healths *h, struct node_health *health)
{
    kvs_free(map_remove(&h->by_name, text_id(node_health_name(health))));
}

static struct node_health *health_new(struct node_healths *h, const struct kube_item *node)
{
    struct node_health *health = kvs_calloc(1, sizeof *health + node->name.len + node->uid.len + 1);

    if (health == NULL) {
        return NULL;
    }
    health->name_len = (uint16_t)node->name.len;
    memcpy(health->name, node->name.data, node->name.len);
    if (node->uid.len > 0) {
        memcpy(health->name + node->name.len, node->uid.data, node->uid.len);
    }
    if (map_put(&h->by_name, text_id(node->name), health) != 0) {
        kvs_free(health);
        return NULL;
    }
    return health;
}

/* --- signs of life ---------------------------------------------------------------------------- */

static uint64_t zone_of(const struct kube_item *node)
{
    struct kvs_view region = {NULL, 0};
    struct kvs_view zone = {NULL, 0};

    (void)kube_item_label(node, VIEW_LITERAL("topology.kubernetes.io/region"), &region);
    (void)kube_item_label(node, VIEW_LITERAL("topology.kubernetes.io/zone"), &zone);
    return text_id_add(text_id(region), zone);
}

/* True if the node has said something new. */
static bool
health_read_node(struct control_sync *s, struct node_health *health, const struct kube_item *node)
{
    yyjson_mut_val *object = control_read(s, node);
    yyjson_mut_val *condition = condition_find(kube_json_get(object, "status"), "Ready");
    uint64_t heartbeat = text_id(kube_json_get_str(condition, "lastHeartbeatTime"));
    bool had_status = health->has_status;
    struct kvs_view label;

    health->node_revision = node->revision;
    health->has_status = condition != NULL;
    health->zone = zone_of(node);
    health->is_excluded =
        kube_item_label(node, VIEW_LITERAL("node.kubernetes.io/exclude-disruption"), &label);
    if (health->created_ns == 0) {
        health->created_ns =
            saturate_ns(kube_json_get_time(kube_meta_get(object), "creationTimestamp"));
    }
    if (condition == NULL || (had_status && heartbeat == health->heartbeat)) {
        return false;
    }
    health->heartbeat = heartbeat;
    return true;
}

static bool health_read_lease(struct node_health *health, yyjson_mut_val *lease)
{
    uint64_t renewal = text_id(kube_json_get_str(kube_json_get(lease, "spec"), "renewTime"));

    if (renewal == health->renewal) {
        return false;
    }
    health->renewal = renewal;
    return true;
}

/* A node cannot report during an outage of the API server, and then needs time to reconnect. It
 * gets that time only once, so that an unstable connection cannot hide a failed node. */
static void health_allow_for_outage(struct node_health *health, uint64_t epoch, uint64_t now_ns)
{
    if (epoch == 0) {
        health->heard_ns += now_ns > health->checked_ns ? now_ns - health->checked_ns : 0;
    } else if (epoch != health->epoch && !health->is_extended && !health->is_over) {
        health->is_extended = true;
        health->heard_ns = now_ns;
    }
}

struct node_health *node_health_look(struct control_sync *s,
                                     struct node_healths *h,
                                     const struct kube_item *node,
                                     bool *ret_is_new)
{
    struct node_health *health = node_health_find(h, node->name);
    const struct kube_item *lease = control_item(s->control, "leases", lease_namespace, node->name);
    /* While the leases cannot be listed, a node's silence says as little as during an outage. */
    uint64_t epoch =
        control_cache(s->control, "leases")->is_stuck ? 0 : outage_epoch(s, &h->outage);
    bool is_alive = false;

    if (health != NULL && !view_equal(node_health_uid(health), node->uid)) {
        node_health_forget(h, health); /* another node of this name */
        health = NULL;
    }
    *ret_is_new = health == NULL;
    if (health == NULL) {
        health = health_new(h, node);
    }
    if (health == NULL) {
        s->edit.failed = true;
        return NULL;
    }
    if (!*ret_is_new) {
        health_allow_for_outage(health, epoch, s->steady_ns);
    }
    health->epoch = epoch;
    health->checked_ns = s->steady_ns;
    if (health->node_revision != node->revision) {
        is_alive = health_read_node(s, health, node);
    }
    if (lease != NULL && health->lease_revision != lease->revision) {
        health->lease_revision = lease->revision;
        is_alive = health_read_lease(health, control_read(s, lease)) || is_alive;
    }
    if (is_alive) {
        health->heard_ns = s->steady_ns;
        health->is_extended = false;
    } else if (health->heard_ns == 0) {
        uint64_t age_ns = s->now_ns > health->created_ns ? s->now_ns - health->created_ns : 0;

        health->heard_ns = s->steady_ns > age_ns ? s->steady_ns - age_ns : 0;
    }
    return health;
}

static uint64_t health_grace_ns(const struct control_sync *s, const struct node_health *health)
{
    const struct controllers_config *config = controllers_config(s);

    return (health->has_status ? config->node_monitor_grace_ms : config->node_startup_grace_ms) *
           1000000u;
}

bool node_health_is_over(const struct control_sync *s, const struct node_health *health)
{
    return s->steady_ns > health->heard_ns &&
           s->steady_ns - health->heard_ns > health_grace_ns(s, health);
}

bool node_health_confirm(struct control_sync *s, struct node_health *health)
{
    yyjson_mut_val *lease;

    if (!control_get_live(s, control_resource("leases"), lease_namespace, node_health_name(health),
                          &lease)) {
        return false;
    }
    if (lease == NULL) {
        return s->answer->status == 0 && s->answer->code == 404;
    }
    if (!health_read_lease(health, lease)) {
        return true;
    }
    health->heard_ns = s->steady_ns;
    health->is_extended = false;
    return false;
}

bool node_health_is_late(const struct control_sync *s, const struct node_health *health)
{
    return s->steady_ns > health->heard_ns + health_grace_ns(s, health) / 2 &&
           !node_health_is_over(s, health);
}
