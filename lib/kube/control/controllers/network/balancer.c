/* Assigns addresses to LoadBalancer services on bare metal, and chooses the node that announces
 * each on the network:
 *
 *   service --address_pool.h--> status.loadBalancer.ingress, and an annotation with a node's name,
 *                               from which kube-proxy knows that it has to announce the address
 *
 * Without ranges, services can get the nodes' own addresses instead (balancer_nodes.h).
 *
 * Services that have an address from another provider, or a loadBalancerClass, are left alone. */
#include <string.h>

#include "base/alloc.h"
#include "base/must.h"
#include "kube/control/controllers/network/address_pool.h"
#include "kube/control/controllers/network/balancer_nodes.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/text_id.h"
#include "kube/object/meta/balanced.h"
#include "kube/object/meta/behind_nat.h"
#include "kube/object/meta/object_meta.h"

/* No node has this name. */
static const struct kvs_view all_services = VIEW_LITERAL("*");
static const struct kvs_view type_field = VIEW_LITERAL("spec.type");
static const struct kvs_view balanced = VIEW_LITERAL("LoadBalancer");

struct balancer {
    bool is_ready; /* existing assignments have been loaded */
    bool is_off;
    bool has_waiting; /* a service found no address */
    struct address_pool pool;
    struct kube_keymap nodes; /* struct balancer_node */
};

/* The service being synced. */
struct served {
    struct control_sync *s;
    struct balancer *b;
    struct kvs_view key;
    yyjson_mut_val *object;
    yyjson_mut_val *spec;
    struct kube_ip ips[ADDRESSES_MAX]; /* the chosen addresses */
    size_t n;
};

static void balancer_fini(void *state)
{
    struct balancer *b = state;
    struct kube_keymap_at at = {0, 0};
    struct balancer_node *node;

    while ((node = kube_keymap_next(&b->nodes, &at, NULL)) != NULL) {
        kvs_free(node);
    }
    kube_keymap_fini(&b->nodes);
    address_pool_fini(&b->pool);
}

/* --- nodes ------------------------------------------------------------------------------------ */

static bool node_can_announce(const struct kube_item *item, yyjson_mut_val *node)
{
    struct kvs_view value;

    return item != NULL && !item->is_deleting &&
           !kube_item_label(item, VIEW_LITERAL(KUBE_NOT_BALANCED_LABEL), &value) &&
           !kube_item_label(item, VIEW_LITERAL(NAT_LABEL), &value) &&
           condition_is(kube_json_get(node, "status"), "Ready", "True");
}

/* True if the nodes that can announce addresses, or their own addresses, have changed. */
static bool node_note(struct control_sync *s, struct balancer *b, struct kvs_view name)
{
    struct kube_item *item = control_item(s->control, "nodes", view_make("", 0), name);
    yyjson_mut_val *object = control_read(s, item);
    bool can = node_can_announce(item, object);
    struct balancer_node *node = kube_keymap_get(&b->nodes, name);
    void *old;

    if (s->edit.failed || can == (node != NULL)) {
        return !s->edit.failed && can && balancer_node_read(node, object);
    }
    if (!can) {
        kvs_free(kube_keymap_remove(&b->nodes, name));
        return true;
    }
    node = kvs_calloc(1, sizeof *node + name.len);
    memcpy(node + 1, name.data, name.len);
    node->name = view_make(node + 1, name.len);
    (void)balancer_node_read(node, object);
    must(kube_keymap_put(&b->nodes, node->name, node, &old));
    return true;
}

/* True if the service has a ready endpoint on the node. */
static bool has_endpoint(struct served *v, struct kvs_view node)
{
    const struct control_filter filter = {.namespace = kube_meta_namespace(v->object),
                                          .owner = kube_meta_uid(v->object)};
    struct kube_item **slices;
    size_t n_slices = control_find(v->s, "endpointslices", &filter, &slices);

    for (size_t at = 0; at < n_slices; at++) {
        yyjson_mut_val *slice = control_read(v->s, slices[at]);

        JSON_EACH(endpoint, kube_json_get(slice, "endpoints")) {
            yyjson_mut_val *ready = kube_json_get(kube_json_get(endpoint, "conditions"), "ready");

            if (view_equal(kube_json_get_str(endpoint, "nodeName"), node) &&
                !yyjson_mut_is_false(ready)) {
                return true;
            }
        }
    }
    return false;
}

static bool can_announce(struct served *v, struct kvs_view node)
{
    return node.len > 0 && kube_keymap_get(&v->b->nodes, node) != NULL &&
           (!kube_json_is(v->spec, "externalTrafficPolicy", "Local") || has_endpoint(v, node));
}

/* Keeps the current node while it is eligible. Otherwise chooses by a hash of the service, to
 * spread the load. Empty if no node is eligible. */
static struct kvs_view choose_node(struct served *v, struct kvs_view present)
{
    size_t n = v->b->nodes.count;
    size_t first = n == 0 ? 0 : text_id(v->key) % n;
    struct kube_keymap_at at = {0, 0};
    struct kvs_view chosen = {"", 0};
    const struct balancer_node *node;

    if (can_announce(v, present)) {
        return present;
    }
    for (size_t i = 0; (node = kube_keymap_next(&v->b->nodes, &at, NULL)) != NULL; i++) {
        if ((chosen.len == 0 || i == first) && can_announce(v, node->name)) {
            chosen = node->name;
        }
    }
    return chosen;
}

/* --- addresses -------------------------------------------------------------------------------- */

/* Reads the addresses in the status, one for each family. */
static size_t read_ingress(yyjson_mut_val *object, struct kube_ip ips[ADDRESSES_MAX])
{
    yyjson_mut_val *ingress =
        kube_json_get(kube_json_get(kube_json_get(object, "status"), "loadBalancer"), "ingress");
    size_t count = 0;

    JSON_EACH(one, ingress) {
        count += count < ADDRESSES_MAX && kube_ip_parse(kube_json_get_str(one, "ip"), &ips[count]);
    }
    return count;
}

static struct kvs_view annotation(yyjson_mut_val *object, const char *name)
{
    return kube_json_get_str(kube_json_get(kube_json_get(object, "metadata"), "annotations"), name);
}

static bool has_ingress(yyjson_mut_val *object)
{
    yyjson_mut_val *balancer = kube_json_get(kube_json_get(object, "status"), "loadBalancer");

    return yyjson_mut_arr_size(kube_json_get(balancer, "ingress")) > 0;
}

/* True if this controller manages the service: it has no address, one from the pool, or one that
 * was assigned when the ranges were different. */
static bool is_ours(const struct balancer *b, yyjson_mut_val *object, struct kvs_view key)
{
    struct kube_ip ips[ADDRESSES_MAX];
    size_t n = read_ingress(object, ips);

    return kube_json_get_str(kube_json_get(object, "spec"), "loadBalancerClass").len == 0 &&
           (!has_ingress(object) ||
            (n > 0 && (address_pool_has(&b->pool, ips) ||
                       view_equal(address_pool_holder(&b->pool, ips), key))));
}

/* Loads existing assignments and the nodes, before the first address is assigned. */
static void balancer_begin(struct control_sync *s, struct balancer *b)
{
    const struct control_filter services = {.field = "spec.type", .value = balanced};
    const struct control_filter all = {.field = NULL};
    const char *ranges = controllers_config(s)->load_balancer_ranges;
    struct kvs_error error;
    struct kube_item **items;
    size_t n;

    if (ranges != NULL && address_pool_init(&b->pool, ranges, &error) != 0) {
        s->edit.failed = true;
        return;
    }
    n = ranges != NULL ? control_find(s, "services", &services, &items) : 0;
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        yyjson_mut_val *object = control_read(s, items[i]);
        struct kvs_view key =
            sync_print(s, "%.*s/%.*s", PRINT_VIEW(items[i]->namespace), PRINT_VIEW(items[i]->name));
        struct kube_ip ips[ADDRESSES_MAX];
        size_t n_ips = read_ingress(object, ips);
        bool was_ours = n_ips > 0 && (annotation(object, ANNOUNCED_BY).len > 0 ||
                                      address_pool_has(&b->pool, ips));

        if (was_ours) {
            address_pool_assign(&b->pool, key, ips, n_ips);
        }
    }
    n = control_find(s, "nodes", &all, &items);
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        (void)node_note(s, b, items[i]->name);
    }
    b->is_ready = !s->edit.failed;
    if (!b->is_ready) {
        balancer_fini(b);
    }
}

/* Queues all LoadBalancer services. */
static void queue_all(struct control_sync *s)
{
    const struct control_filter services = {.field = "spec.type", .value = balanced};
    struct kube_item **items;
    size_t n = control_find(s, "services", &services, &items);

    for (size_t i = 0; i < n; i++) {
        struct kvs_view key =
            sync_print(s, "%.*s/%.*s", PRINT_VIEW(items[i]->namespace), PRINT_VIEW(items[i]->name));

        control_queue(s, key);
    }
}

static void release(struct control_sync *s, struct balancer *b, struct kvs_view key)
{
    if (address_pool_release(&b->pool, key) && b->has_waiting) {
        b->has_waiting = false;
        queue_all(s);
    }
}

/* The address that the service requests in this family. False if there is none. */
static bool find_wish(struct served *v, bool is_four, struct kube_ip *ret_ip)
{
    struct kvs_view texts[] = {annotation(v->object, WANTED),
                               kube_json_get_str(v->spec, "loadBalancerIP")};

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        const char *list = sync_print(v->s, "%.*s", PRINT_VIEW(texts[i])).data;
        struct kvs_view item;

        while (view_next_item(&list, &item)) {
            if (kube_ip_parse(item, ret_ip) && ret_ip->is_four == is_four) {
                return true;
            }
        }
    }
    return false;
}

static bool can_have(struct served *v, const struct kube_ip *ip)
{
    struct kvs_view holder = address_pool_holder(&v->b->pool, ip);

    return address_pool_has(&v->b->pool, ip) && (holder.len == 0 || view_equal(holder, v->key));
}

static void refuse(struct served *v, struct kvs_view why)
{
    v->b->has_waiting = true;
    control_event(v->s, v->object, "Warning", "AllocationFailed", "%.*s", PRINT_VIEW(why));
}

/* Explains why the requested address is unavailable. */
static struct kvs_view say_why_not(struct served *v, const struct kube_ip *ip)
{
    char text[KUBE_IP_TEXT_MAX];

    (void)kube_ip_print(ip, text);
    return address_pool_has(&v->b->pool, ip)
               ? sync_print(v->s, "%s is in use by service %.*s", text,
                            PRINT_VIEW(address_pool_holder(&v->b->pool, ip)))
               : sync_print(v->s, "%s is not in the range for load balancers: %s", text,
                            controllers_config(v->s)->load_balancer_ranges);
}

/* Chooses an address of one family: the requested one, the current one, or the first free one. */
static void choose_address(struct served *v, bool is_four)
{
    struct kube_ip held[ADDRESSES_MAX];
    size_t n_held = address_pool_held(&v->b->pool, v->key, held);
    struct kube_ip ip;
    bool has_wish = find_wish(v, is_four, &ip);

    if (has_wish && can_have(v, &ip)) {
        v->ips[v->n++] = ip;
        return;
    }
    if (has_wish) {
        refuse(v, say_why_not(v, &ip));
    }
    for (size_t i = 0; i < n_held; i++) {
        if (held[i].is_four == is_four && can_have(v, &held[i])) {
            v->ips[v->n++] = held[i];
            return;
        }
    }
    if (!has_wish && address_pool_find(&v->b->pool, is_four, &ip)) {
        v->ips[v->n++] = ip;
    } else if (!has_wish) {
        refuse(v, sync_print(v->s, "no address is free in the range for load balancers: %s",
                             controllers_config(v->s)->load_balancer_ranges));
    }
}

/* Skips a family that has no range, unless it is the service's only family. */
static void choose_addresses(struct served *v)
{
    yyjson_mut_val *families = kube_json_get(v->spec, "ipFamilies");
    yyjson_mut_val *family;
    size_t i;
    size_t n;

    yyjson_mut_arr_foreach(families, i, n, family)
    {
        bool is_four = !view_equal_str(kube_json_str(family), "IPv6");

        if (v->n < ADDRESSES_MAX && (n == 1 || address_pool_has_family(&v->b->pool, is_four))) {
            choose_address(v, is_four);
        }
    }
    if (n == 0) {
        choose_address(v, true);
    }
}

/* --- patches ---------------------------------------------------------------------------------- */

/* The resourceVersion is a precondition: another provider may have written first. */
static yyjson_mut_val *begin_patch(struct served *v, struct kvs_view node)
{
    struct kube_edit *e = &v->s->edit;
    yyjson_mut_val *patch = edit_new(e);
    yyjson_mut_val *metadata = edit_object(e, patch, "metadata");
    yyjson_mut_val *annotations;

    edit_text(e, metadata, "resourceVersion", kube_meta_resource_version(v->object));
    annotations = edit_object(e, metadata, "annotations");
    if (node.len > 0) {
        edit_text(e, annotations, ANNOUNCED_BY, node);
    } else {
        edit_put(e, annotations, ANNOUNCED_BY, yyjson_mut_null(e->doc));
    }
    return patch;
}

static struct control_effect *write_patch(struct served *v, yyjson_mut_val *patch)
{
    return control_patch(v->s, "services", "status", kube_meta_namespace(v->object),
                         kube_meta_name(v->object), patch);
}

static void put_ingress(struct served *v, yyjson_mut_val *patch)
{
    struct kube_edit *e = &v->s->edit;
    yyjson_mut_val *balancer = edit_object(e, edit_object(e, patch, "status"), "loadBalancer");
    yyjson_mut_val *ingress = v->n > 0 ? yyjson_mut_arr(e->doc) : yyjson_mut_null(e->doc);

    for (size_t i = 0; i < v->n; i++) {
        yyjson_mut_val *one = edit_new(e);
        char text[KUBE_IP_TEXT_MAX];
        size_t len = kube_ip_print(&v->ips[i], text);

        edit_text(e, one, "ip", view_make(text, len));
        edit_text(e, one, "ipMode", VIEW_LITERAL("VIP"));
        edit_push(e, ingress, one);
    }
    edit_put(e, balancer, "ingress", ingress);
}

static bool has_changed(const struct served *v)
{
    struct kube_ip now[ADDRESSES_MAX];
    bool is_same = read_ingress(v->object, now) == v->n && (v->n > 0 || !has_ingress(v->object));

    for (size_t i = 0; i < v->n && is_same; i++) {
        is_same = memcmp(now[i].bytes, v->ips[i].bytes, sizeof now[i].bytes) == 0;
    }
    return !is_same;
}

/* "192.0.2.10 and 2001:db8::10 announced by node-1" */
static struct kvs_view describe(struct served *v, struct kvs_view node)
{
    char texts[ADDRESSES_MAX][KUBE_IP_TEXT_MAX] = {"", ""};

    for (size_t i = 0; i < v->n; i++) {
        (void)kube_ip_print(&v->ips[i], texts[i]);
    }
    return sync_print(v->s, "%s%s%s%s%.*s", texts[0], v->n > 1 ? " and " : "", texts[1],
                      node.len > 0 ? " announced by node " : ": no node can announce it now",
                      PRINT_VIEW(node));
}

/* --- syncs ------------------------------------------------------------------------------------ */

static void serve(struct served *v)
{
    struct kvs_view present = annotation(v->object, ANNOUNCED_BY);
    struct kvs_view node = {"", 0};
    bool is_new;

    choose_addresses(v);
    if (v->n == 0) {
        release(v->s, v->b, v->key);
    } else {
        address_pool_assign(&v->b->pool, v->key, v->ips, v->n);
        node = choose_node(v, present);
    }
    is_new = has_changed(v);
    if (!v->s->edit.failed && (is_new || !view_equal(node, present))) {
        yyjson_mut_val *patch = begin_patch(v, node);
        struct control_effect *e;

        put_ingress(v, patch);
        e = write_patch(v, patch);
        if (v->n > 0) {
            control_event_done(v->s, e, v->object, is_new ? "AddressAssigned" : "AnnouncerChanged",
                               describe(v, node).data);
        }
    }
}

/* Cleans up a service that this controller does not manage, or no longer. Another provider's status
 * is kept. */
static void leave(struct served *v, bool was_ours)
{
    bool has_address = was_ours && has_ingress(v->object);
    yyjson_mut_val *patch;

    release(v->s, v->b, v->key);
    if (has_address || annotation(v->object, ANNOUNCED_BY).len > 0) {
        patch = begin_patch(v, view_make("", 0));
        if (has_address) {
            put_ingress(v, patch);
        }
        (void)write_patch(v, patch);
    }
}

static void sync_service(struct control_sync *s, struct balancer *b, struct kvs_view key)
{
    struct served v = {.s = s, .b = b, .key = key};
    struct kvs_view namespace;
    struct kvs_view name;

    control_split_key(key, &namespace, &name);
    v.object = control_get(s, "services", namespace, name);
    v.spec = kube_json_get(v.object, "spec");
    if (v.object == NULL) {
        release(s, b, key);
    } else if (b->is_off) {
        leave(&v, annotation(v.object, ANNOUNCED_BY).len > 0);
    } else if (!is_ours(b, v.object, key)) {
        leave(&v, false);
    } else if (kube_json_is(v.spec, "type", "LoadBalancer")) {
        serve(&v);
    } else {
        leave(&v, true);
    }
}

static void balancer_sync(struct control_sync *s, struct kvs_view key)
{
    const struct controllers_config *config = controllers_config(s);
    bool has_ranges = config->load_balancer_ranges != NULL;
    bool is_at_nodes = !has_ranges && config->load_balancer_node_addresses;
    bool is_service = memchr(key.data, '/', key.len) != NULL;
    struct balancer *b = s->state;
    bool is_released;

    b->is_off = !has_ranges && !is_at_nodes;
    if (!b->is_off && !b->is_ready) {
        balancer_begin(s, b);
    }
    /* After a release, the pool sees the service again when the write arrives. */
    is_released = is_service && balancer_nodes_release(s, key, is_at_nodes);
    if (s->edit.failed || (is_released && !is_at_nodes)) {
        return;
    }
    if (is_at_nodes && view_equal(key, all_services)) {
        balancer_nodes_sync(s, &b->nodes);
    } else if (is_at_nodes && (is_service || node_note(s, b, key))) {
        control_queue(s, all_services);
    } else if (is_service) {
        sync_service(s, b, key);
    } else if (has_ranges && node_note(s, b, key)) {
        queue_all(s);
    }
}

static bool is_balanced(const struct kube_item *item)
{
    struct kvs_view type;

    return item != NULL && kube_item_field(item, type_field, &type) && view_equal(type, balanced);
}

/* The type may have changed while the controller was not running. */
static void
map_service(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    const struct balancer *b = control_map_state(m);

    if (!b->is_off && (old == NULL || is_balanced(old) || is_balanced(now))) {
        control_map_self(m, old, now);
    }
}

static void
map_node(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    if (!((const struct balancer *)control_map_state(m))->is_off) {
        control_map_self(m, old, now);
    }
}

/* Endpoints decide where a service with the traffic policy Local can be announced. */
static void
map_slice(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    const struct kube_item *item = now != NULL ? now : old;
    struct kvs_view service;

    if (!((const struct balancer *)control_map_state(m))->is_off &&
        kube_item_label(item, VIEW_LITERAL("kubernetes.io/service-name"), &service) &&
        is_balanced(control_item(control_map_control(m), "services", item->namespace, service))) {
        control_map_owner(m, "Service", old, now);
    }
}

static const struct control_watch balancer_watches[] = {
    {"services", map_service},
    {"nodes", map_node},
    {"endpointslices", map_slice},
    {NULL, NULL},
};

const struct controller controller_balancer = {
    .name = "service-controller",
    .watches = balancer_watches,
    .sync = balancer_sync,
    .state_size = sizeof(struct balancer),
    .state_fini = balancer_fini,
};
