#include "kube/control/controllers/network/endpoint.h"

#include "base/alloc.h"
#include "base/rcbuf.h"
#include "base/search.h"
#include "base/view.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/pods.h"
#include "kube/control/controllers/network/slices.h"
#include "kube/control/controllers/text_id.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/ip.h"

enum { ROOM_MIN = 64, WAYS = 4 };

struct endpoint_port {
    uint64_t id; /* of a pod and a name; 0: free */
    int32_t number;
};

/* What is looked at in a pod each time, though it seldom changes. Views are the item's. */
struct endpoint_pod {
    const struct kube_item *item; /* with this revision it is the same state of the same pod */
    uint64_t revision;
    struct kvs_view ip;
    struct kvs_view node;
    uint64_t id; /* these three as in struct endpoint */
    uint64_t node_id;
    uint64_t sum;
    bool is_finished;
    bool has_subdomain; /* perhaps */
};

struct endpoint_trigger {
    uint64_t revision; /* of the pod that was written last */
    int64_t latest_s;  /* when one became ready, or not */
};

void endpoint_state_fini(void *state)
{
    struct endpoint_state *e = state;
    struct endpoint_trigger *trigger;
    size_t at = 0;

    while ((trigger = map_next(&e->triggers, &at)) != NULL) {
        kvs_free(trigger);
    }
    map_fini(&e->triggers);
    kvs_free(e->ports);
    kvs_free(e->pods);
    service_selectors_fini(state);
}

/* --- the service ------------------------------------------------------------------------------ */

bool service_read(struct control_sync *s, struct kvs_view key, struct service *ret)
{
    struct kvs_view namespace;
    struct kvs_view name;
    yyjson_mut_val *object;
    yyjson_mut_val *spec;

    control_split_key(key, &namespace, &name);
    object = control_get(s, "services", namespace, name);
    spec = kube_json_get(object, "spec");
    if (yyjson_mut_obj_size(kube_json_get(spec, "selector")) == 0 ||
        kube_json_is(spec, "type", "ExternalName")) {
        return false;
    }
    *ret = (struct service){
        .object = object,
        .spec = spec,
        .namespace = namespace,
        .name = name,
        .uid = kube_meta_uid(object),
        .is_headless = kube_json_is(spec, "clusterIP", "None"),
        .is_ipv6 = view_equal_str(
            kube_json_str(yyjson_mut_arr_get_first(kube_json_get(spec, "ipFamilies"))), "IPv6"),
        .publishes_not_ready = kube_json_get_bool(spec, "publishNotReadyAddresses")};
    return true;
}

size_t service_port_count(const struct service *service)
{
    return yyjson_mut_arr_size(kube_json_get(service->spec, "ports"));
}

/* --- ports ------------------------------------------------------------------------------------ */

static int32_t
port_in_container(yyjson_val *container, struct kvs_view name, struct kvs_view protocol)
{
    yyjson_arr_iter iter = yyjson_arr_iter_with(yyjson_obj_get(container, "ports"));
    yyjson_val *port;

    while ((port = yyjson_arr_iter_next(&iter)) != NULL) {
        yyjson_val *has = yyjson_obj_get(port, "protocol");

        if (yyjson_equals_strn(yyjson_obj_get(port, "name"), name.data, name.len) &&
            (has == NULL ? view_equal_str(protocol, "TCP")
                         : yyjson_equals_strn(has, protocol.data, protocol.len))) {
            return (int32_t)yyjson_get_int(yyjson_obj_get(port, "containerPort"));
        }
    }
    return 0;
}

static int32_t port_read(struct control_sync *s,
                         const struct kube_item *pod,
                         struct kvs_view name,
                         struct kvs_view protocol)
{
    struct kvs_view json = kube_item_json(pod);
    yyjson_doc *doc =
        yyjson_read_opts((char *)(uintptr_t)json.data, json.len, 0, kube_json_heap(), NULL);
    yyjson_val *spec = yyjson_obj_get(yyjson_doc_get_root(doc), "spec");
    yyjson_arr_iter iter = yyjson_arr_iter_with(yyjson_obj_get(spec, "containers"));
    yyjson_val *container;
    int32_t number = 0;

    s->edit.failed = s->edit.failed || doc == NULL;
    while (number == 0 && (container = yyjson_arr_iter_next(&iter)) != NULL) {
        number = port_in_container(container, name, protocol);
    }
    iter = yyjson_arr_iter_with(yyjson_obj_get(spec, "initContainers"));
    while (number == 0 && (container = yyjson_arr_iter_next(&iter)) != NULL) {
        if (yyjson_equals_str(yyjson_obj_get(container, "restartPolicy"), "Always")) {
            number = port_in_container(container, name, protocol);
        }
    }
    yyjson_doc_free(doc);
    return number;
}

/* A table for so many pods, empty, or the one that there is. Without memory nothing is remembered.
 */
static void *room_for(void *table, size_t *size, size_t n_pods, size_t slot_size)
{
    size_t wanted = *size == 0 ? ROOM_MIN : *size;
    void *bigger;

    if (n_pods <= *size / 2) {
        return table;
    }
    while (wanted < 4 * n_pods) {
        wanted *= 2;
    }
    bigger = kvs_calloc(wanted, slot_size);
    if (bigger == NULL) {
        return table;
    }
    kvs_free(table);
    *size = wanted;
    return bigger;
}

/* The slot of `id` among WAYS neighbours; if there is none, one to use for it. */
static struct endpoint_port *port_slot(const struct endpoint_state *state, uint64_t id)
{
    size_t at = id >> 8;
    struct endpoint_port *free = NULL;

    for (size_t i = 0; i < WAYS; i++) {
        struct endpoint_port *slot = &state->ports[(at + i) & (state->n_ports - 1)];

        if (slot->id == id) {
            return slot;
        }
        free = free == NULL || slot->id == 0 ? slot : free;
    }
    return free;
}

/* What a service says of a port. */
struct service_port {
    struct kvs_view name; /* of the pod's port; empty: it is `number` */
    struct kvs_view protocol;
    uint64_t id; /* of both */
    int32_t number;
};

struct service_ports {
    struct service_port *items;
    size_t count;
    bool has_names;
};

static int32_t port_of_pod(struct control_sync *s,
                           const struct service_port *port,
                           const struct kube_item *pod,
                           uint64_t pod_id)
{
    struct endpoint_state *state = s->state;
    uint64_t id = (pod_id ^ port->id) | 1;
    struct endpoint_port *slot;

    if (port->name.len == 0) {
        return port->number;
    }
    if (state == NULL || state->n_ports == 0) {
        return port_read(s, pod, port->name, port->protocol);
    }
    slot = port_slot(state, id);
    if (slot->id != id) {
        slot->number = port_read(s, pod, port->name, port->protocol);
        slot->id = s->edit.failed ? 0 : id;
    }
    return slot->number;
}

static struct service_ports ports_of_service(struct control_sync *s, const struct service *service)
{
    yyjson_mut_val *list = kube_json_get(service->spec, "ports");
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(list);
    struct service_ports ports = {
        .items = arena_calloc(s->arena, yyjson_mut_arr_size(list) + 1, sizeof *ports.items)};
    yyjson_mut_val *port;

    s->edit.failed = s->edit.failed || ports.items == NULL;
    while (ports.items != NULL && (port = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        struct service_port *to = &ports.items[ports.count++];

        to->name = kube_json_get_str(port, "targetPort");
        to->protocol = kube_json_get_str(port, "protocol");
        to->protocol = to->protocol.len == 0 ? VIEW_LITERAL("TCP") : to->protocol;
        to->id = text_id_add(text_id(to->name), to->protocol);
        to->number = (int32_t)kube_json_get_int(port, "targetPort", 0);
        if (to->number == 0) {
            to->number = (int32_t)kube_json_get_int(port, "port", 0);
        }
        ports.has_names = ports.has_names || to->name.len > 0;
    }
    return ports;
}

/* `last` (may be NULL), if it is equal: most pods have the same. */
static const int32_t *ports_of_pod(struct control_sync *s,
                                   const struct service_ports *ports,
                                   const struct kube_item *pod,
                                   uint64_t pod_id,
                                   const int32_t *last)
{
    bool is_same = last != NULL;
    int32_t *own;

    for (size_t i = 0; i < ports->count && is_same; i++) {
        is_same = port_of_pod(s, &ports->items[i], pod, pod_id) == last[i];
    }
    if (is_same) {
        return last;
    }
    own = arena_calloc(s->arena, ports->count + 1, sizeof *own);
    s->edit.failed = s->edit.failed || own == NULL;
    for (size_t i = 0; i < ports->count && own != NULL; i++) {
        own[i] = port_of_pod(s, &ports->items[i], pod, pod_id);
    }
    return own;
}

yyjson_mut_val *
endpoint_port(struct control_sync *s, yyjson_mut_val *service_port, int32_t number, bool keep_name)
{
    yyjson_mut_val *port = edit_new(&s->edit);
    struct kvs_view name = kube_json_get_str(service_port, "name");
    struct kvs_view protocol = kube_json_get_str(service_port, "protocol");
    struct kvs_view application = kube_json_get_str(service_port, "appProtocol");

    if (name.len > 0 || keep_name) {
        edit_text(&s->edit, port, "name", name);
    }
    edit_int(&s->edit, port, "port", number);
    edit_text(&s->edit, port, "protocol", protocol.len == 0 ? VIEW_LITERAL("TCP") : protocol);
    if (application.len > 0) {
        edit_text(&s->edit, port, "appProtocol", application);
    }
    return port;
}

/* --- pods ------------------------------------------------------------------------------------- */

static struct kvs_view pod_field(const struct kube_item *pod, struct kvs_view name)
{
    struct kvs_view value = {NULL, 0};

    (void)kube_item_field(pod, name, &value);
    return value;
}

struct kvs_view endpoint_canonical_ip(struct control_sync *s, struct kvs_view ip)
{
    const char *at = ip.data;
    char text[KUBE_IP_TEXT_MAX];
    struct kube_ip parsed;
    bool is_plain = true; /* IPv4 without leading zeros: thousands of pods need no parsing */

    for (size_t i = 0; i + 1 < ip.len && is_plain; i++) {
        is_plain =
            at[i] != ':' && (at[i] != '0' || at[i + 1] == '.' || (i > 0 && at[i - 1] != '.'));
    }
    if (is_plain || !kube_ip_parse(ip, &parsed) ||
        view_equal(ip, view_make(text, kube_ip_print(&parsed, text)))) {
        return ip;
    }
    return sync_print(s, "%s", text);
}

static bool ip_is_v6(struct kvs_view ip)
{
    return ip.len > 0 && memchr(ip.data, ':', ip.len) != NULL;
}

/* The pod's address of a family; most have only one, which need not be searched for. */
static struct kvs_view
pod_ip(struct control_sync *s, const struct kube_item *pod, struct kvs_view ip, bool ipv6)
{
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *item;

    if (ip.len == 0 || ip_is_v6(ip) == ipv6) {
        return ip;
    }
    iter = yyjson_mut_arr_iter_with(
        kube_json_get(kube_json_get(control_read(s, pod), "status"), "podIPs"));
    while ((item = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        ip = endpoint_canonical_ip(s, kube_json_get_str(item, "ip"));
        if (ip.len > 0 && ip_is_v6(ip) == ipv6) {
            return ip;
        }
    }
    return view_make(NULL, 0);
}

/* Pods of a stateful set have names in the domain of their service. */
static struct kvs_view
pod_hostname(struct control_sync *s, const struct service *service, const struct kube_item *pod)
{
    yyjson_mut_val *spec = kube_json_get(control_read(s, pod), "spec");

    return view_equal(kube_json_get_str(spec, "subdomain"), service->name)
               ? kube_json_get_str(spec, "hostname")
               : view_make(NULL, 0);
}

static struct endpoint_pod pod_look(const struct kube_item *pod)
{
    struct kvs_view phase = pod_field(pod, VIEW_LITERAL("status.phase"));
    struct kvs_view ip = pod_field(pod, VIEW_LITERAL("status.podIP"));
    struct kvs_view node = pod_field(pod, VIEW_LITERAL("spec.nodeName"));
    struct kvs_view json = kube_item_json(pod);

    return (struct endpoint_pod){.item = pod,
                                 .revision = pod->revision,
                                 .ip = ip,
                                 .node = node,
                                 .id = slice_endpoint_id(ip, pod->uid),
                                 .node_id = text_id(node),
                                 .sum = text_id_add(text_id(node), pod->name),
                                 .is_finished = view_equal_str(phase, "Succeeded") ||
                                                view_equal_str(phase, "Failed"),
                                 .has_subdomain = view_contains(json, "\"subdomain\":")};
}

/* The same from memory, if it has been looked at: in one of WAYS neighbours. */
static struct endpoint_pod pod_recall(const struct endpoint_state *state,
                                      const struct kube_item *pod)
{
    struct endpoint_pod *old = NULL;

    if (state == NULL || state->n_pods == 0) {
        return pod_look(pod);
    }
    for (size_t i = 0; i < WAYS; i++) {
        struct endpoint_pod *slot = &state->pods[(pod->revision + i) & (state->n_pods - 1)];

        if (slot->item == pod && slot->revision == pod->revision) {
            return *slot;
        }
        old = old == NULL || slot->revision < old->revision ? slot : old;
    }
    *old = pod_look(pod);
    return *old;
}

static void endpoints_make_room(struct endpoint_state *state, size_t n_pods, bool named)
{
    state->pods = room_for(state->pods, &state->n_pods, n_pods, sizeof *state->pods);
    if (named) {
        state->ports = room_for(state->ports, &state->n_ports, n_pods, sizeof *state->ports);
    }
}

size_t endpoints_find(struct control_sync *s,
                      const struct service *service,
                      bool ipv6,
                      bool with_terminating,
                      struct endpoint **ret)
{
    struct kube_item **pods;
    size_t n_pods =
        service_find_pods(s, service->namespace, kube_json_get(service->spec, "selector"), &pods);
    struct endpoint *endpoints = arena_calloc(s->arena, n_pods + 1, sizeof *endpoints);
    const struct service_ports wanted = ports_of_service(s, service);
    const int32_t *ports = NULL;
    size_t n = 0;

    *ret = endpoints;
    if (endpoints == NULL || wanted.items == NULL) {
        s->edit.failed = true;
        return 0;
    }
    if (s->state != NULL) {
        endpoints_make_room(s->state, n_pods, wanted.has_names);
    }
    for (size_t i = 0; i < n_pods && !s->edit.failed; i++) {
        struct endpoint_pod pod = pod_recall(s->state, pods[i]);
        struct kvs_view ip = pod_ip(s, pods[i], endpoint_canonical_ip(s, pod.ip), ipv6);

        if (ip.len == 0 || pod.is_finished ||
            (pods[i]->is_deleting && !with_terminating && !service->publishes_not_ready)) {
            continue;
        }
        ports = ports_of_pod(s, &wanted, pods[i], pod.id, ports);
        endpoints[n++] = (struct endpoint){
            .pod = pods[i],
            .ip = ip,
            .node = pod.node,
            .hostname = pod.has_subdomain ? pod_hostname(s, service, pods[i]) : view_make(NULL, 0),
            .ports = ports,
            .id = ip.data == pod.ip.data ? pod.id : slice_endpoint_id(ip, pods[i]->uid),
            .node_id = pod.node_id,
            .sum = pod.sum};
    }
    return n;
}

yyjson_mut_val *endpoint_target(struct control_sync *s, const struct endpoint *e)
{
    yyjson_mut_val *target = edit_new(&s->edit);

    edit_text(&s->edit, target, "kind", VIEW_LITERAL("Pod"));
    edit_text(&s->edit, target, "namespace", e->pod->namespace);
    edit_text(&s->edit, target, "name", e->pod->name);
    edit_text(&s->edit, target, "uid", e->pod->uid);
    return target;
}

/* --- when it happened ------------------------------------------------------------------------- */

static struct endpoint_trigger *trigger_of(struct control_sync *s, const struct service *service)
{
    struct endpoint_state *state = s->state;
    uint64_t id = text_id_add(text_id(service->namespace), service->name);
    struct endpoint_trigger *trigger = map_get(&state->triggers, id);

    if (trigger == NULL) {
        trigger = kvs_calloc(1, sizeof *trigger);
        if (trigger == NULL || map_put(&state->triggers, id, trigger) != 0) {
            kvs_free(trigger);
            s->edit.failed = true;
            return NULL;
        }
    }
    return trigger;
}

static int64_t earlier(int64_t a_s, int64_t b_s)
{
    return a_s == 0 || (b_s > 0 && b_s < a_s) ? b_s : a_s;
}

int64_t endpoints_trigger_s(struct control_sync *s,
                            const struct service *service,
                            const struct endpoint *endpoints,
                            size_t n)
{
    struct endpoint_trigger *trigger = trigger_of(s, service);
    struct endpoint_trigger next;
    int64_t since_s = 0;

    if (trigger == NULL) {
        return 0;
    }
    if (trigger->revision == 0) {
        since_s = kube_json_get_time(kube_meta_get(service->object), "creationTimestamp");
    }
    next =
        (struct endpoint_trigger){trigger->revision + (trigger->revision == 0), trigger->latest_s};
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        struct pod pod = {.item = (struct kube_item *)(uintptr_t)endpoints[i].pod};

        if (pod.item->revision <= trigger->revision || !pods_learn(s, NULL, &pod, 1)) {
            continue; /* only what has been written since then is read */
        }
        if (pod.facts.ready_s >= trigger->latest_s) {
            since_s = earlier(since_s, pod.facts.ready_s);
        }
        next.latest_s = pod.facts.ready_s > next.latest_s ? pod.facts.ready_s : next.latest_s;
        next.revision = pod.item->revision > next.revision ? pod.item->revision : next.revision;
    }
    *trigger = next;
    return since_s;
}

void endpoints_trigger_forget(struct control_sync *s, struct kvs_view key)
{
    struct endpoint_state *state = s->state;
    struct kvs_view namespace;
    struct kvs_view name;

    control_split_key(key, &namespace, &name);
    kvs_free(map_remove(&state->triggers, text_id_add(text_id(namespace), name)));
}
