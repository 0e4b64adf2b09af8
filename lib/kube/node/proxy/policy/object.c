#include "kube/node/proxy/policy/object.h"

#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/node/proxy/chain_name.h"

/* Most pods fit into one chunk of this size. */
enum { OBJECT_CHUNK_BYTES = 512 };

const char *policy_direction_name(enum policy_direction direction)
{
    return direction == POLICY_INGRESS ? "ingress" : "egress";
}

static struct kvs_view read_text(yyjson_val *value)
{
    return yyjson_is_str(value) ? view_make(yyjson_get_str(value), yyjson_get_len(value))
                                : view_make("", 0);
}

static struct kvs_view read_member(yyjson_val *object, const char *name)
{
    return read_text(yyjson_obj_get(object, name));
}

static uint16_t read_number(yyjson_val *value)
{
    int64_t number = yyjson_get_sint(value);

    return number > 0 && number <= UINT16_MAX ? (uint16_t)number : 0;
}

static enum proxy_protocol read_protocol(yyjson_val *port)
{
    struct kvs_view name = read_member(port, "protocol");

    return view_equal_str(name, "UDP")    ? PROXY_UDP
           : view_equal_str(name, "SCTP") ? PROXY_SCTP
                                          : PROXY_TCP;
}

static int read_labels(struct arena *arena,
                       yyjson_val *map,
                       const struct kube_label **ret_labels,
                       size_t *ret_n)
{
    struct kube_label *labels = arena_calloc(arena, yyjson_obj_size(map), sizeof *labels);
    yyjson_obj_iter iter = yyjson_obj_iter_with(map);
    yyjson_val *key;
    size_t n = 0;

    if (labels == NULL) {
        return KVS_E_NOMEM;
    }
    while ((key = yyjson_obj_iter_next(&iter)) != NULL) {
        if (arena_copy(arena, read_text(key), &labels[n].key) != 0 ||
            arena_copy(arena, read_text(yyjson_obj_iter_get_val(key)), &labels[n].value) != 0) {
            return KVS_E_NOMEM;
        }
        n++;
    }
    *ret_labels = labels;
    *ret_n = n;
    return 0;
}

/* --- policies --------------------------------------------------------------------------------- */

static int read_selector(yyjson_val *value, struct kube_label_selector *ret_selector)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *copy = doc == NULL ? NULL : yyjson_val_mut_copy(doc, value);
    int err = copy == NULL && value != NULL ? KVS_E_NOMEM
                                            : kube_label_selector_read(copy, ret_selector, NULL);

    if (err == KVS_E_INVALID) {
        *ret_selector = (struct kube_label_selector){.nothing = true};
        err = 0;
    }
    yyjson_mut_doc_free(doc);
    return err;
}

/* Reads a selector as parsable text: "a=b,c in (d,e)". */
static int read_selector_text(struct arena *arena, yyjson_val *value, struct kvs_view *ret_text)
{
    struct kube_label_selector selector;
    BUF(text);
    int err = read_selector(value, &selector);

    if (err != 0) {
        return err;
    }
    kube_label_selector_print(&selector, &text);
    err = text.failed ? KVS_E_NOMEM : arena_copy(arena, buf_view(&text), ret_text);
    kube_label_selector_fini(&selector);
    return err;
}

static int block_read(struct arena *arena, yyjson_val *block, struct policy_peer *peer)
{
    yyjson_val *list = yyjson_obj_get(block, "except");
    struct kube_ip_range *except = arena_calloc(arena, yyjson_arr_size(list), sizeof *except);
    yyjson_arr_iter iter = yyjson_arr_iter_with(list);
    yyjson_val *item;

    if (except == NULL) {
        return KVS_E_NOMEM;
    }
    while ((item = yyjson_arr_iter_next(&iter)) != NULL) {
        peer->n_except += kube_ip_range_parse(read_text(item), &except[peer->n_except]);
    }
    peer->except = except;
    peer->is_block = true;
    return 0;
}

/* Names the nftables set of the pods that the peer selects. */
static int peer_name(struct arena *arena, struct policy_peer *peer)
{
    char name[5 + CHAIN_HASH_MAX + 1] = "pods-";
    BUF(text);
    bool failed;

    buf_append_view(&text, peer->namespace);
    buf_append_str(&text, "\n");
    buf_append_view(&text, peer->namespaces);
    buf_append_str(&text, "\n");
    buf_append_view(&text, peer->pods);
    chain_hash(buf_view(&text), CHAIN_HASH_MAX, name + 5);
    failed = text.failed;
    peer->set = failed ? NULL : arena_strndup(arena, name, sizeof name - 1);
    return peer->set == NULL ? KVS_E_NOMEM : 0;
}

/* `ret_is_one` is false if the peer selects nothing. */
static int peer_read(struct arena *arena,
                     yyjson_val *object,
                     struct kvs_view namespace,
                     struct policy_peer *peer,
                     bool *ret_is_one)
{
    yyjson_val *block = yyjson_obj_get(object, "ipBlock");
    yyjson_val *namespaces = yyjson_obj_get(object, "namespaceSelector");
    yyjson_val *pods = yyjson_obj_get(object, "podSelector");
    int err = 0;

    *ret_is_one = true;
    if (yyjson_is_obj(block)) {
        *ret_is_one = kube_ip_range_parse(read_member(block, "cidr"), &peer->block);
        return block_read(arena, block, peer);
    }
    *ret_is_one = yyjson_is_obj(namespaces) || yyjson_is_obj(pods);
    if (yyjson_is_obj(namespaces)) {
        err = read_selector_text(arena, namespaces, &peer->namespaces);
    } else {
        err = arena_copy(arena, namespace, &peer->namespace);
    }
    if (err == 0 && yyjson_is_obj(pods)) {
        err = read_selector_text(arena, pods, &peer->pods);
    }
    return err != 0 ? err : peer_name(arena, peer);
}

/* A number from `port` to `endPort`, or a name. */
static int port_read(struct arena *arena, yyjson_val *object, struct policy_port *port)
{
    yyjson_val *value = yyjson_obj_get(object, "port");
    uint16_t end = read_number(yyjson_obj_get(object, "endPort"));

    port->protocol = read_protocol(object);
    if (yyjson_is_str(value)) {
        return arena_copy(arena, read_text(value), &port->name);
    }
    port->first = read_number(value);
    port->last = end > port->first ? end : port->first;
    return 0;
}

static int rule_read(struct arena *arena,
                     yyjson_val *object,
                     const char *peers_name,
                     struct kvs_view namespace,
                     struct policy_rule *rule)
{
    yyjson_val *peers = yyjson_obj_get(object, peers_name);
    yyjson_val *ports = yyjson_obj_get(object, "ports");
    struct policy_peer *all = arena_calloc(arena, yyjson_arr_size(peers), sizeof *all);
    struct policy_port *at = arena_calloc(arena, yyjson_arr_size(ports), sizeof *at);
    yyjson_arr_iter iter = yyjson_arr_iter_with(peers);
    yyjson_val *item;
    bool is_one;
    int err = all == NULL || at == NULL ? KVS_E_NOMEM : 0;

    while (err == 0 && (item = yyjson_arr_iter_next(&iter)) != NULL) {
        err = peer_read(arena, item, namespace, &all[rule->n_peers], &is_one);
        rule->n_peers += is_one;
    }
    iter = yyjson_arr_iter_with(ports);
    while (err == 0 && (item = yyjson_arr_iter_next(&iter)) != NULL) {
        err = port_read(arena, item, &at[rule->n_ports++]);
    }
    rule->peers = all;
    rule->ports = at;
    rule->has_any_peer = yyjson_arr_size(peers) == 0;
    rule->has_any_port = yyjson_arr_size(ports) == 0;
    return err;
}

static int policy_read_rules(struct policy *p,
                             yyjson_val *spec,
                             enum policy_direction direction,
                             struct kvs_view namespace)
{
    yyjson_val *list = yyjson_obj_get(spec, policy_direction_name(direction));
    struct policy_rule *rules = arena_calloc(&p->arena, yyjson_arr_size(list), sizeof *rules);
    yyjson_arr_iter iter = yyjson_arr_iter_with(list);
    yyjson_val *item;
    int err = rules == NULL ? KVS_E_NOMEM : 0;

    while (err == 0 && (item = yyjson_arr_iter_next(&iter)) != NULL) {
        err = rule_read(&p->arena, item, direction == POLICY_INGRESS ? "from" : "to", namespace,
                        &rules[p->n_rules[direction]++]);
    }
    p->rules[direction] = rules;
    return err;
}

/* Without policyTypes, a policy applies to ingress, and to egress if it has egress rules. */
static void policy_read_types(struct policy *p, yyjson_val *spec)
{
    yyjson_val *types = yyjson_obj_get(spec, "policyTypes");
    yyjson_arr_iter iter = yyjson_arr_iter_with(types);
    yyjson_val *item;

    if (yyjson_arr_size(types) == 0) {
        p->applies[POLICY_INGRESS] = true;
        p->applies[POLICY_EGRESS] = p->n_rules[POLICY_EGRESS] > 0;
    }
    while ((item = yyjson_arr_iter_next(&iter)) != NULL) {
        p->applies[POLICY_INGRESS] |= yyjson_equals_str(item, "Ingress");
        p->applies[POLICY_EGRESS] |= yyjson_equals_str(item, "Egress");
    }
}

int policy_read(yyjson_val *object, struct kvs_view namespace, struct policy **ret_policy)
{
    yyjson_val *spec = yyjson_obj_get(object, "spec");
    struct policy *p = kvs_calloc(1, sizeof *p);
    int err;

    if (p == NULL) {
        return KVS_E_NOMEM;
    }
    arena_init(&p->arena, 0);
    err = read_selector(yyjson_obj_get(spec, "podSelector"), &p->pods);
    for (int i = 0; i < POLICY_DIRECTION_COUNT && err == 0; i++) {
        err = policy_read_rules(p, spec, (enum policy_direction)i, namespace);
    }
    if (err != 0) {
        policy_free(p);
        return err;
    }
    policy_read_types(p, spec);
    *ret_policy = p;
    return 0;
}

void policy_free(struct policy *policy)
{
    if (policy != NULL) {
        kube_label_selector_fini(&policy->pods);
        arena_fini(&policy->arena);
        kvs_free(policy);
    }
}

/* --- pods ------------------------------------------------------------------------------------- */

static bool pod_has_ended(yyjson_val *status)
{
    struct kvs_view phase = read_member(status, "phase");

    return view_equal_str(phase, "Succeeded") || view_equal_str(phase, "Failed");
}

static int pod_read_ips(struct policy_pod *p, yyjson_val *status)
{
    yyjson_val *list = yyjson_obj_get(status, "podIPs");
    struct kube_ip *ips = arena_calloc(&p->arena, yyjson_arr_size(list) + 1, sizeof *ips);
    yyjson_arr_iter iter = yyjson_arr_iter_with(list);
    yyjson_val *item;

    if (ips == NULL) {
        return KVS_E_NOMEM;
    }
    while ((item = yyjson_arr_iter_next(&iter)) != NULL) {
        p->n_ips += kube_ip_parse(read_member(item, "ip"), &ips[p->n_ips]);
    }
    if (p->n_ips == 0) {
        p->n_ips += kube_ip_parse(read_member(status, "podIP"), &ips[0]);
    }
    p->ips = ips;
    return 0;
}

static size_t count_ports(yyjson_val *containers)
{
    yyjson_arr_iter iter = yyjson_arr_iter_with(containers);
    yyjson_val *container;
    size_t n = 0;

    while ((container = yyjson_arr_iter_next(&iter)) != NULL) {
        n += yyjson_arr_size(yyjson_obj_get(container, "ports"));
    }
    return n;
}

static int pod_read_ports(struct policy_pod *p, yyjson_val *spec)
{
    yyjson_val *const lists[] = {yyjson_obj_get(spec, "containers"),
                                 yyjson_obj_get(spec, "initContainers")};
    struct policy_port *ports =
        arena_calloc(&p->arena, count_ports(lists[0]) + count_ports(lists[1]), sizeof *ports);

    if (ports == NULL) {
        return KVS_E_NOMEM;
    }
    p->ports = ports;
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        yyjson_arr_iter containers = yyjson_arr_iter_with(lists[i]);
        yyjson_val *container;

        while ((container = yyjson_arr_iter_next(&containers)) != NULL) {
            yyjson_arr_iter iter = yyjson_arr_iter_with(yyjson_obj_get(container, "ports"));
            yyjson_val *item;

            while ((item = yyjson_arr_iter_next(&iter)) != NULL) {
                struct policy_port *port = &ports[p->n_ports];

                port->protocol = read_protocol(item);
                port->first = port->last = read_number(yyjson_obj_get(item, "containerPort"));
                if (arena_copy(&p->arena, read_member(item, "name"), &port->name) != 0) {
                    return KVS_E_NOMEM;
                }
                p->n_ports += port->name.len > 0 && port->first != 0;
            }
        }
    }
    return 0;
}

int policy_pod_read(yyjson_val *object, const char *node, struct policy_pod **ret_pod)
{
    yyjson_val *spec = yyjson_obj_get(object, "spec");
    yyjson_val *status = yyjson_obj_get(object, "status");
    struct policy_pod *p = kvs_calloc(1, sizeof *p);
    int err;

    if (p == NULL) {
        return KVS_E_NOMEM;
    }
    arena_init(&p->arena, 0);
    arena_set_chunk(&p->arena, OBJECT_CHUNK_BYTES);
    p->is_host = yyjson_get_bool(yyjson_obj_get(spec, "hostNetwork"));
    err = read_labels(&p->arena, yyjson_ptr_get(object, "/metadata/labels"), &p->labels,
                      &p->n_labels);
    if (err == 0 && !pod_has_ended(status)) {
        p->is_here = view_equal_str(read_member(spec, "nodeName"), node);
        err = pod_read_ips(p, status);
    }
    if (err == 0) {
        err = pod_read_ports(p, spec);
    }
    if (err != 0) {
        policy_pod_free(p);
        return err;
    }
    *ret_pod = p;
    return 0;
}

void policy_pod_free(struct policy_pod *pod)
{
    if (pod != NULL) {
        arena_fini(&pod->arena);
        kvs_free(pod);
    }
}

/* --- namespaces ------------------------------------------------------------------------------- */

int policy_namespace_read(yyjson_val *object, struct policy_namespace **ret_namespace)
{
    struct policy_namespace *ns = kvs_calloc(1, sizeof *ns);

    if (ns == NULL) {
        return KVS_E_NOMEM;
    }
    arena_init(&ns->arena, 0);
    arena_set_chunk(&ns->arena, OBJECT_CHUNK_BYTES);
    if (read_labels(&ns->arena, yyjson_ptr_get(object, "/metadata/labels"), &ns->labels,
                    &ns->n_labels) != 0) {
        policy_namespace_free(ns);
        return KVS_E_NOMEM;
    }
    *ret_namespace = ns;
    return 0;
}

void policy_namespace_free(struct policy_namespace *ns)
{
    if (ns != NULL) {
        arena_fini(&ns->arena);
        kvs_free(ns);
    }
}
