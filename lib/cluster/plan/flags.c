/* The command lines of the components. */
#include <ctype.h>

#include "cluster/plan/plan_int.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/address_text.h"

/* The flags of one process. */
struct line {
    const struct plan_settings *s;
    enum component_id id;
    unsigned member;
    yyjson_mut_val *flags;
};

bool plan_user_sets(const struct plan_settings *s, enum component_id id, const char *flag)
{
    char *variable = (char *)textf("KEELSON_%s_%s", components[id].name, flag);

    for (char *c = variable; *c != '\0'; c++) {
        *c = (char)(*c == '-' ? '_' : toupper((unsigned char)*c));
    }
    return user_flags_get(s->flags, id, flag) != NULL || json_has(s->local.variables, variable);
}

static void set(const struct line *l, const char *const pairs[])
{
    for (size_t i = 0; pairs[i] != NULL; i += 2) {
        json_set_str(l->flags, pairs[i], pairs[i + 1]);
    }
}

/* For flags that also yield to the user's variables, over which a program prefers its flags. */
static void suggest(const struct line *l, const char *const pairs[])
{
    for (size_t i = 0; pairs[i] != NULL; i += 2) {
        if (!plan_user_sets(l->s, l->id, pairs[i])) {
            json_set_str(l->flags, pairs[i], pairs[i + 1]);
        }
    }
}

static const char *port_of(const struct plan_settings *s, enum component_id id)
{
    return textf("%u", plan_port(s, id, 0));
}

static const char *cluster_ca(const struct plan_settings *s)
{
    return plan_path(s, "pki/ca.crt", PKI("cluster-ca.crt"));
}

static const char *store_ca(const struct plan_settings *s)
{
    return plan_path(s, "pki/store/ca.crt", PKI("store-ca.crt"));
}

static const char *local_members(const struct plan_settings *s)
{
    const char *members = "";

    for (unsigned i = 0; i < s->local.store_nodes; i++) {
        members = textf("%s%setcd-%u=https://127.0.0.1:%u", members, i == 0 ? "" : ",", i + 1,
                        plan_port(s, COMPONENT_STORE, i) + 1);
    }
    return members;
}

/* clang-format off */
static void store_flags(const struct line *l)
{
    const struct plan_settings *s = l->s;
    const char *cert = plan_path(s, "pki/store/server.crt", PKI("store.pem"));
    const char *key = plan_path(s, "pki/store/server.key", PKI("store.pem"));
    const char *listens = s->is_local ? "127.0.0.1" : "0.0.0.0";
    const char *address = s->is_local ? "127.0.0.1" : address_host(s->address);
    const char *name = s->is_local ? plan_process_name(l->id, l->member) : s->name;
    unsigned port = plan_port(s, COMPONENT_STORE, l->member);
    /* Such a store stands in for the embedded one, with its name and data. */
    bool is_single = s->is_local && s->local.store_nodes == 1;

    set(l, ARGS(
        "name", is_single ? "keelson" : name,
        "data-dir", plan_path(s, is_single ? "store" : name, HOST_STORE),
        "listen-client-urls", textf("https://%s:%u", listens, port),
        "advertise-client-urls", textf("https://%s:%u", address, port),
        "client-cert-auth", "true",
        "trusted-ca-file", store_ca(s),
        "cert-file", cert,
        "key-file", key,
        "listen-peer-urls", is_single ? "" : textf("https://%s:%u", listens, port + 1)));
    if (s->is_local) {
        set(l, ARGS("auto-compaction-mode", "periodic", "auto-compaction-retention", "4m30s"));
    }
    if (is_single) {
        return;
    }
    set(l, ARGS(
        "initial-advertise-peer-urls", textf("https://%s:%u", address, port + 1),
        "peer-client-cert-auth", "true",
        "peer-trusted-ca-file", store_ca(s),
        "peer-cert-file", cert,
        "peer-key-file", key));
    if (s->is_local) {
        set(l, ARGS("initial-cluster", local_members(s)));
    } else {
        /* Only servers have certificates of this CA, and they may connect from another address. */
        set(l, ARGS("peer-skip-client-san-verification", "true"));
        set(l, ARGS("peer-cert-allowed-cn", "store")); /* its clients have the same CA */
        set(l, ARGS("client-crl-file", (HOST_STORE_CRL)));
    }
}

static void store_client_flags(const struct line *l, const char *urls_flag)
{
    const char *pair = l->id == COMPONENT_APISERVER
                           ? PKI("store-client.pem")
                           : textf(PKI("%s-store.pem"), components[l->id].name);

    set(l, ARGS(
        urls_flag, plan_store_urls(l->s),
        "etcd-cafile", store_ca(l->s),
        "etcd-certfile", plan_path(l->s, "pki/store/client.crt", pair),
        "etcd-keyfile", plan_path(l->s, "pki/store/client.key", pair)));
}

static void external_store_flags(const struct line *l)
{
    set(l, ARGS("etcd-servers", plan_store_urls(l->s)));
    if (l->s->installed.external_store.has_ca) {
        set(l, ARGS("etcd-cafile", (HOST_EXTERNAL_CA)));
    }
    if (l->s->installed.external_store.has_pair) {
        set(l, ARGS("etcd-certfile", (HOST_EXTERNAL_PAIR), "etcd-keyfile", (HOST_EXTERNAL_PAIR)));
    }
}

static const char *local_bind_addresses(const struct plan_settings *s)
{
    const char *more = s->local.bind_address != NULL ? s->local.bind_address : "";
    const char *own = s->local.has_containers ? textf("127.0.0.1,%s", s->address) : "127.0.0.1";

    if (text_is(more, "0.0.0.0") || text_is(more, "::")) {
        return more;
    }
    return *more == '\0' || json_has(address_split(own), more) ? own : textf("%s,%s", own, more);
}

static void local_apiserver_flags(const struct line *l)
{
    const struct plan_settings *s = l->s;

    if (yyjson_mut_arr_size(s->local.tls_sans) > 0) {
        set(l, ARGS("tls-san", text_joined(s->local.tls_sans, ",")));
    }
    set(l, ARGS(
        "cert-dir", plan_local_path(s, "pki"),
        "bind-address", local_bind_addresses(s),
        "secure-port", port_of(s, COMPONENT_APISERVER),
        "scheduler-health-port", port_of(s, COMPONENT_SCHEDULER),
        "controller-manager-health-port", port_of(s, COMPONENT_CONTROLLERS),
        "write-kubeconfig", plan_local_path(s, "pki/admin.conf"),
        "create-manifests", plan_local_path(s, "addons")));
}

static void installed_apiserver_flags(const struct line *l)
{
    set(l, ARGS(
        "shutdown-on-store-loss", "10s",
        "download-dir", (HOST_DOWNLOADS),
        "tls-cert-file", PKI("apiserver.pem"),
        "tls-private-key-file", PKI("apiserver.pem"),
        "client-ca-file", cluster_ca(l->s),
        "anonymous-auth", "false",
        "requestheader-client-ca-file", PKI("front-proxy-ca.crt"),
        "requestheader-allowed-names", "front-proxy-client",
        "requestheader-username-headers", "X-Remote-User",
        "requestheader-group-headers", "X-Remote-Group",
        "requestheader-extra-headers-prefix", "X-Remote-Extra-",
        "proxy-client-cert-file", PKI("front-proxy-client.pem"),
        "proxy-client-key-file", PKI("front-proxy-client.pem"),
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

static void apiserver_flags(const struct line *l)
{
    const struct plan_settings *s = l->s;

    if (s->installed.external_store.is_used) {
        external_store_flags(l);
    } else if (s->is_local && plan_count(s, COMPONENT_STORE) == 0) {
        set(l, ARGS("store", textf("embedded:%s", plan_local_path(s, "store")),
            "store-listen", plan_store_urls(s)));
    } else {
        store_client_flags(l, "etcd-servers");
    }
    if (s->is_local) {
        local_apiserver_flags(l);
    } else {
        installed_apiserver_flags(l);
    }
    if (!s->is_local || s->local.has_containers) {
        set(l, ARGS("advertise-address", s->address));
    }
    suggest(l, ARGS(
        "encryption-provider-config", plan_encryption_path(s),
        "history-dir", plan_path(s, "keelson-history", HOST_HISTORY),
        "service-cluster-ip-range", s->service_cidr,
        "service-account-issuer", textf("https://kubernetes.default.svc.%s", s->domain),
        "tls-cipher-suites", (CIPHERS),
        "enable-bootstrap-token-auth", "true",
        "enable-admission-plugins", "NodeRestriction",
        "profiling", "false"));
    if (!plan_user_sets(s, l->id, "authorization-config")) { /* they exclude each other */
        suggest(l, ARGS("authorization-mode", "Node,RBAC"));
    }
}

/* Of the scheduler, and also of the controller manager. */
static void control_flags(const struct line *l)
{
    const struct plan_settings *s = l->s;
    const char *kubeconfig =
        textf("%s/%s.conf", plan_path(s, "pki", HOST_GENERATED), components[l->id].name);

    /* Only our own store has certificates that can read but not write. With another one, these two
     * read through the API server. */
    if (!s->installed.external_store.is_used) {
        store_client_flags(l, "store");
    }
    set(l, ARGS(
        "kubeconfig", kubeconfig,
        "secure-port", port_of(s, l->id),
        "client-ca-file", cluster_ca(s)));
    suggest(l, ARGS(
        "authentication-kubeconfig", kubeconfig,
        "authorization-kubeconfig", kubeconfig,
        "bind-address", "127.0.0.1",
        "profiling", "false"));
    if (!s->is_local) {
        const char *pair =
            l->id == COMPONENT_SCHEDULER ? PKI("scheduler-loopback.pem") : PKI("loopback.pem");

        set(l, ARGS("tls-cert-file", pair, "tls-private-key-file", pair));
        if (!plan_user_sets(s, l->id, "config") &&
            !plan_user_sets(s, l->id, "leader-elect-lease-duration") &&
            !plan_user_sets(s, l->id, "leader-elect-retry-period")) {
            /* It outlasts two syncs of five seconds in a row, and still ends before the lease. */
            suggest(l, ARGS("leader-elect-renew-deadline", "12.5s"));
        }
    } else if (s->local.store_nodes == 1) {
        /* There is one of each, and renewing its lease would write to disk every two seconds. */
        suggest(l, ARGS("leader-elect", "false"));
    }
}

static void signer_flags(const struct line *l)
{
    static const char *const signers[][2] = {
        {"kube-apiserver-client", PKI("cluster-signer.pem")},
        {"kubelet-client", PKI("cluster-signer.pem")},
        {"legacy-unknown", PKI("cluster-signer.pem")},
        {"kubelet-serving", PKI("kubelet-signer.pem")}};

    if (l->s->is_local) {
        set(l, ARGS(
            "cluster-signing-cert-file", cluster_ca(l->s),
            "cluster-signing-key-file", plan_local_path(l->s, "pki/ca.key")));
        return;
    }
    set(l, ARGS("approve-kubelet-serving-certificates", "true"));
    for (size_t i = 0; i < ARRAY_LEN(signers); i++) {
        set(l, ARGS(
            textf("cluster-signing-%s-cert-file", signers[i][0]), signers[i][1],
            textf("cluster-signing-%s-key-file", signers[i][0]), signers[i][1]));
    }
}

static void controller_flags(const struct line *l)
{
    const struct plan_settings *s = l->s;

    control_flags(l);
    signer_flags(l);
    set(l, ARGS("root-ca-file", cluster_ca(s)));
    suggest(l, ARGS(
        "controllers", "*,tokencleaner",
        "use-service-account-credentials", "true",
        "terminated-pod-gc-threshold", "12500"));
    if (!s->is_local || s->local.has_containers) {
        set(l, ARGS("allocate-node-cidrs", "true", "cluster-cidr", s->pod_cidr));
        suggest(l, ARGS(
            "service-cluster-ip-range", s->service_cidr,
            "load-balancer-node-addresses", "true")); /* address ranges override it */
    }
    if (plan_count(s, COMPONENT_VIP) > 0) {
        set(l, ARGS("load-balancer-extra-addresses", s->installed.virtual_address));
    }
}

static void containerd_flags(const struct line *l)
{
    set(l, ARGS(
        "config", l->s->is_local ? NODE_CONTAINERD : HOST_RUNTIME_CONF,
        "log-level", "warn"));
}

static void proxy_flags(const struct line *l)
{
    const char *network = l->s->installed.pod_network;
    unsigned mtu = l->s->installed.mtu;

    set(l, ARGS("hostname-override", l->s->name, "cluster-cidr", l->s->pod_cidr));
    if (l->s->is_local) {
        set(l, ARGS("config", (NODE_CONFIG_PROXY), "cni-conf-dir", USUAL_CNI_CONF));
        return;
    }
    set(l, ARGS("kubeconfig", (HOST_PROXY_CONF)));
    if (!text_is(network, "none")) {
        set(l, ARGS(
            "pod-network", network,
            "pod-network-mtu", mtu == 0 ? "auto" : textf("%u", mtu),
            "service-routes", l->s->service_cidr,
            "cni-conf-dir", plan_cni_conf(l->s->installed.has_private_cni),
            "cni-bin-dir", plan_cni_bin(l->s->installed.has_private_cni)));
    }
    if (text_is(network, "wireguard")) {
        set(l, ARGS("wireguard-key-dir", GENERATED("wireguard")));
    }
}

/* A small machine never has the 100Mi available that the kubelet wants by default. With a lower
 * threshold alone, pods would push our programs' pages out of memory before they are evicted. The
 * reserve prevents that, because it limits the cgroup of all pods. */
static void small_machine_flags(const struct line *l)
{
    enum { SMALL_MIB = 384, PODS_LEAST_MIB = 48 };
    unsigned long memory = l->s->installed.memory_mib;
    unsigned long reserve = l->s->is_server ? 144 : 120;

    /* Flags would override the user's files. */
    if (memory <= PODS_LEAST_MIB || memory >= SMALL_MIB || plan_user_sets(l->s, l->id, "config") ||
        plan_user_sets(l->s, l->id, "config-dir")) {
        return;
    }
    /* Added to the user's amounts, the reserve could exceed the machine's memory. */
    if (!plan_user_sets(l->s, l->id, "system-reserved") &&
        !plan_user_sets(l->s, l->id, "eviction-hard")) {
        reserve = reserve < memory - PODS_LEAST_MIB ? reserve : memory - PODS_LEAST_MIB;
        set(l, ARGS("kube-reserved", textf("memory=%luMi", reserve)));
    }
    set(l, ARGS("eviction-hard", ("memory.available<10Mi,nodefs.available<10%,nodefs.inodesFree<5%,"
                                  "imagefs.available<15%,imagefs.inodesFree<5%")));
}

static void kubelet_flags(const struct line *l)
{
    const struct plan_settings *s = l->s;
    const char *socket = s->installed.runtime_socket;

    set(l, ARGS(
        "kubeconfig", plan_path(s, textf("pki/kubelet-%s.conf", s->name), HOST_NODE_CONF),
        "hostname-override", s->name,
        "node-ip", s->second_address == NULL ? s->address
                                             : textf("%s,%s", s->address, s->second_address),
        "pod-infra-container-image", PLAN_PAUSE_IMAGE,
        "client-ca-file", cluster_ca(s)));
    if (s->is_local) {
        set(l, ARGS("config", (NODE_CONFIG_KUBELET)));
        return;
    }
    set(l, ARGS(
        "container-runtime-endpoint", textf("unix://%s", socket != NULL ? socket : HOST_SOCKET),
        "pinned-images-file", (HOST_PINNED),
        "cluster-dns", plan_service_address(s->service_cidr, 10),
        "cluster-domain", s->domain,
        "resolv-conf", GENERATED("resolv.conf"),
        "tls-cipher-suites", (CIPHERS),
        "anonymous-auth", "false",
        "authorization-mode", "Webhook"));
    small_machine_flags(l);
    if (plan_ends_pods_at_shutdown(s)) {
        set(l, ARGS("config", GENERATED("kubelet.yaml")));
    }
    /* A worker gets this certificate once its kubelet has registered the node's address. */
    if (s->installed.has_kubelet_certificate) {
        set(l, ARGS(
            "tls-cert-file", PKI("kubelet.pem"),
            "tls-private-key-file", PKI("kubelet.pem")));
    }
}
/* clang-format on */

static void open_metrics(const struct line *l)
{
    if (l->id == COMPONENT_STORE) {
        set(l, ARGS("listen-metrics-urls", textf("http://0.0.0.0:%d", PLAN_STORE_METRICS_PORT)));
    } else if (l->id == COMPONENT_CONTROLLERS || l->id == COMPONENT_SCHEDULER) {
        set(l, ARGS("bind-address", "0.0.0.0"));
    }
}

/* An add-on that is off stays off, whatever the user's flags say. */
static void turn_off_addons(const struct line *l)
{
    yyjson_mut_val *addons = l->s->addons;

    if (l->id == COMPONENT_CONTROLLERS && !plan_has_addon(addons, "load-balancer")) {
        set(l, ARGS("load-balancer-node-addresses", "false"));
        json_set(l->flags, "load-balancer-extra-addresses", NULL);
        json_set(l->flags, "load-balancer-ip-ranges", NULL);
    }
    if (l->id == COMPONENT_PROXY && !plan_has_addon(addons, "kube-proxy")) {
        set(l, ARGS("ignore-services", "true"));
    }
    if (l->id == COMPONENT_PROXY && !plan_has_addon(addons, "network-policy")) {
        set(l, ARGS("ignore-network-policies", "true"));
    }
}

yyjson_mut_val *plan_args(const struct plan_settings *s, enum component_id id, unsigned member)
{
    static void (*const writers[COMPONENT_COUNT])(const struct line *l) = {
        [COMPONENT_CONTAINERD] = containerd_flags, [COMPONENT_STORE] = store_flags,
        [COMPONENT_APISERVER] = apiserver_flags,   [COMPONENT_CONTROLLERS] = controller_flags,
        [COMPONENT_SCHEDULER] = control_flags,     [COMPONENT_PROXY] = proxy_flags,
        [COMPONENT_KUBELET] = kubelet_flags,
    };
    const struct line line = {s, id, member, jsonf("{}")};
    yyjson_mut_val *args = jsonf("[]");

    if (writers[id] == NULL) {
        json_push(args, textf("run-%s", components[id].name));
        return args;
    }
    writers[id](&line);
    if (plan_has_addon(s->addons, "monitoring")) {
        open_metrics(&line);
    }
    json_merge(line.flags, kube_json_get(s->flags, components[id].name));
    turn_off_addons(&line);
    user_flags_push(args, "--", line.flags);
    if (id == COMPONENT_APISERVER && !plan_has_addon(s->addons, "metrics")) {
        /* This adds to the user's setting. */
        json_push(args, "--runtime-config=metrics.k8s.io/v1beta1=false,metrics.k8s.io/v1=false");
    }
    return args;
}
