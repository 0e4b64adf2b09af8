/* Reads how k3s runs the kubelet, kube-proxy and containerd on this machine. */
#include <unistd.h>

#include "cluster/installed/machine/address.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/migrate/k3s_int.h"
#include "cluster/plan/paths.h"
#include "cluster/script/run.h"

#define PROVIDERS      "/var/lib/rancher/credentialprovider"
#define KUBELET_FOLDER "kubelet.conf.d"
#define TRIAL          "/run/keelson-kubelet-trial.d"

/* --- the kubelet ------------------------------------------------------------------------------ */

/* Kubernetes' own thresholds would evict pods sooner. And a kubelet that stops pods at a shutdown
 * ends those without a controller for good. */
static const char kubelet_defaults[] =
    "# Where the kubelet of k3s differs from Kubernetes'.\n"
    "apiVersion: kubelet.config.k8s.io/v1beta1\n"
    "kind: KubeletConfiguration\n"
    "evictionHard: {imagefs.available: 5%, nodefs.available: 5%, memory.available: 0%,\n"
    "               imagefs.inodesFree: 0%, nodefs.inodesFree: 0%}\n"
    "evictionMinimumReclaim: {imagefs.available: 10%, nodefs.available: 10%}\n"
    "shutdownGracePeriod: 0s\n"
    "shutdownGracePeriodCriticalPods: 0s\n";
static const char balancer_sysctls[] =
    "allowedUnsafeSysctls: [net.ipv4.ip_forward, net.ipv6.conf.all.forwarding]\n";

static bool
add_kubelet_file(const struct k3s *k, yyjson_mut_val *to, const char *name, const char *path)
{
    const char *text = origin_text(k->origin, path);
    char *flat = (char *)textf("%s", name);

    for (char *at = flat; (at = strchr(at, '/')) != NULL;) {
        *at = '-';
    }
    if (text != NULL) {
        json_set_str(to, flat, text);
    }
    return text != NULL;
}

static bool
add_kubelet_folder(const struct k3s *k, yyjson_mut_val *to, const char *prefix, const char *folder)
{
    JSON_EACH(entry, files_tree(folder)) {
        const char *name = textf("%s%s", prefix, json_str(entry, ""));

        if (options_match("*.conf", name) && kube_json_get(to, name) == NULL &&
            !add_kubelet_file(k, to, name, files_join(folder, json_str(entry, "")))) {
            return false;
        }
    }
    return true;
}

/* Removes a flag that becomes something else, and returns its value. */
static const char *take_flag(yyjson_mut_val *flags, const char *name, const char *otherwise)
{
    const char *value = options_last(flags, name, otherwise);

    json_set(flags, name, NULL);
    return value;
}

/* {NAME: TEXT}, with the names that k3s gives to its copies of the files in these two flags. */
static yyjson_mut_val *read_kubelet_files(const struct k3s *k, yyjson_mut_val *flags)
{
    const char *config = take_flag(flags, "config", NULL);
    const char *folder = take_flag(flags, "config-dir", NULL);
    bool has_balancer = !options_match(options_joined(k->options, "disable", ""), "servicelb");
    yyjson_mut_val *files = jsonf("{}");

    json_set_str(files, "00-k3s-defaults.conf",
                 textf("%s%s", kubelet_defaults, has_balancer ? balancer_sysctls : ""));
    return (config == NULL || add_kubelet_file(k, files, "10-cli-config.conf", config)) &&
                   (folder == NULL || add_kubelet_folder(k, files, "20-cli-config-dir-", folder)) &&
                   add_kubelet_folder(k, files, "", textf("%s/agent/etc/" KUBELET_FOLDER, k->data))
               ? files
               : NULL;
}

/* Keelson's own flags would override these fields. */
static void keep_fields(yyjson_mut_val *flags)
{
    yyjson_mut_val *config = jsonf("{}");

    JSON_EACH(name, files_list(TRIAL)) {
        json_merge(config, json_from_yaml(files_read(files_join(TRIAL, json_str(name, ""))), NULL));
    }
    k3s_suggest(flags, "cluster-dns", options_joined(config, "clusterDNS", ""));
    k3s_suggest(flags, "resolv-conf", json_str(config, "resolvConf"));
    k3s_suggest(flags, "pod-manifest-path", json_str(config, "staticPodPath"));
}

static bool take_kubelet_files(const struct k3s *k, yyjson_mut_val *flags)
{
    yyjson_mut_val *files = read_kubelet_files(k, flags);
    const char *output = "";
    bool ok = files != NULL && files_remove(TRIAL);

    JSON_EACH_KEY(name, files) {
        struct kvs_view text = kube_json_str(yyjson_mut_obj_iter_get_val(name));

        origin_add_file(k->origin, textf(KUBELET_FOLDER "/%s", json_str(name, "")), text);
        ok = ok && files_write(files_join(TRIAL, json_str(name, "")), text, 0600);
    }
    ok = ok && (run_quietly(ARGS(textf("%s/bin/kubelet", programs_own()), ("--config-dir=" TRIAL),
                                 "--check-config"),
                            &output) ||
                fail("Keelson's kubelet refuses this machine's configuration: %s", output));
    keep_fields(flags);
    json_set_str(origin_flags(k->origin, COMPONENT_KUBELET), "config-dir",
                 HOST_ETC "/" KUBELET_FOLDER);
    return files_remove(TRIAL) && ok;
}

static bool read_kubelet(const struct k3s *k)
{
    yyjson_mut_val *o = k->options;
    const char *config =
        options_last(o, "image-credential-provider-config", PROVIDERS "/config.yaml");
    const char *bin = options_last(o, "image-credential-provider-bin-dir", PROVIDERS "/bin");
    yyjson_mut_val *own = jsonf("{}");
    yyjson_mut_val *flags;

    k3s_suggest(own, "node-labels", options_joined(o, "node-label", ""));
    flags = k3s_flags_in(k, "kubelet-arg", own);
    if (!take_kubelet_files(k, flags)) {
        return false;
    }
    k3s_suggest(flags, "resolv-conf", options_last(o, "resolv-conf", ""));
    k3s_suggest(flags, "node-labels", options_joined(o, "node-label", ""));
    k3s_suggest(flags, "register-with-taints", options_joined(o, "node-taint", ""));
    k3s_suggest(flags, "protect-kernel-defaults", options_last(o, "protect-kernel-defaults", ""));
    if (k3s_has(k, config) && k3s_has(k, bin)) {
        k3s_suggest(flags, "image-credential-provider-config", config);
        k3s_suggest(flags, "image-credential-provider-bin-dir", bin);
    }
    origin_set(k->origin->machine, "address", take_flag(flags, "node-ip", ""));
    origin_set(k->origin->machine, "name",
               options_lower(take_flag(flags, "hostname-override", "")));
    return origin_take_static_pods(
               k->origin,
               take_flag(flags, "pod-manifest-path", textf("%s/agent/pod-manifests", k->data))) &&
           origin_take_flags(k->origin, COMPONENT_KUBELET, flags);
}

/* --- the runtime ------------------------------------------------------------------------------ */

/* Those that Keelson does not look for itself. */
static void find_handlers(const struct k3s *k)
{
    static const char *const folders[] = {
        "/usr/local/nvidia/toolkit", "/opt/kwasm/bin", "/usr/sbin",
        "/usr/local/sbin",           "/usr/bin",       "/usr/local/bin"};
    static const char *const handlers[][2] = {
        {"nvidia-experimental", "nvidia-container-runtime-experimental"},
        {"lunatic", "containerd-shim-lunatic-v1"},
        {"slight", "containerd-shim-slight-v1"},
        {"spin", "containerd-shim-spin-v2"},
        {"wws", "containerd-shim-wws-v1"},
        {"wasmedge", "containerd-shim-wasmedge-v1"},
        {"wasmer", "containerd-shim-wasmer-v1"},
        {"wasmtime", "containerd-shim-wasmtime-v1"}};

    for (size_t i = 0; i < ARRAY_LEN(handlers); i++) {
        for (size_t j = 0; j < ARRAY_LEN(folders); j++) {
            const char *path = files_join(folders[j], handlers[i][1]);

            if (access(path, X_OK) == 0) {
                json_set_str(json_object(k->origin->machine, "runtimeHandlers"), handlers[i][0],
                             path);
                break;
            }
        }
    }
}

/* k3s' files need not state the version, which is in their folder's name. */
static bool take_drop_ins(const struct k3s *k, const char *name, int version)
{
    const char *folder = textf("%s/agent/etc/containerd/%s", k->data, name);

    JSON_EACH(entry, files_list(folder)) {
        const char *file = json_str(entry, "");
        const char *text;

        if (!options_match("*.toml", file)) {
            continue;
        }
        if ((text = origin_text(k->origin, files_join(folder, file))) == NULL) {
            return false;
        }
        if (!options_match("*\nversion*=*", textf("\n%s", text))) {
            text = textf("version = %d\n%s", version, text);
        }
        origin_add_file(k->origin, textf("containerd.d/%s", file), view_str(text));
    }
    return true;
}

static bool read_runtime(const struct k3s *k)
{
    const char *endpoint = options_last(k->options, "container-runtime-endpoint", "");

    origin_set(k->origin->machine, "runtimeEndpoint", endpoint);
    if (*endpoint != '\0') {
        return true;
    }
    origin_set(k->origin->machine, "defaultRuntime",
               options_last(k->options, "default-runtime", ""));
    find_handlers(k);
    if (k3s_is_on(k, "nonroot-devices")) {
        origin_add_file(k->origin, "containerd.d/00-nonroot-devices.toml",
                        view_str("version = 3\n[plugins.\"io.containerd.cri.v1.runtime\"]\n"
                                 "  device_ownership_from_security_context = true\n"));
    }
    return take_drop_ins(k, "config.toml.d", 2) && take_drop_ins(k, "config-v3.toml.d", 3);
}

bool k3s_read_node(const struct k3s *k)
{
    yyjson_mut_val *on_card =
        address_candidates(options_last(k->options, "flannel-iface", "-"), false);
    const char *address =
        options_joined(k->options, "node-ip", json_str(yyjson_mut_arr_get_first(on_card), ""));

    k->origin->ca = textf("%s/agent/server-ca.crt", k->data);
    k->origin->node_kubeconfig = textf("%s/agent/kubelet.kubeconfig", k->data);
    origin_set(k->origin->machine, "name",
               options_lower(options_last(k->options, "node-name", "")));
    origin_set(k->origin->machine, "address", address);
    origin_note(k->origin,
                "It stops k3s on this machine, and copies its images. The pods restart "
                "once, after their hooks and grace periods. Volumes stay where they are.");
    origin_warn(k->origin, "Traffic between pods on migrated machines and on the others.");
    return read_kubelet(k) && read_runtime(k) &&
           origin_take_flags(k->origin, COMPONENT_PROXY, k3s_flags_in(k, "kube-proxy-arg", NULL));
}
