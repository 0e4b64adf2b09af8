/* The configuration files of the components. */
#include <stdlib.h>

#include "cluster/plan/plan_int.h"
#include "cluster/plan/template.h"
#include "cluster/plan/user_flags.h"
#include "kube/object/schema/version.h"
#include "cluster/script/address_text.h"

const char *plan_kubeconfig(const char *cluster, const char *user)
{
    return template_fill("kubeconfig.yaml", ARGS("cluster", cluster, "user", user));
}

const char *plan_server_name(long long restores)
{
    return restores == 0 ? "kubernetes" : textf("restore-%lld.keelson.internal", restores);
}

/* A node may reach a server under an address that the server's certificate lacks. */
static void add_kubeconfig(const struct plan_settings *s,
                           yyjson_mut_val *files,
                           const char *name,
                           enum component_id server)
{
    bool is_store = server == COMPONENT_STORE;
    bool is_proxy = text_is(name, "proxy");
    const char *user = is_proxy && !s->installed.has_proxy_certificate ? "node" : name;
    const char *pair = textf(PKI("%s.pem"), is_store ? "store-client" : user);
    const char *cluster =
        textf("server: \"https://127.0.0.1:%u\", certificate-authority: %s%s",
              components[server].port, is_store ? PKI("store-ca.crt") : PKI("cluster-ca.crt"),
              is_proxy || text_is(name, "node")
                  ? textf(", tls-server-name: %s", plan_server_name(s->installed.restores))
                  : "");

    json_set_str(
        files, textf(GENERATED("%s.conf"), name),
        plan_kubeconfig(cluster, textf("client-certificate: %s, client-key: %s", pair, pair)));
}

/* In a file of their own, because the store reads them only at its first start. Later they say
 * "existing", so that a member that has lost its data does not start an empty cluster. */
static const char *store_environment(const struct plan_settings *s)
{
    const char *members = s->installed.store_members;
    const char *state = s->installed.store_state;

    if (*members == '\0') {
        members = textf("%s=https://%s:" HOST_PEER_PORT, s->name, address_host(s->address));
    }
    return textf("ETCD_INITIAL_CLUSTER=%s\nETCD_INITIAL_CLUSTER_STATE=%s\n"
                 "ETCD_INITIAL_CLUSTER_TOKEN=%s\n",
                 members, *state == '\0' ? "existing" : state, s->installed.id);
}

static void add_installed_server(const struct plan_settings *s, yyjson_mut_val *files)
{
    json_set_str(files, GENERATED("store.env"), store_environment(s));
    json_set_str(files, GENERATED("audit-policy.yaml"),
                 template_fill("audit-policy.yaml", ARGS(NULL)));
    add_kubeconfig(s, files, "master", COMPONENT_AGENT);
    add_kubeconfig(s, files, "store", COMPONENT_STORE);
    /* These two watch this machine's store. Through the agent they could keep their leases while
     * that is lost; this machine's API server fails with it, so another server takes over. */
    add_kubeconfig(s, files, "scheduler", COMPONENT_APISERVER);
    add_kubeconfig(s, files, "controller-manager", COMPONENT_APISERVER);
}

static const char *quoted_path(const struct plan_settings *s, const char *name)
{
    return text_quoted(plan_local_path(s, name));
}

/* "io.containerd.kata.v2" for containerd-shim-kata-v2. NULL if the program is no shim. */
static const char *shim_type(const char *program)
{
    const char *version = strrchr(program, '-');
    const char *name = strrchr(program, '/');
    struct kvs_view kind;

    if (name == NULL || version == NULL || version < name ||
        !view_cut_prefix(view_between(name, version), "/containerd-shim-", &kind)) {
        return NULL;
    }
    return textf("io.containerd.%s.%s", text_of(kind), version + 1);
}

/* Otherwise the kubelet passes on a pod's own annotation, which could name any shim. */
static bool kubelet_chooses_shims(const struct plan_settings *s)
{
    const char *most = user_flags_get(s->flags, COMPONENT_KUBELET, "pods-per-shim");

    return most != NULL && strtoul(most, NULL, 10) > 1;
}

/* clang-format off */
static void add_static_pod(const struct plan_settings *s, yyjson_mut_val *files,
                           enum component_id id, const char *cpu, const char *probe)
{
    const char *name = id == COMPONENT_STORE ? "etcd" : components[id].program;
    /* A store inside the API server is that process. */
    enum component_id runs = plan_count(s, id) > 0 ? id : COMPONENT_APISERVER;
    const char *process = plan_process_name(runs, 0);
    const char *program = textf("%s/%s", s->local.bin, components[runs].program);
    yyjson_mut_val *command = plan_args(s, runs, 0);

    (void)yyjson_mut_arr_prepend(command, jsonf("%s", text_quoted(program)));
    json_set_str(files, plan_local_path(s, textf("manifests/%s.yaml", name)),
                 template_fill("static-pod.yaml", ARGS(
        "name", name,
        "version", (KUBE_VERSION),
        "command", json_text(command),
        "cpu", cpu,
        "has_probe", template_bool(probe != NULL),
        "probe", probe,
        "has_containers", template_bool(s->local.has_containers),
        "pid_file", quoted_path(s, textf("run/%s.pid", process)),
        "log", quoted_path(s, textf("logs/%s.log", process)),
        "dir", text_quoted(s->local.dir))));
}

static void add_local_node(const struct plan_settings *s, yyjson_mut_val *files)
{
    /* No registry has them. */
    json_set_str(files, NODE_PINNED, PLAN_PAUSE_IMAGE "\n" PLAN_DNS_IMAGE "\n");
    json_set_str(files, NODE_OWN_PROXY, template_fill("proxy.yaml", ARGS(
        "kubeconfig", quoted_path(s, "pki/kube-proxy.conf"))));
    json_set_str(files, NODE_OWN_KUBELET, template_fill("kubelet.yaml", ARGS(
        "cgroup", s->local.cgroup,
        "has_cgroups", template_bool(!s->local.lacks_cgroups),
        "dns", plan_service_address(s->service_cidr, 10),
        "domain", s->domain,
        "ciphers", (CIPHERS),
        "is_first_node", template_bool(s->local.is_first_node),
        "manifests", quoted_path(s, "manifests"))));
}

static const char *
handler_config(const struct plan_settings *s, const char *name, const char *program)
{
    const char *driver = user_flags_get(s->flags, COMPONENT_KUBELET, "cgroup-driver");
    const char *type = shim_type(program);

    return template_fill("handler.toml", ARGS(
        "name", name,
        "type", text_quoted(type != NULL ? type : "io.containerd.runc.v2"),
        "is_shim", template_bool(type != NULL),
        "has_our_shim", template_bool(type == NULL && s->shim != NULL),
        "shim", s->shim != NULL ? text_quoted(s->shim) : NULL,
        "shares_shims", template_bool(text_is(name, "runc") && kubelet_chooses_shims(s)),
        "program", text_quoted(program),
        "has_slices", template_bool(driver != NULL && text_is(driver, "systemd")),
        "has_root", template_bool(type == NULL && !s->is_local),
        "root", textf(HOST_RUN "/%s%s", text_is(name, "runc") ? "" : "runtime-", name)));
}

static const char *containerd_config(const struct plan_settings *s)
{
    const char *preferred = s->installed.default_handler;
    const char *handlers = handler_config(s, "runc", s->runc);

    JSON_EACH_KEY(name, s->installed.handlers) {
        const char *program = json_str(yyjson_mut_obj_iter_get_val(name), "");

        handlers = textf("%s%s", handlers, handler_config(s, json_str(name, ""), program));
    }
    return template_fill("containerd.toml", ARGS(
        "installed", template_bool(!s->is_local),
        "root", (HOST_CONTAINERD),
        "run", HOST_RUN,
        "socket", (HOST_SOCKET),
        "pause", PLAN_PAUSE_IMAGE,
        "restricts_score", template_bool(!s->may_lower_score),
        "is_guest", template_bool(s->is_guest),
        "cni_bin", plan_cni_bin(s->installed.has_private_cni),
        "cni_conf", plan_cni_conf(s->installed.has_private_cni),
        "default", preferred != NULL ? preferred : "runc",
        "handlers", handlers,
        "registries", s->is_local ? NODE_REGISTRIES ":/etc/containerd/certs.d" : HOST_REGISTRIES));
}
/* clang-format on */

static void add_static_pods(const struct plan_settings *s, yyjson_mut_val *files)
{
    add_static_pod(s, files, COMPONENT_STORE, "100m",
                   textf("tcpSocket: {host: 127.0.0.1, port: %u}", s->local.store_port));
    add_static_pod(
        s, files, COMPONENT_APISERVER, "250m",
        textf("httpGet: {host: 127.0.0.1, path: /livez, port: %u, scheme: HTTPS}", s->local.port));
    add_static_pod(s, files, COMPONENT_CONTROLLERS, "200m", NULL);
    add_static_pod(s, files, COMPONENT_SCHEDULER, "100m", NULL);
}

const char *plan_encryption_config(const struct plan_settings *s)
{
    const char *own = template_fill("encryption.yaml", ARGS("keys", json_text(s->encryption_keys),
                                                            "local", template_bool(s->is_local)));
    yyjson_mut_val *old = s->installed.inherited;
    yyjson_mut_val *config = old != NULL ? json_from_yaml(view_str(own), NULL) : NULL;
    yyjson_mut_val *entries = json_find(config, "resources");
    yyjson_mut_val *providers = json_find(yyjson_mut_arr_get_first(entries), "providers");

    if (config == NULL) {
        return own;
    }
    json_extend(providers, json_find(old, "providers"));
    if (kube_json_get_bool(old, "encrypts")) {
        (void)yyjson_mut_arr_append(providers, yyjson_mut_arr_remove_first(providers));
    }
    json_extend(entries, json_find(old, "others"));
    if (json_find(old, "whole") != NULL) {
        json_set(config, "resources", json_find(old, "whole"));
    }
    return text_of(json_to_yaml(config));
}

static void add_server(const struct plan_settings *s, yyjson_mut_val *files)
{
    if (!plan_user_sets(s, COMPONENT_APISERVER, "encryption-provider-config")) {
        json_set_str(files, plan_encryption_path(s), plan_encryption_config(s));
    }
    if (s->is_local) {
        add_static_pods(s, files);
    } else {
        add_installed_server(s, files);
    }
}

bool plan_ends_pods_at_shutdown(const struct plan_settings *s)
{
    return s->installed.has_logind && !plan_user_sets(s, COMPONENT_KUBELET, "config");
}

static void add_node(const struct plan_settings *s, yyjson_mut_val *files)
{
    if (s->is_local) {
        json_set_str(files, NODE_CONTAINERD, containerd_config(s));
        add_local_node(s, files);
    } else {
        add_kubeconfig(s, files, "node", COMPONENT_AGENT);
        add_kubeconfig(s, files, "proxy", COMPONENT_AGENT);
    }
    if (!s->is_local && plan_count(s, COMPONENT_CONTAINERD) > 0) {
        json_set_str(files, HOST_RUNTIME_CONF,
                     textf("%s%s", containerd_config(s), s->installed.registry_tables));
    }
    if (plan_ends_pods_at_shutdown(s)) {
        json_set_str(files, GENERATED("kubelet.yaml"), template_fill("shutdown.yaml", ARGS(NULL)));
    }
    if (s->installed.proxy_variables != NULL) {
        json_set_str(files, HOST_PROXY_ENV, s->installed.proxy_variables);
    }
}

yyjson_mut_val *plan_files(const struct plan_settings *s)
{
    yyjson_mut_val *files = jsonf("{}");

    if (s->is_node) {
        add_node(s, files);
    }
    if (s->is_server) {
        add_server(s, files);
    }
    return files;
}
