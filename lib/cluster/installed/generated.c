#include "cluster/installed/generated.h"

#include <sys/prctl.h>

#include <linux/capability.h>

#include "cluster/installed/admin.h"
#include "cluster/installed/components.h"
#include "cluster/installed/keys.h"
#include "cluster/installed/registries.h"
#include "cluster/plan/node_paths.h"
#include "cluster/plan/paths.h"
#include "cluster/script/capable.h"
#include "cluster/script/files.h"
#include "cluster/script/resolvers.h"

#define CRI "plugins.\"io.containerd.grpc.v1.cri\""

/* Who changed what, and who read Secrets. The cluster's own traffic is left out, so that an idle
 * cluster does not write to the log. */
static const char audit_policy[] =
    "apiVersion: audit.k8s.io/v1\n"
    "kind: Policy\n"
    "omitStages: [RequestReceived]\n"
    "rules:\n"
    "- level: None\n"
    "  resources:\n"
    "  - {group: coordination.k8s.io, resources: [leases]}\n"
    "  - {group: \"\", resources: [events]}\n"
    "  - {group: events.k8s.io}\n"
    "  - {group: authentication.k8s.io}\n"
    "  - {group: authorization.k8s.io}\n"
    "- level: None\n"
    "  users: [\"system:kube-controller-manager\", \"system:kube-scheduler\", "
    "\"system:apiserver\"]\n"
    "- level: None\n"
    "  userGroups: [\"system:nodes\", \"system:serviceaccounts:kube-system\"]\n"
    "- level: Metadata\n"
    "  resources:\n"
    "  - {group: \"\", resources: [secrets, pods/exec, pods/attach, pods/portforward]}\n"
    "- level: Metadata\n"
    "  verbs: [create, update, patch, delete, deletecollection]\n";

static bool write_file(const char *name, const char *text)
{
    return files_write(textf(HOST_GENERATED "/%s", name),
                       view_str(textf(GENERATED_MARK "%s", text)), 0600);
}

bool generated_is_ours(const char *path)
{
    return !files_exists(path) || view_starts_with(files_read(path), GENERATED_MARK);
}

const char *generated_kubeconfig(const char *cluster, const char *user)
{
    return textf("apiVersion: v1\n"
                 "kind: Config\n"
                 "current-context: keelson\n"
                 "contexts:\n"
                 "- {name: keelson, context: {cluster: keelson, user: keelson}}\n"
                 "clusters:\n"
                 "- name: keelson\n"
                 "  cluster: {%s}\n"
                 "users:\n"
                 "- name: keelson\n"
                 "  user: {%s}\n",
                 cluster, user);
}

/* A node may reach a server under an address that the server's certificate lacks. */
static bool write_kubeconfig(const char *name, const char *port, const char *ca, const char *pair)
{
    return write_file(
        textf("%s.conf", name),
        generated_kubeconfig(
            textf("server: \"https://127.0.0.1:%s\", certificate-authority: " HOST_PKI
                  "/%s-ca.crt%s",
                  port, ca, text_is(name, "node") ? ", tls-server-name: kubernetes" : ""),
            textf("client-certificate: " HOST_PKI "/%s.pem, client-key: " HOST_PKI "/%s.pem", pair,
                  pair)));
}

/* In a file of their own, because the store reads them only at its first start. Later they say
 * "existing", so that a member that has lost its data does not start an empty cluster. */
static bool write_store_environment(const struct host *h)
{
    const char *members = json_str(h->machine, "initialStore.cluster");
    const char *state = json_str(h->machine, "initialStore.state");

    if (*members == '\0') {
        members = textf("%s=https://%s:" HOST_PEER_PORT, h->name, h->address);
    }
    return write_file("store.env", textf("ETCD_INITIAL_CLUSTER=%s\nETCD_INITIAL_CLUSTER_STATE=%s\n"
                                         "ETCD_INITIAL_CLUSTER_TOKEN=%s\n",
                                         members, *state == '\0' ? "existing" : state,
                                         json_str(h->machine, "id")));
}

static bool write_server(const struct host *h)
{
    yyjson_mut_val *keys = keys_load();

    return keys != NULL && admin_write(h) && files_make_dir(HOST_MANIFESTS, 0700) &&
           write_store_environment(h) &&
           write_kubeconfig("master", HOST_BALANCER_PORT, "cluster", "master") &&
           write_kubeconfig("scheduler", HOST_BALANCER_PORT, "cluster", "scheduler") &&
           write_kubeconfig("controller-manager", HOST_BALANCER_PORT, "cluster",
                            "controller-manager") &&
           write_kubeconfig("store", HOST_STORE_PORT, "store", "store-client") &&
           write_file("audit-policy.yaml", audit_policy) && files_make_dir(HOST_LOGS, 0700) &&
           write_file("encryption.yaml", textf("apiVersion: apiserver.config.k8s.io/v1\n"
                                               "kind: EncryptionConfiguration\n"
                                               "resources:\n"
                                               "- resources: [secrets]\n"
                                               "  providers:\n"
                                               "  - secretbox:\n"
                                               "      keys: %s\n",
                                               json_text(kube_json_get(keys, "encryption"))));
}

static bool write_containerd(const struct host *h)
{
    bool has_network = !text_is(json_str(h->cluster, "podNetwork"), "none");
    bool may_lower_score =
        !capable_is_guest() && prctl(PR_CAPBSET_READ, CAP_SYS_RESOURCE, 0, 0, 0) == 1;
    bool has_slices =
        yyjson_mut_equals_str(component_flag(COMPONENT_KUBELET, h, "cgroup-driver"), "systemd");
    struct buf toml;
    bool ok;

    buf_init(&toml);
    buf_printf(&toml,
               "version = 2\n"
               "root = \"" HOST_CONTAINERD "\"\n"
               "state = \"" HOST_RUN "/containerd\"\n"
               "disabled_plugins = [\"io.containerd.internal.v1.opt\"]\n"
               "[grpc]\n"
               "  address = \"" HOST_SOCKET "\"\n"
               "[" CRI "]\n"
               "  sandbox_image = \"" NODE_PAUSE "\"\n"
               "  netns_mounts_under_state_dir = true\n"
               "  restrict_oom_score_adj = %s\n"
               "  disable_apparmor = %s\n"
               "[" CRI ".cni]\n"
               "  bin_dir = \"%s\"\n"
               "  conf_dir = \"%s\"\n"
               "[" CRI ".containerd.runtimes.runc]\n"
               "  runtime_type = \"io.containerd.runc.v2\"\n"
               "[" CRI ".containerd.runtimes.runc.options]\n"
               "  BinaryName = \"%s\"\n"
               "  Root = \"" HOST_RUN "/runc\"\n"
               "  SystemdCgroup = %s\n",
               may_lower_score ? "false" : "true", capable_is_guest() ? "true" : "false",
               has_network ? HOST_CNI "/bin" : "/opt/cni/bin",
               has_network ? HOST_CNI "/net.d" : "/etc/cni/net.d", host_program("runc"),
               has_slices ? "true" : "false");
    ok = registries_write(h, &toml);
    return write_file("containerd.toml", text_take(&toml).data) && ok;
}

/* A link, so that it follows the machine's file. Pods cannot reach name servers on loopback. */
static bool link_resolvers(void)
{
    static const char upstream[] = "/run/systemd/resolve/resolv.conf";
    struct resolvers resolvers;

    resolvers_find(&resolvers);
    if (!resolvers.has_loopback && files_exists("/etc/resolv.conf")) {
        return files_link("/etc/resolv.conf", HOST_GENERATED "/resolv.conf");
    }
    if (resolvers.are_reachable && files_exists(upstream)) {
        return files_link(upstream, HOST_GENERATED "/resolv.conf");
    }
    return write_file("resolv.conf", resolvers.text);
}

bool generated_write(const struct host *h)
{
    return write_kubeconfig("node", HOST_BALANCER_PORT, "cluster", "node") &&
           (!h->is_server || write_server(h)) && write_containerd(h) && link_resolvers() &&
           files_make_dir(HOST_IMAGES, 0700) && files_make_dir(HOST_CNI "/net.d", 0700) &&
           files_link(host_program("keelson-cni"), HOST_CNI "/bin/keelson-cni") &&
           files_link(host_program("keelson-cni"), HOST_CNI "/bin/loopback");
}
