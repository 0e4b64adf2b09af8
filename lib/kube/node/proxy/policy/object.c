#include "kube/node/proxy/policy/object.h"

#include "base/alloc.h"
#include "base/must.h"
#include "base/view.h"
#include "kube/node/proxy/chain_name.h"
#include "kube/object/json/fields.h"

/* Most pods fit into one chunk of this size. */
enum { OBJECT_CHUNK_BYTES = 512 };

const char *policy_direction_name(enum policy_direction direction)
{
    return direction == POLICY_INGRESS ? "ingress" : "egress";
}

/* The object as a tree whose fields can be read by checked names. It lives in `scratch`. */
static yyjson_mut_val *tree_of(yyjson_val *object, struct arena *scratch)
{
    const yyjson_alc memory = kube_json_arena(scratch);

    return yyjson_val_mut_copy(kube_json_new(&memory), object);
}

static uint16_t read_number(struct field_int value)
{
    int64_t number = field_int(value, 0);

    return number > 0 && number <= UINT16_MAX ? (uint16_t)number : 0;
}

static enum proxy_protocol read_protocol(struct kvs_view name)
{
    return view_equal_str(name, "UDP")    ? PROXY_UDP
           : view_equal_str(name, "SCTP") ? PROXY_SCTP
                                          : PROXY_TCP;
}

static const struct kube_label *
read_labels(struct arena *arena, struct field_map map, size_t *ret_n)
{
    struct kube_label *labels = arena_calloc(arena, yyjson_mut_obj_size(map.json), sizeof *labels);

    JSON_EACH_KEY(key, map.json) {
        labels[(*ret_n)++] =
            (struct kube_label){arena_dup(arena, kube_json_str(key)),
                                arena_dup(arena, kube_json_str(yyjson_mut_obj_iter_get_val(key)))};
    }
    return labels;
}

/* --- policies --------------------------------------------------------------------------------- */

static void read_selector(struct metav1_label_selector value,
                          struct kube_label_selector *ret_selector)
{
    if (kube_label_selector_read(value.json, ret_selector, NULL) != 0) {
        *ret_selector = (struct kube_label_selector){.nothing = true};
    }
}

/* Reads a selector as parsable text: "a=b,c in (d,e)". */
static struct kvs_view read_selector_text(struct arena *arena, struct metav1_label_selector value)
{
    struct kube_label_selector selector;
    BUF(text);

    read_selector(value, &selector);
    kube_label_selector_print(&selector, &text);
    kube_label_selector_fini(&selector);
    return arena_dup(arena, buf_view(&text));
}

static bool
block_read(struct arena *arena, struct networkingv1_ip_block block, struct policy_peer *peer)
{
    struct field_text_items list = FIELD(block, except);
    struct kube_ip_range *except =
        arena_calloc(arena, yyjson_mut_arr_size(list.json), sizeof *except);

    ITEMS_EACH(item, list) {
        peer->n_except += kube_ip_range_parse(field_text(item), &except[peer->n_except]);
    }
    peer->except = except;
    peer->is_block = true;
    return kube_ip_range_parse(FIELD_TEXT(block, cidr), &peer->block);
}

/* Names the nftables set of the pods that the peer selects. */
static void peer_name(struct arena *arena, struct policy_peer *peer)
{
    char name[5 + CHAIN_HASH_MAX + 1] = "pods-";
    BUF(text);

    buf_append_view(&text, peer->namespace);
    buf_append_str(&text, "\n");
    buf_append_view(&text, peer->namespaces);
    buf_append_str(&text, "\n");
    buf_append_view(&text, peer->pods);
    chain_hash(buf_view(&text), CHAIN_HASH_MAX, name + 5);
    peer->set = arena_strndup(arena, name, sizeof name - 1);
}

/* False if the peer selects nothing. */
static bool peer_read(struct arena *arena,
                      struct networkingv1_network_policy_peer object,
                      struct kvs_view namespace,
                      struct policy_peer *peer)
{
    struct metav1_label_selector namespaces = FIELD(object, namespaceSelector);
    struct metav1_label_selector pods = FIELD(object, podSelector);

    *peer = (struct policy_peer){0};
    if (yyjson_mut_is_obj(FIELD(object, ipBlock).json)) {
        return block_read(arena, FIELD(object, ipBlock), peer);
    }
    if (yyjson_mut_is_obj(namespaces.json)) {
        peer->namespaces = read_selector_text(arena, namespaces);
    } else {
        peer->namespace = arena_dup(arena, namespace);
    }
    if (yyjson_mut_is_obj(pods.json)) {
        peer->pods = read_selector_text(arena, pods);
    }
    peer_name(arena, peer);
    return yyjson_mut_is_obj(namespaces.json) || yyjson_mut_is_obj(pods.json);
}

/* A number from `port` to `endPort`, or a name. */
static void port_read(struct arena *arena,
                      struct networkingv1_network_policy_port object,
                      struct policy_port *port)
{
    yyjson_mut_val *value = FIELD(object, port).json;
    uint16_t end = read_number(FIELD(object, endPort));

    port->protocol = read_protocol(FIELD_TEXT(object, protocol));
    if (yyjson_mut_is_str(value)) {
        port->name = arena_dup(arena, kube_json_str(value));
        return;
    }
    port->first = read_number(JSON_AS(field_int, value));
    port->last = end > port->first ? end : port->first;
}

static struct policy_rule rule_read(struct arena *arena,
                                    struct networkingv1_network_policy_peer_items peers,
                                    struct networkingv1_network_policy_port_items ports,
                                    struct kvs_view namespace)
{
    struct policy_peer *all = arena_calloc(arena, yyjson_mut_arr_size(peers.json), sizeof *all);
    struct policy_port *at = arena_calloc(arena, yyjson_mut_arr_size(ports.json), sizeof *at);
    struct policy_rule rule = {.peers = all,
                               .ports = at,
                               .has_any_peer = yyjson_mut_arr_size(peers.json) == 0,
                               .has_any_port = yyjson_mut_arr_size(ports.json) == 0};

    ITEMS_EACH(peer, peers) {
        rule.n_peers += peer_read(arena, peer, namespace, &all[rule.n_peers]);
    }
    ITEMS_EACH(port, ports) {
        port_read(arena, port, &at[rule.n_ports++]);
    }
    return rule;
}

static void policy_read_rules(struct policy *p,
                              struct networkingv1_network_policy_spec spec,
                              struct kvs_view namespace)
{
    struct policy_rule *in =
        arena_calloc(&p->arena, yyjson_mut_arr_size(FIELD(spec, ingress).json), sizeof *in);
    struct policy_rule *out =
        arena_calloc(&p->arena, yyjson_mut_arr_size(FIELD(spec, egress).json), sizeof *out);

    FIELD_EACH(rule, spec, ingress) {
        in[p->n_rules[POLICY_INGRESS]++] =
            rule_read(&p->arena, FIELD(rule, from), FIELD(rule, ports), namespace);
    }
    FIELD_EACH(rule, spec, egress) {
        out[p->n_rules[POLICY_EGRESS]++] =
            rule_read(&p->arena, FIELD(rule, to), FIELD(rule, ports), namespace);
    }
    p->rules[POLICY_INGRESS] = in;
    p->rules[POLICY_EGRESS] = out;
}

/* Without policyTypes, a policy applies to ingress, and to egress if it has egress rules. */
static void policy_read_types(struct policy *p, struct field_text_items types)
{
    if (yyjson_mut_arr_size(types.json) == 0) {
        p->applies[POLICY_INGRESS] = true;
        p->applies[POLICY_EGRESS] = p->n_rules[POLICY_EGRESS] > 0;
    }
    ITEMS_EACH(type, types) {
        p->applies[POLICY_INGRESS] |= field_is(type, "Ingress");
        p->applies[POLICY_EGRESS] |= field_is(type, "Egress");
    }
}

struct policy *policy_read(yyjson_val *object, struct kvs_view namespace)
{
    ARENA(scratch);
    struct networkingv1_network_policy policy = {.json = tree_of(object, &scratch)};
    struct policy *p = kvs_calloc(1, sizeof *p);

    read_selector(FIELD(policy, spec, podSelector), &p->pods);
    policy_read_rules(p, FIELD(policy, spec), namespace);
    policy_read_types(p, FIELD(policy, spec, policyTypes));
    return p;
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

static bool pod_has_ended(struct corev1_pod_status status)
{
    struct kvs_view phase = FIELD_TEXT(status, phase);

    return view_equal_str(phase, "Succeeded") || view_equal_str(phase, "Failed");
}

static void pod_read_ips(struct policy_pod *p, struct corev1_pod_status status)
{
    struct corev1_pod_ip_items list = FIELD(status, podIPs);
    struct kube_ip *ips = arena_calloc(&p->arena, yyjson_mut_arr_size(list.json) + 1, sizeof *ips);

    ITEMS_EACH(item, list) {
        p->n_ips += kube_ip_parse(FIELD_TEXT(item, ip), &ips[p->n_ips]);
    }
    if (p->n_ips == 0) {
        p->n_ips += kube_ip_parse(FIELD_TEXT(status, podIP), &ips[0]);
    }
    p->ips = ips;
}

static size_t count_ports(struct corev1_container_items containers)
{
    size_t n = 0;

    ITEMS_EACH(container, containers) {
        n += yyjson_mut_arr_size(FIELD(container, ports).json);
    }
    return n;
}

static void pod_read_ports(struct policy_pod *p, struct corev1_pod_spec spec)
{
    const struct corev1_container_items lists[] = {FIELD(spec, containers),
                                                   FIELD(spec, initContainers)};
    struct policy_port *ports =
        arena_calloc(&p->arena, count_ports(lists[0]) + count_ports(lists[1]), sizeof *ports);

    p->ports = ports;
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        ITEMS_EACH(container, lists[i]) {
            FIELD_EACH(item, container, ports) {
                struct policy_port *port = &ports[p->n_ports];

                port->protocol = read_protocol(FIELD_TEXT(item, protocol));
                port->first = port->last = read_number(FIELD(item, containerPort));
                port->name = arena_dup(&p->arena, FIELD_TEXT(item, name));
                p->n_ports += port->name.len > 0 && port->first != 0;
            }
        }
    }
}

struct policy_pod *policy_pod_read(yyjson_val *object, const char *node)
{
    ARENA(scratch);
    struct corev1_pod pod = {.json = tree_of(object, &scratch)};
    struct policy_pod *p = kvs_calloc(1, sizeof *p);

    arena_set_chunk(&p->arena, OBJECT_CHUNK_BYTES);
    p->is_host = FIELD_IS_TRUE(pod, spec, hostNetwork);
    p->labels = read_labels(&p->arena, FIELD(pod, metadata, labels), &p->n_labels);
    if (!pod_has_ended(FIELD(pod, status))) {
        p->is_here = field_is(FIELD(pod, spec, nodeName), node);
        pod_read_ips(p, FIELD(pod, status));
    }
    pod_read_ports(p, FIELD(pod, spec));
    return p;
}

void policy_pod_free(struct policy_pod *pod)
{
    if (pod != NULL) {
        arena_fini(&pod->arena);
        kvs_free(pod);
    }
}

/* --- namespaces ------------------------------------------------------------------------------- */

struct policy_namespace *policy_namespace_read(yyjson_val *object)
{
    ARENA(scratch);
    struct corev1_namespace namespace = {.json = tree_of(object, &scratch)};
    struct policy_namespace *ns = kvs_calloc(1, sizeof *ns);

    arena_set_chunk(&ns->arena, OBJECT_CHUNK_BYTES);
    ns->labels = read_labels(&ns->arena, FIELD(namespace, metadata, labels), &ns->n_labels);
    return ns;
}

void policy_namespace_free(struct policy_namespace *ns)
{
    if (ns != NULL) {
        arena_fini(&ns->arena);
        kvs_free(ns);
    }
}
