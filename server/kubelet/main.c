/* kubelet: runs the pods that are bound to this node, and reports their status. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/confine.h"
#include "base/error.h"
#include "base/view.h"
#include "field_flags.h"
#include "flags/flags.h"
#include "host.h"
#include "kube/node/kubelet/driver/cgroups/cgroup_tree.h"
#include "kube/node/kubelet/driver/kubelet.h"
#include "kube/node/kubelet/driver/parser/parser.h"
#include "kube/node/kubelet/driver/trial.h"
#include "provider_files.h"
#include "settings.h"
#include "shared/named_files.h"
#include "shared/unprivileged.h"
#include "unsupported.h"
#include "kube/node/kubelet/node/taints.h"
#include "shared/version_flag.h"

static int parse(struct kubelet_options *o,
                 struct field_flags *fields,
                 bool *help,
                 bool *check_files,
                 bool quiet,
                 int argc,
                 char **argv,
                 struct kvs_error *e)
{
    struct kubelet_settings *s = &o->settings;
    const char *version = NULL;
    const struct flag own[] = {
        {"Cluster", "kubeconfig", FLAG_STRING, &o->kubeconfig, "",
         "kubeconfig with the node's identity: user system:node:NAME in group system:nodes"},
        {NULL, "bootstrap-kubeconfig", FLAG_STRING, &o->bootstrap_kubeconfig, "",
         "kubeconfig to join the cluster with if --kubeconfig has no valid certificate; that file "
         "is then written"},
        {NULL, "cert-dir", FLAG_STRING, &o->cert_dir, "/var/lib/kubelet/pki",
         "directory for the certificates that the cluster signs"},
        {NULL, "rotate-certificates", FLAG_BOOL, &s->rotate_certificates, "false",
         "renew the node's client certificate before it expires"},
        {NULL, "config", FLAG_STRING, &o->config, "",
         "file with a KubeletConfiguration; flags override it"},
        {NULL, "config-dir", FLAG_STRING, &o->config_dir, "",
         "directory whose *.conf files are merged into --config, in the order of their names"},
        {NULL, "check-config", FLAG_BOOL, &o->check, "",
         "check the --config file and the flags, and exit: status 2 if they are not valid"},
        {NULL, "check-files", FLAG_BOOL, check_files, "",
         "check the flags and the files that they name, change nothing, and exit"},
        {"Node", "hostname-override", FLAG_STRING, &o->hostname, "",
         "name of the node; default: the host name"},
        {NULL, "node-ip", FLAG_STRING, &o->node_ip, "",
         "address of the node, or one of each IP family; default: that of the default route"},
        {NULL, "node-labels", FLAG_STRING, &o->labels, "",
         "labels to register the node with: a=b,c=d"},
        {NULL, "register-with-taints", FLAG_STRING, &o->taints, "",
         "taints to register the node with: key=value:NoSchedule,..."},
        {NULL, "register-node", FLAG_BOOL, &s->register_node, "true",
         "create the Node object if it does not exist"},
        {NULL, "max-pods", FLAG_UINT, &s->max_pods, "110", "maximum number of pods"},
        {NULL, "cpu-manager-policy-options", FLAG_STRING, &s->cpu_options, "",
         "options of the static CPU policy, such as full-pcpus-only=true"},
        {NULL, "topology-manager-policy", FLAG_STRING, &s->numa_policy, "none",
         "none, best-effort, restricted or single-numa-node"},
        {NULL, "topology-manager-scope", FLAG_STRING, &s->numa_scope, "container",
         "what is kept on the same NUMA nodes: container or pod"},
        {NULL, "topology-manager-policy-options", FLAG_STRING, &s->numa_options, "",
         "such as prefer-closest-numa-nodes=true"},
        {NULL, "kube-reserved", FLAG_STRING, &s->kube_reserved, "",
         "resources reserved for the kubelet and the runtime: "
         "cpu=100m,memory=1Gi,ephemeral-storage=1Gi"},
        {NULL, "system-reserved", FLAG_STRING, &s->system_reserved, "",
         "resources reserved for other system processes"},
        {NULL, "eviction-hard", FLAG_STRING, &s->eviction.hard, KUBELET_EVICTION_HARD,
         "evict pods immediately when a resource falls below its threshold"},
        {NULL, "eviction-soft", FLAG_STRING, &s->eviction.soft, "",
         "evict pods when a resource stays below its threshold for the grace period"},
        {NULL, "eviction-soft-grace-period", FLAG_STRING, &s->eviction.grace, "",
         "grace period of each soft threshold: memory.available=1m30s"},
        {NULL, "eviction-minimum-reclaim", FLAG_STRING, &s->eviction.reclaim, "",
         "amount that eviction frees beyond the threshold: memory.available=500Mi"},
        {NULL, "eviction-max-pod-grace-period", FLAG_UINT, &s->eviction_grace_s, "0",
         "maximum seconds that a pod gets to terminate in a soft eviction"},
        {NULL, "eviction-pressure-transition-period", FLAG_DURATION_MS, &s->pressure_ms, "5m",
         "how long the node keeps reporting a pressure condition after it ends"},
        {NULL, "pods-per-core", FLAG_UINT, &s->pods_per_core, "0",
         "maximum number of pods for each CPU; 0: only --max-pods applies"},
        {NULL, "cloud-provider", FLAG_STRING, &o->cloud_provider, "",
         "external: taint the node until a cloud controller manager has initialized it"},
        {NULL, "provider-id", FLAG_STRING, &s->provider_id, "",
         "the cloud provider's ID for this machine"},
        {NULL, "seccomp-default", FLAG_BOOL, &s->seccomp_default, "false",
         "use the runtime's default seccomp profile for containers that specify none"},
        {NULL, "allowed-unsafe-sysctls", FLAG_STRING, &s->unsafe_sysctls, "",
         "unsafe sysctls that pods may set: kernel.msg*,net.core.somaxconn"},
        {"Containers", "container-runtime-endpoint", FLAG_STRING, &s->runtime_endpoint,
         "unix:///run/containerd/containerd.sock", "socket of containerd, CRI-O or cri-dockerd"},
        {NULL, "root-dir", FLAG_STRING, &o->root_dir, "/var/lib/kubelet",
         "directory for volumes and other files of pods"},
        {NULL, "pod-log-dir", FLAG_STRING, &o->log_dir, "/var/log/pods",
         "directory for the logs of containers"},
        {NULL, "pod-infra-container-image", FLAG_STRING, &o->sandbox_image,
         "registry.k8s.io/pause:3.10", "image of the runtime's pod sandboxes; it is never removed"},
        {NULL, "pinned-images-file", FLAG_STRING, &o->pinned_images, "",
         "file with one image per line; these images are never removed"},
        {NULL, "containers-share-cgroup", FLAG_BOOL, &o->containers_share_cgroup, "",
         "containers run in the runtime's cgroup: report no CPU and memory usage for them"},
        {NULL, "pods-per-shim", FLAG_UINT, &o->pods_per_shim, "1",
         "how many pods of one namespace may share a shim of containerd"},
        {NULL, "image-credential-provider-config", FLAG_STRING, &o->provider_config, "",
         "file with a CredentialProviderConfig, or a directory of such files"},
        {NULL, "image-credential-provider-bin-dir", FLAG_STRING, &o->provider_dir, "",
         "directory with the programs of the credential providers"},
        {NULL, "pod-manifest-path", FLAG_STRING, &s->static_pods, "",
         "directory of static pod manifests"},
        {NULL, "file-check-frequency", FLAG_DURATION_MS, &s->file_check_ms, "20s",
         "interval between checks of the --pod-manifest-path directory"},
        {NULL, "cgroup-driver", FLAG_STRING, &s->cgroup_driver, "cgroupfs",
         "cgroupfs or systemd, if the container runtime does not report its own"},
        {NULL, "cgroup-root", FLAG_STRING, &s->cgroup_root, "", "parent cgroup of all pods"},
        {NULL, "cgroups-per-qos", FLAG_BOOL, &s->cgroups_per_qos, "true",
         "create cgroups for QoS classes and pods"},
        {NULL, "cpu-cfs-quota", FLAG_BOOL, &s->cpu_quota, "true",
         "enforce the CPU limits of containers"},
        {NULL, "cluster-dns", FLAG_STRING, &s->cluster_dns, "",
         "DNS servers for pods: address,address"},
        {NULL, "cluster-domain", FLAG_STRING, &s->cluster_domain, "cluster.local",
         "DNS domain of the cluster"},
        {NULL, "resolv-conf", FLAG_STRING, &s->resolv_conf, "/etc/resolv.conf",
         "the node's resolver configuration"},
        {"Serving", "address", FLAG_STRING, &s->address, "0.0.0.0",
         "address to serve logs, exec, port-forward and metrics on"},
        {NULL, "port", FLAG_UINT, &s->port, "10250", "HTTPS port on --address"},
        {NULL, "client-ca-file", FLAG_STRING, &s->client_ca_file, "", "CA of client certificates"},
        {NULL, "anonymous-auth", FLAG_BOOL, &s->anonymous, "false",
         "accept requests without a certificate or token, as user system:anonymous"},
        {NULL, "authentication-token-webhook", FLAG_BOOL, &s->token_webhook, "true",
         "accept bearer tokens that the API server accepts"},
        {NULL, "authorization-mode", FLAG_STRING, &o->authorization_mode, "Webhook",
         "Webhook: ask the API server whether a user may access nodes/proxy, nodes/metrics and so "
         "on; AlwaysAllow: allow all users"},
        {NULL, "tls-cert-file", FLAG_STRING, &s->cert_file, "",
         "server certificate; default: created on each start"},
        {NULL, "tls-private-key-file", FLAG_STRING, &s->key_file, "", "key of --tls-cert-file"},
        {NULL, "rotate-server-certificates", FLAG_BOOL, &s->server_bootstrap, "false",
         "have the server certificate signed by the cluster, and renew it; each request must be "
         "approved"},
        {NULL, "healthz-bind-address", FLAG_STRING, &s->healthz_address, "127.0.0.1",
         "address for /healthz over HTTP"},
        {NULL, "healthz-port", FLAG_UINT, &s->healthz_port, "10248", "port for /healthz; 0: none"},
        {"Other", "container-runtime", FLAG_NO_EFFECT, NULL, "remote", "no effect: always remote"},
        {NULL, "network-plugin", FLAG_NO_EFFECT, NULL, "cni", "no effect: always cni"},
        {NULL, "fail-swap-on", FLAG_STRING, &o->fail_swap_on, "false",
         "true: do not start on a machine with swap"},
        {NULL, "fail-cgroupv1", FLAG_BOOL, &s->fail_cgroup_v1, "false",
         "do not start on a machine without cgroup v2"},
        {NULL, "make-iptables-util-chains", FLAG_BOOL, &s->util_chains, "false",
         "create the iptables chains KUBE-IPTABLES-HINT and KUBE-FIREWALL"},
        {NULL, "protect-kernel-defaults", FLAG_BOOL, &s->protect_kernel, "false",
         "do not start unless the kernel has the settings that Kubernetes expects"},
        {NULL, "emulated-version", FLAG_STRING, &s->emulated_version, "1.36",
         "release of Kubernetes whose behaviour and default gates apply: 1.36 or 1.37"},
        {NULL, "feature-gates", FLAG_STRING, &s->flag_gates, "",
         "A=true,B=false; a gate that cannot be changed causes a warning"},
        {NULL, "runtime-cgroups", FLAG_NO_EFFECT, NULL, "", "no effect"},
        {NULL, "kubelet-cgroups", FLAG_NO_EFFECT, NULL, "", "no effect"},
        {NULL, "volume-plugin-dir", FLAG_STRING, &s->volume_plugin_dir, KUBELET_VOLUME_PLUGIN_DIR,
         "directory of FlexVolume drivers"},
        {NULL, "version", FLAG_OPTIONAL, &version, "", "print the version and exit"},
        {NULL, "help", FLAG_BOOL, help, "", "print this text and exit"},
    };
    const char **paths[] = {
        &o->kubeconfig,  &o->bootstrap_kubeconfig, &o->config,    &o->pinned_images,
        &s->static_pods, &s->client_ca_file,       &s->cert_file, &s->key_file};
    struct flag_table table = {.n = 0};
    struct flags flags = {
        .table = table.items, .env_prefix = "KUBELET_", .quiet = quiet, .arena = &s->arena};
    int err;

    flag_table_add(&table, own, ARRAY_LEN(own));
    field_flags_add(&table, fields);
    unsupported_add(&table);
    flags.n = table.n;
    err = process_flags_parse(&s->process, &flags, argc, argv, e);
    named_files_drop_empty(paths, ARRAY_LEN(paths));
    if (err == 0 && *help) {
        flags_print(&flags);
    } else if (err == 0) {
        err = version_flag_print(version, &o->version, e);
    }
    return err;
}

static int set_cloud(struct kubelet_options *o, struct kvs_error *e)
{
    static const char taint[] = "node.cloudprovider.kubernetes.io/uninitialized=true:NoSchedule";
    size_t len = strlen(o->taints) + sizeof taint + 1;
    char *taints;

    if (o->cloud_provider[0] == '\0') {
        return 0;
    }
    if (strcmp(o->cloud_provider, "external") != 0) {
        return error_set(e, KVS_E_INVALID,
                         "--cloud-provider: \"%s\" is not supported, only external",
                         o->cloud_provider);
    }
    taints = arena_alloc(&o->settings.arena, len);
    (void)snprintf(taints, len, "%s%s%s", o->taints, o->taints[0] != '\0' ? "," : "", taint);
    o->taints = taints;
    return 0;
}

static int
check_config_files(const struct kubelet_options *o, struct named_files *all, struct kvs_error *e)
{
    const struct named_file files[] = {
        {"--config", o->config, NAMED_TEXT, NAMED_REQUIRED},
        {"--config-dir", o->config_dir, NAMED_DIRECTORY, NAMED_REQUIRED},
        {"--image-credential-provider-config", o->provider_config, NAMED_ANY, NAMED_REQUIRED},
        {"--image-credential-provider-bin-dir", o->provider_dir, NAMED_DIRECTORY, NAMED_REQUIRED},
    };

    return named_files_check(all, files, ARRAY_LEN(files), e);
}

/* Not for --check-config, which installers run before these files exist. A node that joins replaces
 * a bad kubeconfig, and kubeadm deletes the bootstrap kubeconfig afterwards. */
static int
check_node_files(const struct kubelet_options *o, struct named_files *all, struct kvs_error *e)
{
    const struct kubelet_settings *s = &o->settings;
    bool joins = o->bootstrap_kubeconfig != NULL;
    const struct named_file files[] = {
        {"--kubeconfig", o->kubeconfig, joins ? NAMED_OUTPUT : NAMED_KUBECONFIG,
         joins ? NAMED_OPTIONAL : NAMED_REQUIRED},
        {"--bootstrap-kubeconfig", o->bootstrap_kubeconfig, NAMED_TEXT, NAMED_OPTIONAL},
        {"--client-ca-file (authentication.x509.clientCAFile)", s->client_ca_file, NAMED_CERTS,
         NAMED_REQUIRED},
        {"--tls-cert-file (tlsCertFile)", s->cert_file, NAMED_CERTS, NAMED_REQUIRED},
        {"--tls-private-key-file (tlsPrivateKeyFile)", s->key_file, NAMED_CERT_KEY, NAMED_REQUIRED},
        {"--resolv-conf (resolvConf)", s->resolv_conf, NAMED_TEXT, NAMED_EXPECTED},
        {"--pod-manifest-path (staticPodPath)", s->static_pods, NAMED_ANY, NAMED_EXPECTED},
        {"--pinned-images-file", o->pinned_images, NAMED_TEXT, NAMED_EXPECTED},
        {"--volume-plugin-dir (volumePluginDir)", s->volume_plugin_dir, NAMED_DIRECTORY,
         NAMED_OPTIONAL},
        {"--cert-dir", o->cert_dir, NAMED_DIRECTORY, NAMED_OPTIONAL},
        {"--root-dir", o->root_dir, NAMED_DIRECTORY, NAMED_OPTIONAL},
        {"--pod-log-dir", o->log_dir, NAMED_DIRECTORY, NAMED_OPTIONAL},
    };

    return named_files_check(all, files, ARRAY_LEN(files), e);
}

/* The command line is read twice: it names the configuration file, and overrides it. */
static int configure(struct kubelet_options *o,
                     struct named_files *files,
                     bool *help,
                     bool *check_files,
                     int argc,
                     char **argv,
                     struct kvs_error *e)
{
    const struct flag swap = {.type = FLAG_BOOL, .target = &o->settings.fail_swap_on};
    struct field_flags fields;
    int err = parse(o, &fields, help, check_files, true, argc, argv, e);

    if (err != 0 || *help || o->version) {
        return err;
    }
    err = check_config_files(o, files, e);
    err = err != 0 ? err : settings_read(&o->settings, o->config, o->config_dir, &fields, e);
    if (err == 0) {
        err = parse(o, &fields, help, check_files, false, argc, argv, e);
    }
    if (err == 0 && o->fail_swap_on != NULL && flag_assign(&swap, o->fail_swap_on) != 0) {
        err = error_set(e, KVS_E_INVALID, "--fail-swap-on: \"%s\" is neither true nor false",
                        o->fail_swap_on);
    }
    if (err == 0 && o->authorization_mode != NULL &&
        !settings_set_mode(&o->settings, view_str(o->authorization_mode))) {
        err = error_set(e, KVS_E_INVALID,
                        "--authorization-mode: \"%s\" is neither Webhook nor AlwaysAllow",
                        o->authorization_mode);
    }
    if (err == 0) {
        err = settings_check(&o->settings, e);
    }
    if (err == 0 && o->check) { /* else after the children have started */
        err = provider_files_read(o, e);
    }
    if (err == 0) {
        o->taints = o->taints != NULL ? o->taints : o->settings.taints;
        err = set_cloud(o, e);
    }
    if (err == 0) {
        err = kubelet_taints_check(o->taints, e);
    }
    if (err == 0 && o->kubeconfig == NULL && (!o->check || *check_files)) {
        err = error_set(e, KVS_E_INVALID, "--kubeconfig is required");
    }
    return err;
}

/* Returns the exit status that a start would have. */
static int check_node(struct kubelet_options *o, struct named_files *files, struct kvs_error *e)
{
    if (host_check(&o->settings, e) != 0) {
        return 1;
    }
    if (provider_files_read(o, e) != 0) {
        return 2;
    }
    return check_node_files(o, files, e) == 0 && kubelet_check(o, e) == 0 ? 0 : 1;
}

/* Returns the exit status. Only from here on are files read that may hold secrets. */
static int run_node(struct kubelet_options *o, struct named_files *files, struct kvs_error *e)
{
    if (provider_files_read(o, e) != 0) {
        return 2;
    }
    if (check_node_files(o, files, e) != 0 || confine_self("kubelet", CONFINE_MOUNTS, e) != 0) {
        return 1;
    }
    return kubelet_run(o, e) == 0 ? 0 : 1;
}

static int
run_with_children(struct kubelet_options *o, struct named_files *files, struct kvs_error *e)
{
    const struct process_flags *flags = &o->settings.process;
    struct unprivileged ports = {.uses_tls = true};
    struct unprivileged parser = {.uses_tls = true};
    int err = host_prepare(&o->settings, e);
    int status;

    err = err != 0
              ? err
              : unprivileged_start(&ports, "kubelet-ports", unprivileged_serve_ports, flags, e);
    err = err != 0 ? err
                   : unprivileged_start(&parser, "kubelet-parser", kubelet_parser_serve, flags, e);
    o->ports_socket = ports.socket;
    o->parser_socket = parser.socket;
    status = err != 0 ? 1 : run_node(o, files, e);
    unprivileged_stop(&ports);
    unprivileged_stop(&parser);
    return status;
}

int main(int argc, char **argv)
{
    struct kubelet_options options = {.root_dir = "/var/lib/kubelet",
                                      .log_dir = "/var/log/pods",
                                      .sandbox_image = "registry.k8s.io/pause:3.10",
                                      .labels = "",

                                      .cloud_provider = "",
                                      .write_settings = settings_write};
    struct kvs_error error = {0};
    struct named_files files = {.n = 0};
    bool help = false;
    bool check_files = false;
    int status = 0;

    kvs_alloc_exit_on_failure();
    settings_init(&options.settings);
    options.settings.single_process_oom_kill = cgroup_tree_version() == 1;
    if (configure(&options, &files, &help, &check_files, argc, argv, &error) != 0) {
        status = 2;
    } else if (!help && !options.version && check_files) {
        status = check_node(&options, &files, &error);
    } else if (!help && !options.version && !options.check) {
        status = run_with_children(&options, &files, &error);
    }
    if (status != 0) {
        named_files_print_error(&files, "kubelet", &error);
    }
    settings_fini(&options.settings);
    return status;
}
