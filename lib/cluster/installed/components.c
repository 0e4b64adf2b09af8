#include "cluster/installed/components.h"

#include "cluster/installed/programs.h"
#include "cluster/plan/node_paths.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

#define PKI(file)       (HOST_PKI "/" file)
#define GENERATED(file) (HOST_GENERATED "/" file)
/* The CIS benchmark's list for TLS 1.2: no CBC. */
#define CIPHERS                                                                                    \
    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,"               \
    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,"               \
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256"

const struct component components[COMPONENT_COUNT] = {
    {"containerd", "keelson-containerd", "containerd", "container runtime", false},
    {"store", "keelson-store", "kvstored", "store", true},
    {"apiserver", "keelson-apiserver", "kube-apiserver", "API server", true},
    {"agent", "keelson-agent", "keelson", "agent", false},
    {"controller-manager", "keelson-controller-manager", "kube-controller-manager",
     "controller manager", true},
    {"scheduler", "keelson-scheduler", "kube-scheduler", "scheduler", true},
    {"kube-proxy", "keelson-proxy", "kube-proxy", "service proxy", false},
    {"kubelet", "keelson-kubelet", "kubelet", "kubelet", false},
    {"vip", "keelson-vip", "keelson", "virtual address", true},
};

/* Flags that other components, health checks or `reset` depend on. */
static const char *const reserved[COMPONENT_COUNT] = {
    [COMPONENT_CONTAINERD] = " config c address a root state ",
    [COMPONENT_STORE] =
        " name data-dir wal-dir config-file listen-client-urls listen-peer-urls "
        "advertise-client-urls initial-advertise-peer-urls initial-cluster initial-cluster-state "
        "force-new-cluster cert-file key-file trusted-ca-file peer-cert-file peer-key-file "
        "peer-trusted-ca-file ",
    [COMPONENT_APISERVER] =
        " store etcd-servers etcd-prefix etcd-cafile etcd-certfile etcd-keyfile secure-port "
        "bind-address advertise-address service-cluster-ip-range tls-cert-file tls-san "
        "tls-private-key-file client-ca-file encryption-provider-config ",
    [COMPONENT_CONTROLLERS] = " kubeconfig secure-port cluster-cidr service-cluster-ip-range ",
    [COMPONENT_SCHEDULER] = " kubeconfig secure-port ",
    [COMPONENT_PROXY] = " kubeconfig config hostname-override cluster-cidr healthz-bind-address "
                        "pod-network cleanup ",
    [COMPONENT_KUBELET] = " kubeconfig bootstrap-kubeconfig hostname-override node-ip root-dir "
                          "cgroup-root container-runtime-endpoint healthz-port register-node "
                          "rotate-certificates rotate-server-certificates cluster-domain ",
};

bool component_runs_on(enum component_id id, const struct host *h)
{
    if (id == COMPONENT_VIP && *json_str(h->cluster, "virtualAddress") == '\0') {
        return false;
    }
    return h->is_server || !components[id].is_for_servers;
}

/* --- our flags -------------------------------------------------------------------------------- */

static void set_all(yyjson_mut_val *flags, const char *const pairs[])
{
    for (size_t i = 0; pairs[i] != NULL; i += 2) {
        json_set_str(flags, pairs[i], pairs[i + 1]);
    }
}

/* clang-format off */
static void store_flags(const struct host *h, yyjson_mut_val *flags)
{
    set_all(flags, ARGS(
        "name", h->name,
        "data-dir", (HOST_STORE),
        "listen-client-urls", ("https://0.0.0.0:" HOST_STORE_PORT),
        "advertise-client-urls", textf("https://%s:" HOST_STORE_PORT, h->address),
        "listen-peer-urls", ("https://0.0.0.0:" HOST_PEER_PORT),
        "initial-advertise-peer-urls", textf("https://%s:" HOST_PEER_PORT, h->address),
        "client-cert-auth", "true",
        "trusted-ca-file", PKI("store-ca.crt"),
        "cert-file", PKI("store.pem"),
        "key-file", PKI("store.pem"),
        "peer-client-cert-auth", "true",
        "peer-trusted-ca-file", PKI("store-ca.crt"),
        "peer-cert-file", PKI("store.pem"),
        "peer-key-file", PKI("store.pem"),
        /* Only servers have certificates of this CA, and they may connect from another address. */
        "peer-skip-client-san-verification", "true"));
}

static void apiserver_flags(const struct host *h, yyjson_mut_val *flags)
{
    set_all(flags, ARGS(
        "etcd-servers", ("https://127.0.0.1:" HOST_STORE_PORT),
        "etcd-cafile", PKI("store-ca.crt"),
        "etcd-certfile", PKI("store-client.pem"),
        "etcd-keyfile", PKI("store-client.pem"),
        "shutdown-on-store-loss", "10s",
        "encryption-provider-config", GENERATED("encryption.yaml"),
        "advertise-address", h->address,
        "service-cluster-ip-range", json_str(h->cluster, "serviceCIDR"),
        "tls-cert-file", PKI("apiserver.pem"),
        "tls-private-key-file", PKI("apiserver.pem"),
        "tls-cipher-suites", (CIPHERS),
        "client-ca-file", PKI("cluster-ca.crt"),
        "anonymous-auth", "false",
        "enable-bootstrap-token-auth", "true",
        "authorization-mode", "Node,RBAC",
        "enable-admission-plugins", "NodeRestriction",
        "profiling", "false",
        "requestheader-client-ca-file", PKI("front-proxy-ca.crt"),
        "requestheader-allowed-names", "front-proxy-client",
        "requestheader-username-headers", "X-Remote-User",
        "requestheader-group-headers", "X-Remote-Group",
        "requestheader-extra-headers-prefix", "X-Remote-Extra-",
        "proxy-client-cert-file", PKI("front-proxy-client.pem"),
        "proxy-client-key-file", PKI("front-proxy-client.pem"),
        "service-account-issuer",
            textf("https://kubernetes.default.svc.%s", json_str(h->cluster, "clusterDomain")),
        "service-account-signing-key-file", PKI("sa.key"),
        "service-account-key-file", PKI("sa.pub"),
        "kubelet-client-certificate", PKI("apiserver-kubelet-client.pem"),
        "kubelet-client-key", PKI("apiserver-kubelet-client.pem"),
        "kubelet-certificate-authority", PKI("kubelet-ca.crt"),
        "audit-policy-file", GENERATED("audit-policy.yaml"),
        "audit-log-path", (HOST_LOGS "/audit.log"),
        "audit-log-maxage", "30",
        "audit-log-maxbackup", "10",
        "audit-log-maxsize", "100"));
}

static void control_flags(const char *name, yyjson_mut_val *flags)
{
    const char *kubeconfig = textf(GENERATED("%s.conf"), name);

    set_all(flags, ARGS(
        "kubeconfig", kubeconfig,
        "authentication-kubeconfig", kubeconfig,
        "authorization-kubeconfig", kubeconfig,
        "bind-address", "127.0.0.1",
        "profiling", "false",
        "client-ca-file", PKI("cluster-ca.crt"),
        "tls-cert-file", PKI("loopback.pem"),
        "tls-private-key-file", PKI("loopback.pem")));
}

static void controller_flags(const struct host *h, yyjson_mut_val *flags)
{
    static const char *const signers[][2] = {
        {"kube-apiserver-client", PKI("cluster-signer.pem")},
        {"kubelet-client", PKI("cluster-signer.pem")},
        {"legacy-unknown", PKI("cluster-signer.pem")},
        {"kubelet-serving", PKI("kubelet-signer.pem")}};

    control_flags("controller-manager", flags);
    set_all(flags, ARGS(
        "controllers", "*,tokencleaner",
        "use-service-account-credentials", "true",
        "root-ca-file", PKI("cluster-ca.crt"),
        "approve-kubelet-serving-certificates", "true",
        "terminated-pod-gc-threshold", "12500",
        "allocate-node-cidrs", "true",
        "cluster-cidr", json_str(h->cluster, "podCIDR"),
        "service-cluster-ip-range", json_str(h->cluster, "serviceCIDR"),
        "load-balancer-node-addresses", "true"));
    if (*json_str(h->cluster, "virtualAddress") != '\0') {
        json_set_str(flags, "load-balancer-extra-addresses",
                     json_str(h->cluster, "virtualAddress"));
    }
    for (size_t i = 0; i < ARRAY_LEN(signers); i++) {
        json_set_str(flags, textf("cluster-signing-%s-cert-file", signers[i][0]), signers[i][1]);
        json_set_str(flags, textf("cluster-signing-%s-key-file", signers[i][0]), signers[i][1]);
    }
}

static void proxy_flags(const struct host *h, yyjson_mut_val *flags)
{
    set_all(flags, ARGS(
        "kubeconfig", (HOST_NODE_CONF),
        "hostname-override", h->name,
        "cluster-cidr", json_str(h->cluster, "podCIDR")));
    if (!text_is(json_str(h->cluster, "podNetwork"), "none")) {
        set_all(flags, ARGS(
            "pod-network", json_str(h->cluster, "podNetwork"),
            "cni-conf-dir", HOST_CNI "/net.d",
            "cni-bin-dir", HOST_CNI "/bin"));
    }
    if (text_is(json_str(h->cluster, "podNetwork"), "wireguard")) {
        json_set_str(flags, "wireguard-key-dir", HOST_GENERATED "/wireguard");
    }
}

static void kubelet_flags(const struct host *h, yyjson_mut_val *flags)
{
    set_all(flags, ARGS(
        "kubeconfig", (HOST_NODE_CONF),
        "hostname-override", h->name,
        "node-ip", h->address,
        "container-runtime-endpoint", ("unix://" HOST_SOCKET),
        "pod-infra-container-image", NODE_PAUSE,
        "pinned-images-file", (HOST_PINNED),
        "cluster-dns", host_service_address(h, 10),
        "cluster-domain", json_str(h->cluster, "clusterDomain"),
        "resolv-conf", GENERATED("resolv.conf"),
        "tls-cipher-suites", (CIPHERS),
        "client-ca-file", PKI("cluster-ca.crt"),
        "anonymous-auth", "false",
        "authorization-mode", "Webhook"));
    /* A worker gets this certificate once its kubelet has registered the node's address. */
    if (files_exists(PKI("kubelet.pem"))) {
        set_all(flags, ARGS(
            "tls-cert-file", PKI("kubelet.pem"),
            "tls-private-key-file", PKI("kubelet.pem")));
    }
}
/* clang-format on */

static yyjson_mut_val *own_flags(enum component_id id, const struct host *h)
{
    yyjson_mut_val *flags = jsonf("{}");

    switch (id) {
    case COMPONENT_CONTAINERD:
        set_all(flags, ARGS("config", GENERATED("containerd.toml"), "log-level", "warn"));
        break;
    case COMPONENT_STORE:
        store_flags(h, flags);
        break;
    case COMPONENT_APISERVER:
        apiserver_flags(h, flags);
        break;
    case COMPONENT_CONTROLLERS:
        controller_flags(h, flags);
        break;
    case COMPONENT_SCHEDULER:
        control_flags("scheduler", flags);
        break;
    case COMPONENT_PROXY:
        proxy_flags(h, flags);
        break;
    case COMPONENT_KUBELET:
        kubelet_flags(h, flags);
        break;
    case COMPONENT_AGENT:
    case COMPONENT_VIP:
    case COMPONENT_COUNT:
        break;
    }
    return flags;
}

/* --- the user's flags ------------------------------------------------------------------------- */

static void push_flag(yyjson_mut_val *command, const char *name, yyjson_mut_val *value)
{
    json_push(command, textf("--%s=%s", name,
                             yyjson_mut_is_str(value) ? json_str(value, "") : json_text(value)));
}

static void push_flags(yyjson_mut_val *command, yyjson_mut_val *flags)
{
    JSON_EACH_KEY(key, flags) {
        yyjson_mut_val *value = yyjson_mut_obj_iter_get_val(key);

        JSON_EACH(item, value) {
            push_flag(command, yyjson_mut_get_str(key), item);
        }
        if (!yyjson_mut_is_arr(value)) {
            push_flag(command, yyjson_mut_get_str(key), value);
        }
    }
}

static void merge_flags(yyjson_mut_val *flags, yyjson_mut_val *state, enum component_id id)
{
    JSON_EACH_KEY(key, kube_json_get(kube_json_get(state, "components"), components[id].name)) {
        json_set(flags, yyjson_mut_get_str(key), yyjson_mut_obj_iter_get_val(key));
    }
}

static void merge_user_flags(yyjson_mut_val *flags, const struct host *h, enum component_id id)
{
    bool is_rejected = *json_str(h->machine, "rejected") != '\0';

    merge_flags(flags, is_rejected ? kube_json_get(h->machine, "proven") : h->cluster, id);
    merge_flags(flags, h->machine, id);
}

yyjson_mut_val *component_flag(enum component_id id, const struct host *h, const char *flag)
{
    yyjson_mut_val *flags = jsonf("{}");

    merge_user_flags(flags, h, id);
    return kube_json_get(flags, flag);
}

yyjson_mut_val *component_command(enum component_id id, const struct host *h)
{
    yyjson_mut_val *flags = own_flags(id, h);
    yyjson_mut_val *command = jsonf("[]");

    json_push(command, host_program(components[id].program));
    if (id == COMPONENT_AGENT || id == COMPONENT_VIP) {
        json_push(command, textf("run-%s", components[id].name));
    }
    merge_user_flags(flags, h, id);
    push_flags(command, flags);
    return command;
}

static bool value_is_valid(yyjson_mut_val *value)
{
    const char *text = json_str(value, "");

    for (size_t i = 0; i < yyjson_mut_get_len(value) && yyjson_mut_is_str(value); i++) {
        if ((unsigned char)text[i] < ' ') {
            return false;
        }
    }
    return kube_json_is_set(value) && !yyjson_mut_is_ctn(value);
}

static bool flag_is_valid(enum component_id id, const char *name, yyjson_mut_val *value)
{
    bool ok = yyjson_mut_is_arr(value) || value_is_valid(value);

    if (*name == '\0' || *name == '-' ||
        name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-")] != '\0' ||
        text_is(name, "help") || text_is(name, "version") || text_is(name, "check-config")) {
        return fail("%s: %s is not a valid flag name; write it without dashes in front",
                    components[id].name, text_quoted(name));
    }
    if (strstr(reserved[id], textf(" %s ", name)) != NULL) {
        return fail("%s: keelson sets --%s itself; see man keelson for the settings",
                    components[id].name, name);
    }
    JSON_EACH(item, value) {
        ok = ok && value_is_valid(item);
    }
    return ok || fail("%s.%s must be a number, true, false, one line of text, or a list of those",
                      components[id].name, name);
}

static bool flags_are_valid(enum component_id id, yyjson_mut_val *flags)
{
    yyjson_mut_val *command = jsonf("[]");
    const char *program = programs_find(programs_own(), components[id].program);
    const char *output;

    if (!yyjson_mut_is_obj(flags)) {
        return fail("components.%s must map flag names to values", components[id].name);
    }
    JSON_EACH_KEY(key, flags) {
        if (!flag_is_valid(id, yyjson_mut_get_str(key), yyjson_mut_obj_iter_get_val(key))) {
            return false;
        }
    }
    json_push(command, program != NULL ? program : components[id].program);
    push_flags(command, flags);
    json_push(command, "--version");
    return run_quietly(run_args(command), &output) ||
           fail("%.*s", (int)strcspn(output, "\n"), output);
}

bool components_check(yyjson_mut_val *setting)
{
    if (!yyjson_mut_is_obj(setting)) {
        return fail("components must map component names to their flags");
    }
    JSON_EACH_KEY(key, setting) {
        enum component_id id = 0;

        while (id < COMPONENT_COUNT &&
               (reserved[id] == NULL || !yyjson_mut_equals_str(key, components[id].name))) {
            id++;
        }
        if (id == COMPONENT_COUNT) {
            return fail("unknown component %s; there are apiserver, controller-manager, scheduler, "
                        "kubelet, kube-proxy, store and containerd",
                        json_text(key));
        }
        if (!flags_are_valid(id, yyjson_mut_obj_iter_get_val(key))) {
            return false;
        }
    }
    return true;
}

bool components_set(yyjson_mut_val *setting, const char *change)
{
    const char *end = change + strcspn(change, "=");
    const char *dot = memchr(change, '.', (size_t)(end - change));
    bool removes = *end == '\0' && view_ends_with(view_str(change), "-");
    const char *component;
    yyjson_mut_val *flags;

    if (dot == NULL || (*end == '\0' && !removes)) {
        return fail("--extra-config %s: expected COMPONENT.FLAG=VALUE, or COMPONENT.FLAG- to "
                    "remove a flag",
                    text_quoted(change));
    }
    component = text_of(view_between(change, dot));
    flags = json_object(setting, text_is(component, "etcd") ? "store" : component);
    if (removes) {
        json_set(flags, text_of(view_between(dot + 1, end - 1)), NULL);
    } else {
        json_set_str(flags, text_of(view_between(dot + 1, end)), end + 1);
    }
    return true;
}

void components_warn_of_registration(const struct flag_list *changes)
{
    for (size_t i = 0; i < changes->n; i++) {
        struct kvs_view change = view_str(changes->items[i]);

        if (view_starts_with(change, "kubelet.node-labels=") ||
            view_starts_with(change, "kubelet.register-with-taints=")) {
            (void)fail("%s applies only to new nodes; change existing ones with kubectl label or "
                       "kubectl taint",
                       changes->items[i]);
        }
    }
}
