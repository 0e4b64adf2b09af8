/* Reads a machine of k3s. Keelson replaces what is inside k3s' process: runtime, Flannel,
 * kube-proxy, policies, ServiceLB and the Helm controller. What runs in pods stays. */
#include "cluster/installed/machine/address.h"
#include "cluster/migrate/k3s_options.h"
#include "cluster/migrate/old_keys.h"
#include "cluster/migrate/options.h"
#include "cluster/migrate/origin.h"
#include "cluster/plan/plan.h"
#include "cluster/script/files.h"

/* Options that concern only k3s itself, or whose effect is already in the cluster's objects. */
#define OBSOLETE                                                                                   \
    "c, config, config-file, s, server, url, t, *token, *token-file, cluster-init, debug, v, "     \
    "log, alsologtostderr, "                                                                       \
    "*kubeconfig*, o, default-local-storage-path, secrets-encryption*, prefer-bundled-bin, "       \
    "pause-image, system-default-registry, "                                                       \
    "disable-cloud-controller, tls-san-security, lb-server-port"
#define PACKAGED                                                                                   \
    "ccm.yaml, coredns.yaml, local-storage.yaml, metrics-server/*, rolebindings.yaml, "            \
    "runtimes.yaml, traefik.yaml"

#define PROVIDERS "/var/lib/rancher/credentialprovider"

struct k3s {
    yyjson_mut_val *origin;
    yyjson_mut_val *options;
    yyjson_mut_val *used; /* the names of options */
    const char *data;
};

static const char *one(struct k3s *k, const char *name, const char *otherwise)
{
    json_push(k->used, name);
    return options_last(k->options, name, otherwise);
}

static const char *all(struct k3s *k, const char *name, const char *otherwise)
{
    json_push(k->used, name);
    return options_joined(k->options, name, otherwise);
}

static bool is_on(struct k3s *k, const char *name)
{
    return options_match("true, t, 1", options_lower(one(k, name, "")));
}

static bool has(const struct k3s *k, const char *path)
{
    return files_exists(origin_path(k->origin, path));
}

/* The flags in an option such as kubelet-arg. */
static yyjson_mut_val *flags_in(struct k3s *k, const char *name)
{
    yyjson_mut_val *flags = jsonf("{}");

    json_push(k->used, name);
    JSON_EACH(value, kube_json_get(k->options, name)) {
        options_add(flags, json_str(value, ""));
    }
    return flags;
}

static void suggest(yyjson_mut_val *flags, const char *name, const char *value)
{
    if (*value != '\0' && kube_json_get(flags, name) == NULL) {
        json_push(json_list(flags, name), value);
    }
}

/* --- the cluster ------------------------------------------------------------------------------ */

static bool read_network(struct k3s *k)
{
    const char *backend = one(k, "flannel-backend", "vxlan");
    const char *mode = text_of(
        kube_json_get_str(jsonf("{\"vxlan\":\"vxlan\",\"host-gw\":\"routes\",\"none\":\"none\","
                                "\"wireguard-native\":\"wireguard\"}"),
                          backend));
    bool is_six = address_is_six(all(k, "node-ip", ""));
    const char *dns = all(k, "cluster-dns", "");

    origin_set(k->origin, "settings", "podNetwork", mode);
    origin_set(k->origin, "settings", "podCIDR",
               all(k, "cluster-cidr", is_six ? "fd00:42::/56" : "10.42.0.0/16"));
    origin_set(k->origin, "settings", "serviceCIDR",
               all(k, "service-cidr", is_six ? "fd00:43::/112" : "10.43.0.0/16"));
    origin_set(k->origin, "settings", "clusterDomain", one(k, "cluster-domain", PLAN_DOMAIN));
    if (*dns != '\0') {
        json_set_str(
            json_object(json_object(json_find(k->origin, "settings"), "components"), "kubelet"),
            "cluster-dns", dns);
    }
    JSON_EACH(name, address_split(textf("%s,%s", all(k, "tls-san", ""),
                                        options_joined(k->options, "node-external-ip", "")))) {
        origin_add_name(k->origin, json_str(name, ""));
    }
    return *mode != '\0' || fail("flannel-backend: Keelson has nothing like %s", backend);
}

/* ServiceLB uses host ports, which every address of a machine has. */
static void warn_of_balancer(struct k3s *k)
{
    const char *external = options_joined(k->options, "node-external-ip", "");

    origin_warn(k->origin,
                "LoadBalancer services on other addresses than a node's own, such as 127.0.0.1 or "
                "those of a second card or a VPN. Add such addresses to the controller manager's "
                "flag load-balancer-extra-addresses.");
    origin_warn(
        k->origin,
        "The labels enablelb and lbpool of ServiceLB. All nodes serve LoadBalancer services.");
    if (*external != '\0') {
        origin_warn(
            k->origin,
            textf("The address %s in the status of LoadBalancer services, which will have the "
                  "nodes' own. Traffic that is translated to those still arrives.",
                  text_quoted(external)));
    }
}

static void read_addons(struct k3s *k)
{
    static const char *const in_pods[] = {"dns", "storage", "ingress", "metrics"};
    bool has_balancer = !options_match(all(k, "disable", ""), "servicelb");

    for (size_t i = 0; i < ARRAY_LEN(in_pods); i++) {
        origin_set_addon(k->origin, in_pods[i], false);
    }
    origin_set_addon(k->origin, "load-balancer", has_balancer);
    if (has_balancer) {
        warn_of_balancer(k);
    }
    origin_set_addon(k->origin, "kube-proxy", !is_on(k, "disable-kube-proxy"));
    origin_set_addon(k->origin, "network-policy", !is_on(k, "disable-network-policy"));
    origin_set_addon(k->origin, "helm", !is_on(k, "disable-helm-controller"));
    origin_note(k->origin, "It keeps CoreDNS, Traefik, metrics-server and local-path-provisioner, "
                           "but does not upgrade them.");
}

static bool read_manifests(struct k3s *k)
{
    const char *folder = textf("%s/server/manifests", k->data);

    JSON_EACH(entry, files_tree(origin_path(k->origin, folder))) {
        const char *name = json_str(entry, "");
        const char *path = textf("%s/%s", folder, name);
        const char *text;

        if (!options_match("*.yaml, *.yml, *.json", name) || options_match(PACKAGED, name) ||
            has(k, textf("%s.skip", path)) ||
            options_match(all(k, "disable", ""), text_of(view_make(name, strcspn(name, "./"))))) {
            continue;
        }
        if ((text = origin_text(k->origin, path)) == NULL) {
            return false;
        }
        if (*text != '\0') {
            origin_add_file(k->origin, textf("manifests/%s", name), view_str(text));
        }
    }
    return true;
}

static bool read_registries(struct k3s *k)
{
    const char *path = one(k, "private-registry", "/etc/rancher/k3s/registries.yaml");
    yyjson_mut_val *registries = has(k, path) ? origin_yaml(k->origin, path) : jsonf("{}");
    yyjson_mut_val *mirrors = jsonf("{}");

    if (kube_json_is_empty(registries)) {
        return registries != NULL;
    }
    JSON_EACH_KEY(host, json_find(registries, "mirrors")) {
        yyjson_mut_val *mirror = yyjson_mut_obj_iter_get_val(host);

        if (json_find(mirror, "rewrite") != NULL) {
            origin_warn(k->origin,
                        textf("The mirror of %s, which rewrites names.", json_text(host)));
        } else if (!kube_json_is_empty(mirror)) {
            json_set(mirrors, json_str(host, ""), mirror);
        }
    }
    json_set(registries, "mirrors", mirrors);
    json_set(json_find(k->origin, "settings"), "registries", registries);
    origin_note(k->origin, "It gives all machines the registries.yaml of the first server.");
    return true;
}

static bool read_keys(struct k3s *k, yyjson_mut_val *api)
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
                                  has(k, current) ? current : tokens),
        .encryption = options_last(api, "encryption-provider-config",
                                   has(k, encryption) ? encryption : NULL)};

    suggest(api, "service-account-key-file", tokens);
    old.accepted_token_keys = json_find(api, "service-account-key-file");
    return old_keys_take(k->origin, &old);
}

static bool read_store(struct k3s *k)
{
    const char *etcd = textf("%s/server/db/etcd", k->data);
    bool has_etcd = has(k, textf("%s/member", etcd));

    if (*one(k, "datastore-endpoint", "") != '\0' && origin_is_live(k->origin)) {
        return fail("datastore-endpoint: only k3s' own SQLite file or etcd can be taken over");
    }
    json_set_str(k->origin, "store", has_etcd ? etcd : textf("%s/server/db/state.db", k->data));
    origin_set(k->origin, "api", "kubeconfig", textf("%s/server/cred/admin.kubeconfig", k->data));
    if (has_etcd) {
        origin_set(k->origin, "etcd", "endpoints", "https://127.0.0.1:2379");
        origin_set(k->origin, "etcd", "cacert", textf("%s/server/tls/etcd/server-ca.crt", k->data));
        origin_set(k->origin, "etcd", "cert", textf("%s/server/tls/etcd/client.crt", k->data));
        origin_set(k->origin, "etcd", "key", textf("%s/server/tls/etcd/client.key", k->data));
    }
    return true;
}

static bool read_server(struct k3s *k)
{
    yyjson_mut_val *api = flags_in(k, "kube-apiserver-arg");

    suggest(api, "api-audiences",
            textf("https://kubernetes.default.svc.%s,k3s", one(k, "cluster-domain", PLAN_DOMAIN)));
    suggest(api, "service-node-port-range", one(k, "service-node-port-range", ""));
    suggest(api, "secure-port", one(k, "https-listen-port", ""));
    read_addons(k);
    origin_warn(k->origin,
                "The names of later nodes in CoreDNS, until you add them to its NodeHosts.");
    return read_network(k) && read_store(k) && read_keys(k, api) && read_manifests(k) &&
           origin_take_flags(k->origin, COMPONENT_APISERVER, api) &&
           origin_take_flags(k->origin, COMPONENT_CONTROLLERS,
                             flags_in(k, "kube-controller-manager-arg")) &&
           origin_take_flags(k->origin, COMPONENT_SCHEDULER, flags_in(k, "kube-scheduler-arg")) &&
           origin_take_flags(k->origin, COMPONENT_STORE, flags_in(k, "etcd-arg"));
}

/* --- the machine ------------------------------------------------------------------------------ */

static void warn_of_files(struct k3s *k)
{
    const char *folder = textf("%s/agent/etc", k->data);

    JSON_EACH(name, files_tree(folder)) {
        if (options_match("containerd/*.tmpl, containerd/*.toml.d/*, kubelet.conf.d/*",
                          json_str(name, "")) &&
            !options_match("*/00-k3s-defaults.conf, */?0-cli-config*", json_str(name, ""))) {
            origin_warn(k->origin, textf("The settings in %s/%s.", folder, json_str(name, "")));
        }
    }
}

static void read_credential_providers(struct k3s *k, yyjson_mut_val *kubelet)
{
    const char *config = one(k, "image-credential-provider-config", PROVIDERS "/config.yaml");
    const char *bin = one(k, "image-credential-provider-bin-dir", PROVIDERS "/bin");

    if (has(k, config) && has(k, bin)) {
        suggest(kubelet, "image-credential-provider-config", config);
        suggest(kubelet, "image-credential-provider-bin-dir", bin);
    }
}

static bool read_node(struct k3s *k)
{
    yyjson_mut_val *kubelet = flags_in(k, "kubelet-arg");
    yyjson_mut_val *on_card = address_candidates(one(k, "flannel-iface", "-"), false);

    if (is_on(k, "with-node-id") || is_on(k, "docker") || is_on(k, "disable-agent")) {
        return fail("a machine with with-node-id, docker or disable-agent cannot be taken over");
    }
    json_set_str(k->origin, "ca", textf("%s/agent/server-ca.crt", k->data));
    origin_set(k->origin, "machine", "name", options_lower(one(k, "node-name", "")));
    origin_set(k->origin, "machine", "address",
               all(k, "node-ip", all(k, "i", json_str(yyjson_mut_arr_get_first(on_card), ""))));
    origin_set(k->origin, "machine", "runtimeEndpoint", one(k, "container-runtime-endpoint", ""));
    origin_set(k->origin, "machine", "defaultRuntime", one(k, "default-runtime", ""));
    suggest(kubelet, "resolv-conf", one(k, "resolv-conf", ""));
    suggest(kubelet, "node-labels", all(k, "node-label", ""));
    suggest(kubelet, "register-with-taints", all(k, "node-taint", ""));
    suggest(kubelet, "protect-kernel-defaults", one(k, "protect-kernel-defaults", ""));
    if (json_find(kubelet, "config") == NULL) { /* the usual limits would evict pods sooner */
        suggest(kubelet, "eviction-hard", "imagefs.available<5%,nodefs.available<5%");
    }
    read_credential_providers(k, kubelet);
    warn_of_files(k);
    origin_note(k->origin, "It stops k3s on this machine, and copies its images. The pods restart "
                           "once. Volumes stay where they are.");
    origin_warn(k->origin, "Traffic between pods on migrated machines and on the others.");
    return origin_take_static_pods(k->origin, textf("%s/agent/pod-manifests", k->data)) &&
           origin_take_flags(k->origin, COMPONENT_KUBELET, kubelet) &&
           origin_take_flags(k->origin, COMPONENT_PROXY, flags_in(k, "kube-proxy-arg"));
}

bool k3s_read(yyjson_mut_val *origin)
{
    struct k3s k = {origin, k3s_options_read(origin), jsonf("[]"), NULL};

    k.data = one(&k, "data-dir", one(&k, "d", "/var/lib/rancher/k3s"));
    json_set_str(origin, "dataDir", k.data);
    if (k.options == NULL || !read_registries(&k) ||
        (kube_json_get_bool(origin, "controlPlane") && !read_server(&k)) ||
        (origin_is_live(origin) && !read_node(&k))) {
        return false;
    }
    JSON_EACH_KEY(key, k.options) {
        const char *name = json_str(key, "");

        if (!json_has(k.used, name) && !options_match(OBSOLETE, name) &&
            !text_is(options_last(k.options, name, "false"), "false")) {
            origin_warn(origin, textf("The option %s of k3s.", text_quoted(name)));
        }
    }
    return true;
}
