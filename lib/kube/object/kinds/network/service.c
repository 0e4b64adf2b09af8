/* Services and what stands behind and before them: defaults. */
#include "kube/object/kinds/strategy_int.h"

static void port_default(struct kube_edit *e, yyjson_mut_val *port)
{
    yyjson_mut_val *target = kube_json_get(port, "targetPort");
    bool number_is_zero = yyjson_mut_is_int(target) && yyjson_mut_get_sint(target) == 0;
    bool text_is_empty = yyjson_mut_is_str(target) && yyjson_mut_get_len(target) == 0;

    edit_default_text(e, port, "protocol", "TCP");
    if (!kube_json_is_set(target) || number_is_zero || text_is_empty) {
        edit_copy(e, port, "targetPort", kube_json_get(port, "port"));
    }
}

static void affinity_default(struct kube_edit *e, yyjson_mut_val *spec)
{
    enum { THREE_HOURS_S = 10800 };
    yyjson_mut_val *config;

    edit_default_text(e, spec, "sessionAffinity", "None");
    if (kube_json_is(spec, "sessionAffinity", "None")) {
        (void)yyjson_mut_obj_remove_key(spec, "sessionAffinityConfig");
    } else if (kube_json_is(spec, "sessionAffinity", "ClientIP")) {
        config = edit_object(e, spec, "sessionAffinityConfig");
        edit_default_int(e, edit_object(e, config, "clientIP"), "timeoutSeconds", THREE_HOURS_S);
    }
}

bool kube_service_is_exposed(yyjson_mut_val *spec)
{
    return kube_json_is(spec, "type", "LoadBalancer") || kube_json_is(spec, "type", "NodePort") ||
           (kube_json_is(spec, "type", "ClusterIP") &&
            !kube_json_is_empty(kube_json_get(spec, "externalIPs")));
}

static void ip_mode_default(struct kube_edit *e, yyjson_mut_val *ingress)
{
    if (kube_json_get_str(ingress, "ip").len > 0) {
        edit_default_pointer(e, ingress, "ipMode", "VIP");
    }
}

void service_default(struct kube_edit *e, yyjson_mut_val *service)
{
    yyjson_mut_val *spec = edit_object(e, service, "spec");

    affinity_default(e, spec);
    edit_default_text(e, spec, "type", "ClusterIP");
    edit_each(e, spec, "ports", port_default);
    if (kube_service_is_exposed(spec)) {
        edit_default_text(e, spec, "externalTrafficPolicy", "Cluster");
    }
    if (kube_json_is(spec, "type", "ClusterIP") || kube_json_is(spec, "type", "NodePort") ||
        kube_json_is(spec, "type", "LoadBalancer")) {
        edit_default_pointer(e, spec, "internalTrafficPolicy", "Cluster");
    }
    if (kube_json_is(spec, "type", "LoadBalancer")) {
        edit_default_bool(e, spec, "allocateLoadBalancerNodePorts", true);
        edit_each(e, kube_json_get(kube_json_get(service, "status"), "loadBalancer"), "ingress",
                  ip_mode_default);
    }
}

/* A name has no traffic. What is no policy stays, to be refused. */
void service_prepare_create(struct kube_edit *e, yyjson_mut_val *service)
{
    static const char policy[] = "internalTrafficPolicy";
    yyjson_mut_val *spec = kube_json_get(service, "spec");

    (void)e;
    if (kube_json_is(spec, "type", "ExternalName") &&
        (kube_json_is(spec, policy, "Cluster") || kube_json_is(spec, policy, "Local"))) {
        kube_json_remove(spec, policy);
    }
}

/* Only a LoadBalancer has the address of one. */
void service_prepare_update(struct kube_edit *e, yyjson_mut_val *service, yyjson_mut_val *old)
{
    (void)old;
    service_prepare_create(e, service);
    if (e->change->sub == KUBE_SUB_NONE &&
        !kube_json_is(kube_json_get(service, "spec"), "type", "LoadBalancer")) {
        kube_json_remove(kube_json_get(kube_json_get(service, "status"), "loadBalancer"),
                         "ingress");
    }
}

static void protocol_default(struct kube_edit *e, yyjson_mut_val *port)
{
    edit_default_text(e, port, "protocol", "TCP");
}

static void subset_default(struct kube_edit *e, yyjson_mut_val *subset)
{
    edit_each(e, subset, "ports", protocol_default);
}

void endpoints_default(struct kube_edit *e, yyjson_mut_val *endpoints)
{
    edit_each(e, endpoints, "subsets", subset_default);
}

static void slice_port_default(struct kube_edit *e, yyjson_mut_val *port)
{
    edit_default_pointer(e, port, "name", "");
    edit_default_pointer(e, port, "protocol", "TCP");
}

void endpointslice_default(struct kube_edit *e, yyjson_mut_val *slice)
{
    edit_each(e, slice, "ports", slice_port_default);
}

static void topology_drop(struct kube_edit *e, yyjson_mut_val *endpoint)
{
    (void)e;
    kube_json_remove(endpoint, "deprecatedTopology");
}

/* deprecatedTopology cannot be written through v1. */
void endpointslice_prepare_create(struct kube_edit *e, yyjson_mut_val *slice)
{
    edit_each(e, slice, "endpoints", topology_drop);
}

void endpointslice_prepare_update(struct kube_edit *e, yyjson_mut_val *slice, yyjson_mut_val *old)
{
    if (!kube_json_equal(kube_json_get(slice, "endpoints"), kube_json_get(old, "endpoints"))) {
        endpointslice_prepare_create(e, slice);
    }
}

void ingress_class_default(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *parameters = kube_json_get(kube_json_get(object, "spec"), "parameters");

    if (yyjson_mut_is_obj(parameters)) {
        edit_default_pointer(e, parameters, "scope", "Cluster");
    }
}

static void policy_port_default(struct kube_edit *e, yyjson_mut_val *port)
{
    edit_default_pointer(e, port, "protocol", "TCP");
}

static void policy_rule_default(struct kube_edit *e, yyjson_mut_val *rule)
{
    edit_each(e, rule, "ports", policy_port_default);
}

/* Rules for outgoing traffic make the policy one for both directions. */
void network_policy_default(struct kube_edit *e, yyjson_mut_val *policy)
{
    yyjson_mut_val *spec = edit_object(e, policy, "spec");
    bool had_types = !kube_json_is_empty(kube_json_get(spec, "policyTypes"));

    edit_each(e, spec, "ingress", policy_rule_default);
    edit_each(e, spec, "egress", policy_rule_default);
    edit_default_list(e, spec, "policyTypes", "Ingress");
    if (!had_types && !kube_json_is_empty(kube_json_get(spec, "egress")) && !e->failed &&
        !yyjson_mut_arr_add_str(e->doc, kube_json_get(spec, "policyTypes"), "Egress")) {
        e->failed = true;
    }
}
