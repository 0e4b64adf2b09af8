/* Reads a machine of k3s. Keelson replaces what is inside k3s' process: runtime, Flannel,
 * kube-proxy, policies, ServiceLB and the Helm controller. What runs in pods stays. */
#include "cluster/installed/machine/address.h"
#include "cluster/migrate/k3s_int.h"
#include "cluster/migrate/ledger.h"
#include "cluster/migrate/old_keys.h"
#include "cluster/plan/plan.h"
#include "cluster/script/address_text.h"

static const char *one(const struct k3s *k, const char *name, const char *otherwise)
{
    return options_last(k->options, name, otherwise);
}

static const char *all(const struct k3s *k, const char *name, const char *otherwise)
{
    return options_joined(k->options, name, otherwise);
}

static yyjson_mut_val *cluster_flags(const struct k3s *k, enum component_id id)
{
    return json_object(json_object(k->origin->settings, "components"), components[id].name);
}

static bool read_network(const struct k3s *k)
{
    const char *backend = one(k, "flannel-backend", "vxlan");
    const char *mode = text_of(
        kube_json_get_str(jsonf("{\"vxlan\":\"vxlan\",\"host-gw\":\"routes\",\"none\":\"none\","
                                "\"wireguard-native\":\"wireguard\"}"),
                          backend));
    bool is_six = address_is_six(all(k, "node-ip", ""));
    const char *dns = all(k, "cluster-dns", "");

    origin_set(k->origin->settings, "podNetwork", mode);
    origin_set(k->origin->settings, "podCIDR",
               all(k, "cluster-cidr", is_six ? "fd00:42::/56" : "10.42.0.0/16"));
    origin_set(k->origin->settings, "serviceCIDR",
               all(k, "service-cidr", is_six ? "fd00:43::/112" : "10.43.0.0/16"));
    origin_set(k->origin->settings, "clusterDomain", one(k, "cluster-domain", PLAN_DOMAIN));
    if (*dns != '\0') {
        json_set_str(cluster_flags(k, COMPONENT_KUBELET), "cluster-dns", dns);
    }
    JSON_EACH(name, address_split(
                        textf("%s,%s", all(k, "tls-san", ""), all(k, "node-external-ip", "")))) {
        origin_add_name(k->origin, json_str(name, ""));
    }
    return *mode != '\0' || fail("flannel-backend: Keelson has nothing like %s", backend);
}

static void read_addons(const struct k3s *k)
{
    static const char *const in_pods[] = {"dns", "storage", "ingress", "metrics"};
    bool has_balancer = !options_match(all(k, "disable", ""), "servicelb");

    for (size_t i = 0; i < ARRAY_LEN(in_pods); i++) {
        origin_set_addon(k->origin, in_pods[i], false);
    }
    origin_set_addon(k->origin, "load-balancer", has_balancer);
    /* Also without ServiceLB, for node ports on 127.0.0.1 where the machine has no iptables. */
    json_set_str(cluster_flags(k, COMPONENT_PROXY), "load-balancer-host-ports", "true");
    origin_set_addon(k->origin, "kube-proxy", !k3s_is_on(k, "disable-kube-proxy"));
    origin_set_addon(k->origin, "network-policy", !k3s_is_on(k, "disable-network-policy"));
    origin_set_addon(k->origin, "helm", !k3s_is_on(k, "disable-helm-controller"));
    origin_note(k->origin, "It keeps CoreDNS, Traefik, metrics-server and local-path-provisioner, "
                           "but does not upgrade them.");
}

static bool read_keys(const struct k3s *k, yyjson_mut_val *api)
{
    const char *tls = textf("%s/server/tls", k->data);
    const char *encryption = textf("%s/server/cred/encryption-config.json", k->data);
    const char *current = textf("%s/service.current.key", tls);
    const char *tokens = textf("%s/service.key", tls);
    struct old_keys old = {
        .ca = textf("%s/server-ca", tls),
        .client_ca = options_last(api, "client-ca-file", textf("%s/client-ca.crt", tls)),
        .kubelet_ca = textf("%s/server-ca", tls), /* metrics-server trusts only this one */
        .front_proxy_ca = textf("%s/request-header-ca", tls),
        .token_key = options_last(api, "service-account-signing-key-file",
                                  k3s_has(k, current) ? current : tokens),
        .encryption = options_last(api, "encryption-provider-config",
                                   k3s_has(k, encryption) ? encryption : NULL)};

    k3s_suggest(api, "service-account-key-file", tokens);
    old.accepted_token_keys = json_find(api, "service-account-key-file");
    return old_keys_take(k->origin, &old);
}

static void read_store(const struct k3s *k)
{
    const char *etcd = textf("%s/server/db/etcd", k->data);
    bool has_etcd = k3s_has(k, textf("%s/member", etcd));

    k->origin->store = has_etcd ? etcd : textf("%s/server/db/state.db", k->data);
    k->origin->api.kubeconfig = textf("%s/server/cred/admin.kubeconfig", k->data);
    if (has_etcd) {
        k->origin->etcd.endpoints = "https://127.0.0.1:2379";
        k->origin->etcd.ca_file = textf("%s/server/tls/etcd/server-ca.crt", k->data);
        k->origin->etcd.cert_file = textf("%s/server/tls/etcd/client.crt", k->data);
        k->origin->etcd.key_file = textf("%s/server/tls/etcd/client.key", k->data);
    }
}

static void read_snapshots(const struct k3s *k)
{
    const char *kept = one(k, "etcd-snapshot-retention", "");
    yyjson_mut_val *settings = k->origin->settings;

    if (k3s_is_on(k, "etcd-disable-snapshots")) {
        json_set_str(json_object(settings, "backup"), "interval", "0");
    } else if (options_match("[1-9], [1-9][0-9], [1-9][0-9][0-9]", kept)) {
        json_set(json_object(settings, "backup"), "keep", jsonf("%s", kept));
    }
}

static yyjson_mut_val *read_api_flags(const struct k3s *k)
{
    const char *issuer =
        textf("https://kubernetes.default.svc.%s", one(k, "cluster-domain", PLAN_DOMAIN));
    yyjson_mut_val *own = jsonf("{}");
    yyjson_mut_val *api;

    k3s_suggest(own, "service-account-issuer", issuer);
    k3s_suggest(own, "service-account-key-file", textf("%s/server/tls/service.key", k->data));
    k3s_suggest(own, "api-audiences", textf("%s,k3s", issuer));
    k3s_suggest(own, "enable-admission-plugins", "NodeRestriction");
    k3s_suggest(own, "authorization-mode", "Node,RBAC");
    api = k3s_flags_in(k, "kube-apiserver-arg", own);
    k3s_suggest(api, "api-audiences", options_last(own, "api-audiences", ""));
    k3s_suggest(api, "service-node-port-range", one(k, "service-node-port-range", ""));
    k3s_suggest(api, "secure-port", one(k, "https-listen-port", ""));
    return api;
}

static bool read_server(const struct k3s *k)
{
    yyjson_mut_val *api = read_api_flags(k);
    yyjson_mut_val *controllers = k3s_flags_in(k, "kube-controller-manager-arg",
                                               jsonf("{\"controllers\":[\"*,tokencleaner\"]}"));

    read_addons(k);
    read_store(k);
    read_snapshots(k);
    ledger_meet_defaults(k->origin);
    return read_network(k) && read_keys(k, api) && k3s_read_manifests(k) &&
           origin_take_flags(k->origin, COMPONENT_APISERVER, api) &&
           origin_take_flags(k->origin, COMPONENT_CONTROLLERS, controllers) &&
           origin_take_flags(k->origin, COMPONENT_SCHEDULER,
                             k3s_flags_in(k, "kube-scheduler-arg", NULL)) &&
           origin_take_flags(k->origin, COMPONENT_STORE, k3s_flags_in(k, "etcd-arg", NULL));
}

/* An entry of the ledger may be for one value of an option. */
static void meet_options(const struct k3s *k)
{
    const char *own = address_default(false);

    JSON_EACH_KEY(key, k->options) {
        const char *name = json_str(key, "");
        const char *value = one(k, name, "false");
        const char *exact = textf("%s=%s", name, value);

        if (text_is(name, "advertise-address") &&
            text_is(value, all(k, "node-ip", own != NULL ? own : ""))) {
            continue;
        }
        if (!ledger_knows(k->origin, "option", name) || !text_is(value, "false")) {
            ledger_meet(k->origin, "option",
                        ledger_knows(k->origin, "option", exact) ? exact : name,
                        textf("The option %s of k3s", text_quoted(name)));
        }
    }
}

bool k3s_read(struct origin *origin)
{
    struct k3s k = {.origin = origin};

    if (!k3s_read_options(&k)) {
        return false;
    }
    k.data = one(&k, "data-dir", "/var/lib/rancher/k3s");
    origin->data_dir = k.data;
    meet_options(&k);
    k3s_read_folders(&k);
    return k3s_read_registries(&k) && (!origin->is_server || read_server(&k)) &&
           (!origin_is_live(origin) || k3s_read_node(&k));
}
