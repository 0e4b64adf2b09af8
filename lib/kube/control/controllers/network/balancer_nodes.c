#include "kube/control/controllers/network/balancer_nodes.h"

#include <stdlib.h>
#include <string.h>

#include "base/must.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

#define CONDITION "keelson.io/NodeAddresses"

/* Of one service. Every node has rules for each, and the condition's message lists them. */
enum { ADDRESSES_MAX = 500 };

static const struct {
    const char *port;
    const char *user;
} reserved_ports[] = {
    {"22/TCP", "SSH"},
    {"2379/TCP", "the store"},
    {"2380/TCP", "the store"},
    {"6443/TCP", "the API server"},
    {"6444/TCP", "the API server"},
    {"6445/TCP", "the pod network"},
    {"10250/TCP", "the kubelet"},
    {"10256/TCP", "kube-proxy"},
    {"10257/TCP", "the controller manager"},
    {"10259/TCP", "the scheduler"},
    {"8472/UDP", "the pod network"},
    {"51820/UDP", "the pod network"},
};

struct applicant {
    const struct kube_item *item;
    yyjson_mut_val *object;
    yyjson_mut_val *spec;
    int64_t created_s;
};

struct round {
    struct control_sync *s;
    const struct kube_keymap *nodes;
    struct kube_keymap holders; /* struct applicant by "80/TCP" */
};

bool balancer_node_read(struct balancer_node *node, yyjson_mut_val *object)
{
    const struct balancer_node old = *node;
    struct kube_ip ip;

    *node = (struct balancer_node){.name = old.name};
    JSON_EACH(address, kube_json_get(kube_json_get(object, "status"), "addresses")) {
        if (kube_json_is(address, "type", "InternalIP") &&
            kube_ip_parse(kube_json_get_str(address, "address"), &ip) &&
            !node->has_ip[!ip.is_four]) {
            node->ips[!ip.is_four] = ip;
            node->has_ip[!ip.is_four] = true;
        }
    }
    return memcmp(old.ips, node->ips, sizeof old.ips) != 0;
}

/* --- whose service it is ---------------------------------------------------------------------- */

static yyjson_mut_val *ingress_of(yyjson_mut_val *object)
{
    return kube_json_get(kube_json_get(kube_json_get(object, "status"), "loadBalancer"), "ingress");
}

static struct kvs_view describe(struct control_sync *s, yyjson_mut_val *ingress)
{
    const char *between = "served at ";
    BUF(all);

    JSON_EACH(one, ingress) {
        buf_printf(&all, "%s%.*s", between, PRINT_VIEW(kube_json_get_str(one, "ip")));
        between = ", ";
    }
    return sync_print(s, "%.*s", (int)all.len, all.len > 0 ? (const char *)all.data : "");
}

/* False once another provider has replaced the addresses. */
static bool has_our_addresses(struct control_sync *s, yyjson_mut_val *object)
{
    yyjson_mut_val *condition = condition_find(kube_json_get(object, "status"), CONDITION);

    return condition != NULL &&
           view_equal(kube_json_get_str(condition, "message"), describe(s, ingress_of(object)));
}

static bool has_announcer(yyjson_mut_val *object)
{
    return kube_json_get(kube_meta_annotations(object), ANNOUNCED_BY) != NULL;
}

/* An announced address is from ranges that are no longer configured. */
static bool is_ours(struct control_sync *s, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = kube_json_get(object, "spec");

    return kube_json_is(spec, "type", "LoadBalancer") &&
           kube_json_get_str(spec, "loadBalancerClass").len == 0 &&
           (yyjson_mut_arr_size(ingress_of(object)) == 0 || has_our_addresses(s, object) ||
            has_announcer(object));
}

bool balancer_nodes_release(struct control_sync *s, struct kvs_view key, bool is_enabled)
{
    yyjson_mut_val *object;
    yyjson_mut_val *status;
    struct kvs_view namespace;
    struct kvs_view name;

    control_split_key(key, &namespace, &name);
    object = control_get(s, "services", namespace, name);
    status = kube_json_get(object, "status");
    if (condition_find(status, CONDITION) == NULL || (is_enabled && is_ours(s, object))) {
        return false;
    }
    if (has_our_addresses(s, object)) {
        kube_json_remove(kube_json_get(status, "loadBalancer"), "ingress");
    }
    condition_remove(status, CONDITION);
    (void)control_update(s, "services", "status", object);
    return true;
}

/* --- ports ------------------------------------------------------------------------------------ */

static struct kvs_view port_protocol(yyjson_mut_val *port)
{
    struct kvs_view protocol = kube_json_get_str(port, "protocol");

    return protocol.len > 0 ? protocol : view_str("TCP");
}

static struct kvs_view port_name(struct control_sync *s, yyjson_mut_val *port)
{
    return sync_print(s, "%d/%.*s", (int)kube_json_get_int(port, "port", 0),
                      PRINT_VIEW(port_protocol(port)));
}

/* Takes those of the ports that are free. */
static void ports_claim(struct round *r, struct applicant *a, yyjson_mut_val *ports)
{
    void *old;

    JSON_EACH(port, ports) {
        struct kvs_view name = port_name(r->s, port);

        if (kube_keymap_get(&r->holders, name) == NULL) {
            must(kube_keymap_put(&r->holders, name, a, &old));
        }
    }
}

/* Who needs the port on the nodes; NULL: nobody. The API server may have another port than 6443. */
static const char *port_user(struct control_sync *s, struct kvs_view name, yyjson_mut_val *api)
{
    for (size_t i = 0; i < ARRAY_LEN(reserved_ports); i++) {
        if (view_equal_str(name, reserved_ports[i].port)) {
            return reserved_ports[i].user;
        }
    }
    return api != NULL && view_equal(name, port_name(s, api)) ? "the API server" : NULL;
}

/* False, with the reason in `c`, if the service cannot have one of its ports. */
static bool
ports_are_free(struct round *r, const struct applicant *a, yyjson_mut_val *api, struct condition *c)
{
    JSON_EACH(port, kube_json_get(a->spec, "ports")) {
        struct kvs_view name = port_name(r->s, port);
        const struct applicant *holder = kube_keymap_get(&r->holders, name);
        const char *user = port_user(r->s, name, api);

        if (user != NULL) {
            c->reason = "PortReserved";
            c->message = sync_print(r->s, "port %.*s of the nodes is reserved for %s",
                                    PRINT_VIEW(name), user);
            return false;
        }
        if (holder != NULL && holder != a) {
            c->reason = "PortInUse";
            c->message = sync_print(r->s, "port %.*s of the nodes is in use by service %.*s",
                                    PRINT_VIEW(name), PRINT_VIEW(holder->item->key));
            return false;
        }
    }
    return true;
}

/* --- addresses -------------------------------------------------------------------------------- */

/* The addresses of one service, while they are chosen. */
struct choice {
    struct control_sync *s;
    yyjson_mut_val *ingress;
    yyjson_mut_val *ports;
    bool has_family[2];
    const char *wishes; /* with commas; empty: any address */
};

static struct choice choice_make(struct control_sync *s, const struct applicant *a)
{
    struct kvs_view wishes = kube_json_get_str(kube_meta_annotations(a->object), WANTED);
    struct choice c = {
        .s = s, .ingress = yyjson_mut_arr(s->edit.doc), .ports = yyjson_mut_arr(s->edit.doc)};

    JSON_EACH(one, kube_json_get(a->spec, "ipFamilies")) {
        c.has_family[view_equal_str(kube_json_str(one), "IPv6")] = true;
    }
    c.has_family[0] = c.has_family[0] || !c.has_family[1];
    JSON_EACH(one, kube_json_get(a->spec, "ports")) {
        yyjson_mut_val *port = edit_new(&s->edit);

        edit_int(&s->edit, port, "port", kube_json_get_int(one, "port", 0));
        edit_text(&s->edit, port, "protocol", port_protocol(one));
        edit_push(&s->edit, c.ports, port);
    }
    wishes = wishes.len > 0 ? wishes : kube_json_get_str(a->spec, "loadBalancerIP");
    c.wishes = sync_print(s, "%.*s", PRINT_VIEW(wishes)).data;
    return c;
}

static bool list_has(const char *list, const struct kube_ip *ip)
{
    struct kvs_view item;
    struct kube_ip one;

    while (view_next_item(&list, &item)) {
        if (kube_ip_parse(item, &one) && memcmp(one.bytes, ip->bytes, KUBE_IP_BYTES) == 0) {
            return true;
        }
    }
    return false;
}

static void choice_add(struct choice *c, const struct kube_ip *ip)
{
    struct kube_edit *e = &c->s->edit;
    char text[KUBE_IP_TEXT_MAX];

    if (c->has_family[!ip->is_four] && (c->wishes[0] == '\0' || list_has(c->wishes, ip)) &&
        yyjson_mut_arr_size(c->ingress) < ADDRESSES_MAX) {
        yyjson_mut_val *one = edit_new(e);

        edit_text(e, one, "ip", view_make(text, kube_ip_print(ip, text)));
        edit_text(e, one, "ipMode", VIEW_LITERAL("VIP"));
        edit_copy(e, one, "ports", c->ports);
        edit_push(e, c->ingress, one);
    }
}

/* Collects the eligible nodes that have a ready endpoint of the service. */
static void nodes_with_endpoints(struct round *r, const struct applicant *a, struct kube_keymap *to)
{
    const struct control_filter filter = {.namespace = a->item->namespace, .owner = a->item->uid};
    struct kube_item **slices;
    size_t n = control_find(r->s, "endpointslices", &filter, &slices);
    void *old;

    for (size_t i = 0; i < n; i++) {
        JSON_EACH(one, kube_json_get(control_read(r->s, slices[i]), "endpoints")) {
            struct balancer_node *node =
                kube_keymap_get(r->nodes, kube_json_get_str(one, "nodeName"));

            if (node != NULL &&
                !yyjson_mut_is_false(kube_json_get(kube_json_get(one, "conditions"), "ready"))) {
                must(kube_keymap_put(to, node->name, node, &old));
            }
        }
    }
}

/* Returns the ingress list. If it is empty, `why` explains it. */
static yyjson_mut_val *choose(struct round *r, const struct applicant *a, struct kvs_view *why)
{
    const char *extras = controllers_config(r->s)->load_balancer_extra_addresses;
    bool is_local = kube_json_is(a->spec, "externalTrafficPolicy", "Local");
    struct choice c = choice_make(r->s, a);
    const struct kube_keymap *nodes = r->nodes;
    struct kube_keymap_at at = {0, 0};
    const struct balancer_node *node;
    struct kube_keymap local;
    struct kvs_view item;
    struct kube_ip ip;

    extras = extras != NULL ? extras : "";
    kube_keymap_init(&local);
    if (is_local) {
        nodes_with_endpoints(r, a, &local);
        nodes = &local;
    }
    for (const char *list = extras; nodes->count > 0 && view_next_item(&list, &item);) {
        if (kube_ip_parse(item, &ip)) {
            choice_add(&c, &ip);
        }
    }
    while ((node = kube_keymap_next(nodes, &at, NULL)) != NULL) {
        for (int six = 0; six < 2; six++) {
            if (node->has_ip[six] && !list_has(extras, &node->ips[six])) {
                choice_add(&c, &node->ips[six]);
            }
        }
    }
    *why = is_local && nodes->count == 0
               ? view_str("no eligible node has a ready endpoint (externalTrafficPolicy is Local)")
           : c.wishes[0] != '\0'
               ? sync_print(r->s, "no eligible node has the requested address %.200s", c.wishes)
               : view_str("no eligible node has an address of the service's IP family");
    kube_keymap_fini(&local);
    return c.ingress;
}

/* --- all services ----------------------------------------------------------------------------- */

static void serve(struct round *r, struct applicant *a, yyjson_mut_val *api)
{
    struct control_sync *s = r->s;
    yyjson_mut_val *status = edit_object(&s->edit, a->object, "status");
    struct condition c = {.type = CONDITION, .status = "False", .reason = "NoNodes"};
    yyjson_mut_val *ingress = NULL;
    struct control_effect *effect;

    if (ports_are_free(r, a, api, &c)) {
        ports_claim(r, a, kube_json_get(a->spec, "ports"));
        ingress = choose(r, a, &c.message);
    }
    if (yyjson_mut_arr_size(ingress) > 0) {
        c = (struct condition){CONDITION, "True", "AddressAssigned", describe(s, ingress), NULL};
    } else {
        ingress = NULL;
    }
    if (!has_announcer(a->object) &&
        view_equal(kube_json_get_str(condition_find(status, CONDITION), "message"), c.message) &&
        (ingress == NULL || kube_json_equal(ingress, ingress_of(a->object)))) {
        return;
    }
    kube_json_remove(kube_meta_annotations(a->object), ANNOUNCED_BY);
    edit_copy(&s->edit, edit_object(&s->edit, status, "loadBalancer"), "ingress", ingress);
    condition_put(s, status, &c);
    effect = control_update(s, "services", "status", a->object);
    if (ingress != NULL) {
        control_event_done(s, effect, a->object, c.reason,
                           sync_print(s, "%.900s", (const char *)c.message.data).data);
    } else {
        control_event(s, a->object, "Warning", "AllocationFailed", "%.*s", PRINT_VIEW(c.message));
    }
}

static int applicant_compare(const void *left, const void *right)
{
    const struct applicant *a = left;
    const struct applicant *b = right;

    return a->created_s != b->created_s ? (a->created_s < b->created_s ? -1 : 1)
                                        : view_compare(a->item->key, b->item->key);
}

/* A service keeps the ports that it has. Free ones go to the oldest service that wants them. */
void balancer_nodes_sync(struct control_sync *s, const struct kube_keymap *nodes)
{
    const struct control_filter filter = {.field = "spec.type",
                                          .value = VIEW_LITERAL("LoadBalancer")};
    yyjson_mut_val *api = yyjson_mut_arr_get_first(kube_json_get(
        control_get(s, "endpointslices", view_str("default"), view_str("kubernetes")), "ports"));
    struct round r = {.s = s, .nodes = nodes};
    struct kube_item **items;
    size_t n_items = control_find(s, "services", &filter, &items);
    struct applicant *all = arena_calloc(s->arena, n_items, sizeof *all);
    size_t n = 0;

    for (size_t i = 0; i < n_items; i++) {
        yyjson_mut_val *object = control_read(s, items[i]);

        if (is_ours(s, object)) {
            all[n++] =
                (struct applicant){items[i], object, kube_json_get(object, "spec"),
                                   kube_json_get_time(kube_meta_get(object), "creationTimestamp")};
        }
    }
    qsort(all, n, sizeof *all, applicant_compare);
    kube_keymap_init(&r.holders);
    for (size_t i = 0; i < n; i++) {
        ports_claim(&r, &all[i],
                    kube_json_get(yyjson_mut_arr_get_first(ingress_of(all[i].object)), "ports"));
    }
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        serve(&r, &all[i], api);
    }
    kube_keymap_fini(&r.holders);
}
