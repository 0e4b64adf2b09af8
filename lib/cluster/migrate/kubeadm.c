/* Reads a machine of kubeadm: its static pods, and its kubelet's flags and configuration. Runtime,
 * network plugin, kube-proxy and DNS stay, so no pod has to restart. */
#include <unistd.h>

#include "cluster/installed/machine/programs.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/migrate/ledger.h"
#include "cluster/migrate/old_keys.h"
#include "cluster/migrate/options.h"
#include "cluster/migrate/origin.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"
#include "cluster/script/address_text.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"
#include "kube/object/json/fields.h"
#include "kube/object/json/lists.h"

#define MANIFESTS "/etc/kubernetes/manifests"
#define ADMIN     "/etc/kubernetes/admin.conf"
#define OLD_PKI   "/etc/kubernetes/pki"
#define TRIAL     "/run/keelson-kubelet-trial.yaml"

/* --- the control plane ------------------------------------------------------------------------ */

static const char *
host_path(struct corev1_pod_spec pod, struct corev1_container c, const char *path)
{
    const char *found = path;
    size_t longest = 0;

    FIELD_EACH(mount, c, volumeMounts) {
        const char *inside = textf("/%s", text_of(view_trim(FIELD_TEXT(mount, mountPath), "/")));
        struct corev1_volume volume = {
            .json = kube_json_list_find(FIELD(pod, volumes).json, "name", FIELD_TEXT(mount, name))};

        if (files_is_within(path, inside) && strlen(inside) > longest &&
            FIELD_IS_SET(volume, hostPath)) {
            longest = strlen(inside);
            found = textf("%s%s", text_of(FIELD_TEXT(volume, hostPath, path)), path + longest);
        }
    }
    return found;
}

static void
meet_fields(struct origin *origin, const char *pod, const char *prefix, yyjson_mut_val *object)
{
    JSON_EACH_KEY(key, object) {
        const char *field = textf("%s%s", prefix, json_str(key, ""));

        ledger_meet(origin, "field", field, textf("The field %s of %s", field, pod));
    }
}

/* The options of a static pod, with the machine's paths. NULL after an error. */
static yyjson_mut_val *read_component(struct origin *origin, enum component_id id)
{
    const char *name = id == COMPONENT_STORE ? "etcd" : components[id].program;
    yyjson_mut_val *manifest = origin_yaml(origin, textf(MANIFESTS "/%s.yaml", name));
    struct corev1_pod_spec pod = FIELD(JSON_AS(corev1_pod, manifest), spec);
    struct corev1_container c = {.json = yyjson_mut_arr_get_first(FIELD(pod, containers).json)};
    yyjson_mut_val *options = jsonf("{}");
    yyjson_mut_val *words = jsonf("[]");

    json_extend(words, FIELD(c, command).json);
    json_extend(words, FIELD(c, args).json);
    options_add_words(options, words);
    if (manifest == NULL ||
        (kube_json_is_empty(options) && !fail(MANIFESTS "/%s.yaml has no flags", name))) {
        return NULL;
    }
    json_set(origin->commands, name, words);
    JSON_EACH_KEY(key, options) {
        JSON_EACH(value, yyjson_mut_obj_iter_get_val(key)) {
            (void)yyjson_mut_set_str(value, host_path(pod, c, json_str(value, "")));
        }
    }
    meet_fields(origin, name, "", pod.json);
    meet_fields(origin, name, "containers.", c.json);
    if (yyjson_mut_arr_size(FIELD(pod, containers).json) > 1) {
        ledger_meet(origin, "field", "containers.1", textf("The further containers of %s", name));
    }
    return origin_take_flags(origin, id, options) ? options : NULL;
}

static void take_external_store(struct origin *origin)
{
    yyjson_mut_val *store = json_object(origin->settings, "store");

    json_set(store, "endpoints", address_split(origin->etcd.endpoints));
    origin_set(store, "caFile", origin->etcd.ca_file);
    origin_set(store, "certFile", origin->etcd.cert_file);
    origin_set(store, "keyFile", origin->etcd.key_file);
}

static bool read_store(struct origin *origin)
{
    yyjson_mut_val *etcd;

    if (!files_exists(MANIFESTS "/etcd.yaml")) {
        take_external_store(origin);
        return true;
    }
    etcd = read_component(origin, COMPONENT_STORE);
    origin->store = options_last(etcd, "data-dir", "");
    return etcd != NULL;
}

static bool read_keys(struct origin *origin, yyjson_mut_val *api)
{
    const char *pki = files_parent(options_last(api, "tls-cert-file", OLD_PKI "/apiserver.crt"));
    const struct old_keys old = {
        .ca = textf("%s/ca", pki),
        .client_ca = options_last(api, "client-ca-file", OLD_PKI "/ca.crt"),
        .front_proxy_ca = textf("%s/front-proxy-ca", pki),
        .token_key = options_last(api, "service-account-signing-key-file", OLD_PKI "/sa.key"),
        .accepted_token_keys = json_find(api, "service-account-key-file"),
        .encryption = options_last(api, "encryption-provider-config", NULL)};

    return old_keys_take(origin, &old);
}

static yyjson_mut_val *cluster_of(yyjson_mut_val *kubeconfig)
{
    return json_find(yyjson_mut_arr_get_first(json_find(kubeconfig, "clusters")), "cluster");
}

static void read_addresses(struct origin *origin, yyjson_mut_val *api)
{
    yyjson_mut_val *admin = json_from_yaml(files_read(origin_path(origin, ADMIN)), NULL);
    const char *address = options_last(api, "advertise-address", "127.0.0.1");
    struct kvs_view rest;

    if (view_cut_prefix(view_str(json_str(cluster_of(admin), "server")), "https://", &rest)) {
        origin_add_name(origin, address_without_port(text_of(view_trim(rest, "/"))));
    }
    if (view_cut_prefix(view_str(options_last(api, "service-account-issuer", "")),
                        "https://kubernetes.default.svc.", &rest)) {
        origin_set(origin->settings, "clusterDomain", text_of(rest));
    }
    origin_set(origin->settings, "serviceCIDR", options_last(api, "service-cluster-ip-range", ""));
    origin_set(origin->machine, "address", options_last(api, "advertise-address", ""));
    origin->api.kubeconfig = ADMIN;
    origin->api.server =
        textf("https://%s:%s", address_host(address), options_last(api, "secure-port", "6443"));
    origin->etcd.endpoints = options_last(api, "etcd-servers", "");
    origin->etcd.ca_file = options_last(api, "etcd-cafile", "");
    origin->etcd.cert_file = options_last(api, "etcd-certfile", "");
    origin->etcd.key_file = options_last(api, "etcd-keyfile", "");
}

static bool read_server(struct origin *origin)
{
    static const char *const unused[] = {"dns",        "storage",        "ingress", "load-balancer",
                                         "kube-proxy", "network-policy", "metrics"};
    yyjson_mut_val *api = read_component(origin, COMPONENT_APISERVER);
    yyjson_mut_val *controllers = read_component(origin, COMPONENT_CONTROLLERS);

    if (api == NULL || controllers == NULL || read_component(origin, COMPONENT_SCHEDULER) == NULL) {
        return false;
    }
    origin->is_server = true;
    read_addresses(origin, api);
    origin_set(origin->settings, "podNetwork", "none");
    origin_set(origin->settings, "podCIDR", options_last(controllers, "cluster-cidr", ""));
    if (json_find(controllers, "allocate-node-cidrs") == NULL) {
        json_set_str(origin_flags(origin, COMPONENT_CONTROLLERS), "allocate-node-cidrs", "false");
    }
    if (json_find(api, "anonymous-auth") == NULL) { /* load balancers check /readyz that way */
        json_set(origin_flags(origin, COMPONENT_APISERVER), "anonymous-auth", jsonf("[]"));
    }
    for (size_t i = 0; i < ARRAY_LEN(unused); i++) {
        origin_set_addon(origin, unused[i], false);
    }
    origin_note(origin, "It keeps your network plugin, kube-proxy and DNS, and adds no add-on.");
    ledger_meet_defaults(origin);
    return (!origin_is_live(origin) || read_store(origin)) && read_keys(origin, api);
}

/* --- the kubelet ------------------------------------------------------------------------------ */

static bool take_config(struct origin *origin, yyjson_mut_val *config)
{
    static const char *const replaced[] = {
        "rotateCertificates", "serverTLSBootstrap", "staticPodPath",     "tlsCertFile",
        "tlsPrivateKeyFile",  "healthzPort",        "healthzBindAddress"};
    const char *output = "";
    bool ok;

    if (kube_json_get_bool(config, "serverTLSBootstrap")) {
        origin_warn(origin,
                    "Verifying kubelets with the cluster's CA; they get a CA of their own.");
    }
    for (size_t i = 0; i < ARRAY_LEN(replaced); i++) {
        json_set(config, replaced[i], NULL);
    }
    origin_add_file(origin, "kubelet.yaml", json_to_yaml(config));
    json_set_str(origin_flags(origin, COMPONENT_KUBELET), "config", HOST_ETC "/kubelet.yaml");
    ok = files_write(TRIAL, json_to_yaml(config), 0600) &&
         run_quietly(
             ARGS(textf("%s/bin/kubelet", programs_own()), ("--config=" TRIAL), "--check-config"),
             &output);
    (void)unlink(TRIAL);
    return ok || fail("Keelson's kubelet refuses this machine's configuration: %s", output);
}

/* Keelson's own flags would override these fields of the file. */
static void keep_fields(struct origin *origin, yyjson_mut_val *config)
{
    yyjson_mut_val *flags = origin_flags(origin, COMPONENT_KUBELET);
    const char *range = json_str(origin->settings, "serviceCIDR");
    const char *dns = options_joined(config, "clusterDNS", "");

    json_set(flags, "resolv-conf", json_find(config, "resolvConf"));
    json_set(flags, "cgroup-driver", json_find(config, "cgroupDriver"));
    json_set_str(flags, "cluster-dns", dns);
    origin_set(origin->settings, "clusterDomain", json_str(config, "clusterDomain"));
    if (*range != '\0' && !text_is(dns, plan_service_address(range, 10))) {
        json_set_str(json_object(json_find(origin->settings, "components"), "kubelet"),
                     "cluster-dns", dns);
    }
}

static bool read_kubelet(struct origin *origin)
{
    yyjson_mut_val *options = jsonf("{}");
    yyjson_mut_val *config;
    const char *endpoint;
    const char *pid;

    (void)run_quietly(ARGS("systemctl", "show", "--property=MainPID", "--value", "kubelet"), &pid);
    options_add_words(options, run_command_of(pid));
    if (json_find(options, "config") == NULL) {
        return fail("the service kubelet must be running, with a configuration file");
    }
    if ((config = origin_yaml(origin, options_last(options, "config", ""))) == NULL) {
        return false;
    }
    json_set(options, "config", NULL);
    origin->unit = "kubelet.service";
    origin->node_kubeconfig = options_last(options, "kubeconfig", "");
    origin->ca = json_str(config, "authentication.x509.clientCAFile");
    endpoint = options_last(options, "container-runtime-endpoint",
                            json_str(config, "containerRuntimeEndpoint"));
    origin_set(origin->machine, "runtimeEndpoint",
               *endpoint != '\0' ? endpoint : RUNTIME_USUAL_SOCKET);
    origin_set(origin->machine, "name",
               options_lower(options_last(options, "hostname-override", "")));
    origin_set(origin->machine, "address", options_last(options, "node-ip", ""));
    origin_note(origin, "It stops Kubernetes' programs on this machine. The pods keep running.");
    keep_fields(origin, config);
    return origin_take_static_pods(origin, options_last(options, "pod-manifest-path",
                                                        json_str(config, "staticPodPath"))) &&
           take_config(origin, config) && origin_take_flags(origin, COMPONENT_KUBELET, options);
}

bool kubeadm_read(struct origin *origin)
{
    if (!origin_is_live(origin)) {
        origin_warn(origin, "Add-ons that have the old server's address, until you change it: "
                            "kubectl edit configmap -n kube-system kube-proxy.");
        origin_warn(origin, "The settings of the old kubelets.");
        return read_server(origin) && origin_take_static_pods(origin, MANIFESTS);
    }
    return (!files_exists(MANIFESTS "/kube-apiserver.yaml") || read_server(origin)) &&
           read_kubelet(origin);
}
