/* Creates routes to each node's pods, for clouds whose network does not discover them. Every
 * period, and when a node is added, all routes are compared with the nodes' pod CIDRs:
 *
 *   list --> delete stale routes --> create missing routes --> update node conditions
 *
 * The empty key runs that pass. A node's key caches its CIDRs, so that a pass need not read all
 * nodes, and writes the condition NetworkUnavailable. */
#include <string.h>

#include "base/alloc.h"
#include "base/map.h"
#include "base/must.h"
#include "kube/control/cloud/ask.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/text_id.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/ip.h"

#define LIST   "routes.list"
#define CREATE "routes.create"
#define DELETE "routes.delete"

enum {
    SYNCS_MAX = 8,
    RANGES_MAX = 2,  /* one per IP family */
    CALLS_MAX = 200, /* per pass; the next pass continues */
};

enum verdict { NOT_LOOKED_AT, HAS_ROUTES, LACKS_ROUTES };

struct node {
    struct kvs_view name; /* stored after the struct */
    char ranges[RANGES_MAX][KUBE_IP_TEXT_MAX];
    bool has_route[RANGES_MAX]; /* in this pass */
    unsigned n_ranges;
    enum verdict verdict; /* of the last pass */
};

struct routes {
    struct map nodes; /* struct node, by name hash */
};

/* One sync of the empty key. */
struct pass {
    struct control_sync *s;
    struct routes *all;
    unsigned n_calls; /* sent or answered */
    unsigned n_asked; /* sent in this sync */
    bool has_failed;
};

static void routes_fini(void *state)
{
    struct routes *all = state;
    struct node *node;
    size_t at = 0;

    while ((node = map_next(&all->nodes, &at)) != NULL) {
        kvs_free(node);
    }
    map_fini(&all->nodes);
}

/* --- one node --------------------------------------------------------------------------------- */

static struct node *node_new(struct routes *all, struct kvs_view name)
{
    struct node *node = kvs_calloc(1, sizeof *node + name.len);

    must(map_put(&all->nodes, text_id(name), node));
    memcpy(node + 1, name.data, name.len);
    node->name = view_make(node + 1, name.len);
    return node;
}

/* True if the ranges have changed. */
static bool read_ranges(struct node *node, yyjson_mut_val *object)
{
    yyjson_mut_val *list = kube_json_get(kube_json_get(object, "spec"), "podCIDRs");
    struct node old = *node;

    node->n_ranges = 0;
    memset(node->ranges, 0, sizeof node->ranges);
    JSON_EACH(one, list) {
        struct kvs_view text = kube_json_str(one);

        if (node->n_ranges < RANGES_MAX && text.len > 0 && text.len < KUBE_IP_TEXT_MAX) {
            memcpy(node->ranges[node->n_ranges++], text.data, text.len);
        }
    }
    return memcmp(old.ranges, node->ranges, sizeof old.ranges) != 0;
}

/* Writes the whole list of conditions, with the resourceVersion as a precondition. */
static void settle_condition(struct control_sync *s, yyjson_mut_val *object, bool has_routes)
{
    const struct condition wanted = {
        .type = "NetworkUnavailable",
        .status = has_routes ? "False" : "True",
        .reason = has_routes ? "RouteCreated" : "NoRouteCreated",
        .message = has_routes ? VIEW_LITERAL("RouteController created a route")
                              : VIEW_LITERAL("RouteController failed to create a route"),
        .second_time = "lastHeartbeatTime"};
    struct kube_edit *e = &s->edit;
    yyjson_mut_val *status = edit_object(e, object, "status");
    yyjson_mut_val *old = condition_find(status, wanted.type);
    yyjson_mut_val *patch;

    if (kube_json_is(old, "status", wanted.status) && kube_json_is(old, "reason", wanted.reason)) {
        return;
    }
    condition_put(s, status, &wanted);
    patch = edit_new(e);
    edit_text(e, edit_object(e, patch, "metadata"), "resourceVersion",
              kube_meta_resource_version(object));
    edit_copy(e, edit_object(e, patch, "status"), "conditions",
              kube_json_get(status, "conditions"));
    (void)control_patch(s, "nodes", "status", view_make("", 0), kube_meta_name(object), patch);
}

static void sync_node(struct control_sync *s, struct routes *all, struct kvs_view name)
{
    yyjson_mut_val *object = control_get(s, "nodes", view_make("", 0), name);
    struct node *node = map_get(&all->nodes, text_id(name));

    if (s->edit.failed) {
        return;
    }
    if (object == NULL) {
        kvs_free(map_remove(&all->nodes, text_id(name)));
        return;
    }
    if (node == NULL) {
        node = node_new(all, name);
    }
    if (read_ranges(node, object)) {
        node->verdict = NOT_LOOKED_AT;
        control_queue(s, view_make("", 0));
    } else if (node->verdict != NOT_LOOKED_AT) {
        settle_condition(s, object, node->verdict == HAS_ROUTES);
    }
}

/* --- the pass over all routes ----------------------------------------------------------------- */

static yyjson_mut_val *arguments(struct control_sync *s)
{
    yyjson_mut_val *all = edit_new(&s->edit);

    edit_text(&s->edit, all, "clusterName", view_str(cloud_config(s)->cluster_name));
    return all;
}

/* The network may also have routes that do not belong to this cluster. */
static bool is_of_cluster(struct control_sync *s, struct kvs_view range)
{
    const char *list = cloud_config(s)->cluster_cidr;
    struct kube_ip_range cluster;
    struct kube_ip_range route;
    struct kvs_view item;

    if (!kube_ip_range_parse(range, &route)) {
        return false;
    }
    while (view_next_item(&list, &item)) {
        if (kube_ip_range_parse(item, &cluster) && kube_ip_range_has(&cluster, &route.ip)) {
            return true;
        }
    }
    return false;
}

/* Marks the target node's range as routed. False if the node has no such range. The cache may be
 * stale, so a miss is checked against the Node object. */
static bool note_route(struct pass *p, yyjson_mut_val *route)
{
    struct kvs_view range = kube_json_get_str(route, "destinationCIDR");
    struct kvs_view name = kube_json_get_str(route, "targetNode");
    struct node *node = map_get(&p->all->nodes, text_id(name));
    struct node now = {.n_ranges = 0};

    for (unsigned i = 0; node != NULL && i < node->n_ranges; i++) {
        if (view_equal_str(range, node->ranges[i])) {
            node->has_route[i] = true;
            return true;
        }
    }
    (void)read_ranges(&now, control_get(p->s, "nodes", view_make("", 0), name));
    return view_equal_str(range, now.ranges[0]) || view_equal_str(range, now.ranges[1]);
}

enum step { ANSWERED, TO_ASK, TO_WAIT };

/* On TO_ASK the caller must send the request. */
static enum step next_step(struct pass *p, const char *subject, struct cloud_answer *ret_answer)
{
    enum step step = cloud_answered(p->s, subject, ret_answer) ? ANSWERED
                     : p->n_calls < CALLS_MAX                  ? TO_ASK
                                                               : TO_WAIT;

    p->n_calls += step != TO_WAIT;
    p->n_asked += step == TO_ASK;
    return step;
}

static void delete_route(struct pass *p, yyjson_mut_val *route)
{
    struct kvs_view range = kube_json_get_str(route, "destinationCIDR");
    struct kvs_view name = kube_json_get_str(route, "name");
    const char *subject =
        sync_print(p->s, DELETE "/%.*s/%.*s", PRINT_VIEW(range), PRINT_VIEW(name)).data;
    struct cloud_answer answer;
    enum step step = next_step(p, subject, &answer);

    if (step == ANSWERED) {
        p->has_failed = p->has_failed || !answer.is_ok;
    } else if (step == TO_ASK) {
        yyjson_mut_val *all = arguments(p->s);

        edit_copy(&p->s->edit, all, "route", route);
        control_consult(p->s, subject, all);
    }
}

static void ask_create(struct pass *p, const char *subject, const struct node *node, unsigned i)
{
    struct kube_edit *e = &p->s->edit;
    yyjson_mut_val *object = control_get(p->s, "nodes", view_make("", 0), node->name);
    yyjson_mut_val *all = arguments(p->s);
    yyjson_mut_val *route;

    edit_text(e, all, "nameHint", kube_meta_uid(object));
    route = edit_object(e, all, "route");
    edit_text(e, route, "targetNode", node->name);
    edit_text(e, route, "destinationCIDR", view_str(node->ranges[i]));
    edit_copy(e, route, "targetNodeAddresses",
              kube_json_get(kube_json_get(object, "status"), "addresses"));
    control_consult(p->s, subject, all);
}

static void refused(struct pass *p, const struct node *node, unsigned i, struct kvs_view why)
{
    p->has_failed = true;
    control_event(p->s, control_get(p->s, "nodes", view_make("", 0), node->name), "Warning",
                  "FailedToCreateRoute", "Could not create route %s for node %.*s: %.*s",
                  node->ranges[i], PRINT_VIEW(node->name), PRINT_VIEW(why));
}

/* True if the outcome is known for all of the node's ranges. */
static bool create_routes(struct pass *p, struct node *node)
{
    bool is_known = true;

    for (unsigned i = 0; i < node->n_ranges; i++) {
        const char *subject = sync_print(p->s, CREATE "/%s", node->ranges[i]).data;
        struct cloud_answer answer;
        enum step step = node->has_route[i] ? ANSWERED : next_step(p, subject, &answer);

        is_known = is_known && step == ANSWERED;
        if (step == TO_ASK) {
            ask_create(p, subject, node, i);
        } else if (step == ANSWERED && !node->has_route[i]) {
            node->has_route[i] = answer.is_ok;
            if (!answer.is_ok) {
                refused(p, node, i, answer.why);
            }
        }
    }
    return is_known;
}

static void judge(struct pass *p, struct node *node)
{
    enum verdict verdict = node->n_ranges == 0 ? NOT_LOOKED_AT : HAS_ROUTES;

    for (unsigned i = 0; i < node->n_ranges; i++) {
        verdict = node->has_route[i] ? verdict : LACKS_ROUTES;
    }
    if (verdict != node->verdict) {
        node->verdict = verdict;
        control_queue(p->s, node->name);
    }
}

static void compare(struct pass *p, yyjson_mut_val *routes)
{
    struct node *node;
    bool is_known;
    size_t at = 0;

    while ((node = map_next(&p->all->nodes, &at)) != NULL) {
        memset(node->has_route, 0, sizeof node->has_route);
    }
    JSON_EACH(route, routes) {
        if (is_of_cluster(p->s, kube_json_get_str(route, "destinationCIDR")) &&
            (kube_json_get_bool(route, "blackhole") || !note_route(p, route))) {
            delete_route(p, route);
        }
    }
    if (p->n_asked > 0) {
        return; /* routes that are being deleted may conflict with new ones */
    }
    for (at = 0; (node = map_next(&p->all->nodes, &at)) != NULL;) {
        is_known = create_routes(p, node);
        if (is_known && p->n_asked == 0) {
            judge(p, node);
        }
    }
    if (p->n_calls == CALLS_MAX && p->n_asked == 0 && !p->has_failed) {
        control_again(p->s, 0);
    }
}

static void route_sync(struct control_sync *s, struct kvs_view key)
{
    struct pass p = {.s = s, .all = s->state};
    struct cloud_answer answer;

    if (key.len > 0) {
        sync_node(s, p.all, key);
    } else if (!cloud_answered(s, LIST, &answer)) {
        control_consult(s, LIST, arguments(s));
    } else if (answer.is_ok) {
        compare(&p, kube_json_get(answer.result, "routes"));
    }
}

static const struct control_watch route_watches[] = {
    {"nodes", control_map_self},
    {NULL, NULL},
};

const struct controller cloud_controller_route = {
    .name = "route-controller",
    .watches = route_watches,
    .sync = route_sync,
    .state_size = sizeof(struct routes),
    .state_fini = routes_fini,
    .syncs_max = SYNCS_MAX,
};
