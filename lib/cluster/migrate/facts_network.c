/* The facts that this machine finds by sending packets: TCP ports that accept a connection, and
 * names that the cluster's DNS resolves. */
#include "cluster/doctor/probe.h"
#include "cluster/installed/machine/address.h"
#include "cluster/migrate/facts.h"
#include "cluster/migrate/options.h"
#include "cluster/plan/plan.h"
#include "cluster/script/address_text.h"

enum { PROBE_MS = 3000, PROBES_AT_ONCE = 500, DNS_PORT = 53 };

/* Sets `problem` in each fact that gets no good answer. */
static void probe_facts(yyjson_mut_val *facts, enum probe_kind kind)
{
    size_t n = yyjson_mut_arr_size(facts);
    struct probe *probes = scratch_alloc((n + 1) * sizeof *probes);

    JSON_EACH(fact, facts) {
        size_t i = JSON_INDEX(fact);

        probes[i] = (struct probe){
            .next = i + 1 < n && (i + 1) % PROBES_AT_ONCE != 0 ? &probes[i + 1] : NULL,
            .kind = kind,
            .addresses = {json_str(fact, "address")},
            .port = (unsigned)kube_json_get_int(fact, "port", DNS_PORT),
            .query = json_str(fact, "name")};
    }
    for (size_t i = 0; i < n; i += PROBES_AT_ONCE) {
        (void)probe_run(&probes[i], PROBE_MS);
    }
    JSON_EACH(fact, facts) {
        const char *error = probes[JSON_INDEX(fact)].error;

        json_set(fact, "problem", error != NULL ? yyjson_mut_str(json_doc(), error) : NULL);
    }
}

static void keep_answered(yyjson_mut_val *tried, enum probe_kind kind, yyjson_mut_val *facts)
{
    probe_facts(tried, kind);
    for (yyjson_mut_val *fact; (fact = yyjson_mut_arr_remove_first(tried)) != NULL;) {
        (void)(json_find(fact, "problem") != NULL || yyjson_mut_arr_append(facts, fact));
    }
}

/* --- addresses -------------------------------------------------------------------------------- */

struct port_search {
    yyjson_mut_val *tried;
    struct kube_keymap index;
    yyjson_mut_val *own;   /* this machine's addresses */
    yyjson_mut_val *nodes; /* and those of the others */
};

static void try_port(struct port_search *s, const char *address, int64_t port, const char *owner)
{
    yyjson_mut_val *fact;

    if (port == 0 || !address_is_valid(address)) {
        return;
    }
    fact = facts_add(s->tried, &s->index, textf("%s:%lld", address_host(address), (long long)port));
    if (json_find(fact, "owner") == NULL) {
        json_set_str(fact, "owner", owner);
        json_set_str(fact, "address", address);
        json_set(fact, "port", yyjson_mut_sint(json_doc(), port));
    }
}

static void
try_at(struct port_search *s, yyjson_mut_val *addresses, int64_t port, const char *owner)
{
    JSON_EACH(address, addresses) {
        try_port(s, json_str(address, ""), port, owner);
    }
}

static void try_service(struct port_search *s, struct corev1_service service)
{
    const char *owner = textf("the service %s", facts_name_of(service.json));

    FIELD_EACH(port, service, spec, ports) {
        int64_t number = field_int(FIELD(port, port), 0);

        if (!field_is(FIELD(port, protocol), "TCP")) {
            continue;
        }
        try_at(s, FIELD(service, spec, clusterIPs).json, number, owner);
        try_at(s, FIELD(service, spec, externalIPs).json, number, owner);
        FIELD_EACH(ingress, service, status, loadBalancer, ingress) {
            try_port(s, text_of(FIELD_TEXT(ingress, ip)), number, owner);
        }
        try_at(s, s->nodes, field_int(FIELD(port, nodePort), 0), owner);
        if (field_is(FIELD(service, spec, type), "LoadBalancer")) {
            try_at(s, s->nodes, number, owner);
        }
    }
}

static void try_pod(struct port_search *s, struct corev1_pod pod, bool is_own)
{
    const char *owner = textf("the pod %s", facts_name_of(pod.json));

    FIELD_EACH(container, pod, spec, containers) {
        FIELD_EACH(port, container, ports) {
            int64_t number =
                field_is(FIELD(port, protocol), "TCP") ? field_int(FIELD(port, hostPort), 0) : 0;

            try_port(s, text_of(FIELD_TEXT(pod, status, hostIP)), number, owner);
            try_at(s, is_own ? s->own : NULL, number, owner);
        }
    }
}

/* Without those of the old pod network, whose interfaces go with it. */
static yyjson_mut_val *own_addresses(void)
{
    yyjson_mut_val *all = address_candidates(NULL, false);
    yyjson_mut_val *own = jsonf("[\"127.0.0.1\"]");

    json_extend(all, address_candidates(NULL, true));
    JSON_EACH(address, all) {
        const char *interface = address_interface(json_str(address, ""));

        if (interface != NULL && !options_match("cni0, flannel*, kube-ipvs0", interface)) {
            json_push(own, json_str(address, ""));
        }
    }
    return own;
}

static bool record_addresses(struct observer *o, yyjson_mut_val *facts)
{
    struct corev1_service_items services = {.json = api_get_items(o->api, "/api/v1/services")};
    struct port_search s = {jsonf("[]"), facts_index(NULL), own_addresses(), own_addresses()};

    if (services.json == NULL || !facts_read_pods(o) || (o->is_first && !facts_read_nodes(o))) {
        return false;
    }
    ITEMS_EACH(node, o->nodes) {
        FIELD_EACH(address, node, status, addresses) {
            json_push(s.nodes, text_of(FIELD_TEXT(address, address)));
        }
    }
    ITEMS_EACH(service, services) {
        try_service(&s, service);
    }
    ITEMS_EACH(pod, o->pods) {
        try_pod(&s, pod, facts_is_own_pod(o, pod));
    }
    kube_keymap_fini(&s.index);
    keep_answered(s.tried, PROBE_CONNECT, facts);
    return true;
}

static bool compare_addresses(struct observer *o, yyjson_mut_val *facts)
{
    probe_facts(facts, PROBE_CONNECT);
    JSON_EACH(fact, facts) {
        if (json_find(fact, "problem") != NULL) {
            json_push(o->lost,
                      textf("%s, of %s, accepts no connection (%s)", json_str(fact, "name"),
                            json_str(fact, "owner"), json_str(fact, "problem")));
        }
    }
    return true;
}

const struct fact_kind facts_addresses = {
    "addresses",       "TCP ports", record_addresses, compare_addresses, .needs_all_machines = true,
    .takes_time = true};

/* --- names ------------------------------------------------------------------------------------ */

static bool record_names(struct observer *o, yyjson_mut_val *facts)
{
    struct corev1_service_items services = {.json = api_get_items(o->api, "/api/v1/services")};
    const char *domain = json_str(o->origin->settings, "clusterDomain");
    yyjson_mut_val *tried = jsonf("[]");
    const char *server = "";

    ITEMS_EACH(service, services) {
        if (text_is(facts_name_of(service.json), "kube-system/kube-dns")) {
            server = text_of(FIELD_TEXT(service, spec, clusterIP));
        }
        (void)facts_add(tried, NULL,
                        textf("%s.%s.svc.%s", text_of(FIELD_TEXT(service, metadata, name)),
                              text_of(FIELD_TEXT(service, metadata, namespace)),
                              *domain != '\0' ? domain : PLAN_DOMAIN));
    }
    ITEMS_EACH(node, o->nodes) { /* k3s adds them to CoreDNS */
        (void)facts_add(tried, NULL, facts_name_of(node.json));
    }
    JSON_EACH(fact, tried) {
        json_set_str(fact, "address", server);
    }
    keep_answered(address_is_valid(server) ? tried : NULL, PROBE_DNS, facts);
    return services.json != NULL;
}

static bool compare_names(struct observer *o, yyjson_mut_val *facts)
{
    probe_facts(facts, PROBE_DNS);
    JSON_EACH(fact, facts) {
        if (json_find(fact, "problem") != NULL) {
            json_push(o->lost, textf("the name %s does not resolve (%s)", json_str(fact, "name"),
                                     json_str(fact, "problem")));
        }
    }
    return true;
}

const struct fact_kind facts_names = {
    "names",           "DNS names", record_names, compare_names, .needs_all_machines = true,
    .takes_time = true};
