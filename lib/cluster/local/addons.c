/* The ConfigMaps that a cluster made by kubeadm has in kube-system, with what is true of this one.
 * The API server creates them at its first start; they are the user's from then on. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "cluster/local/cluster.h"
#include "cluster/plan/addon_manifests.h"
#include "kube/object/schema/version.h"

static void write_kubeadm(FILE *to, const struct cluster *c)
{
    (void)fprintf(to,
                  "  ClusterConfiguration: |\n"
                  "    apiVersion: kubeadm.k8s.io/v1beta4\n"
                  "    kind: ClusterConfiguration\n"
                  "    clusterName: keelson\n"
                  "    kubernetesVersion: " KUBE_VERSION "\n"
                  "    certificatesDir: \"%s\"\n"
                  "    controlPlaneEndpoint: 127.0.0.1:%u\n"
                  "    networking:\n"
                  "      dnsDomain: cluster.local\n"
                  "      serviceSubnet: 10.96.0.0/16\n",
                  c->pki_dir, c->options.port);
}

/* Read by all nodes. */
static void write_kubelet(FILE *to, const struct cluster *c)
{
    (void)fprintf(to,
                  "  kubelet: |\n"
                  "    apiVersion: kubelet.config.k8s.io/v1beta1\n"
                  "    kind: KubeletConfiguration\n"
                  "    clusterDNS:\n"
                  "    - 10.96.0.10\n"
                  "    clusterDomain: cluster.local\n"
                  "    fileCheckFrequency: 20s\n"
                  "    nodeLeaseDurationSeconds: 40\n"
                  "    nodeStatusReportFrequency: 5m\n"
                  "    nodeStatusUpdateFrequency: 10s\n"
                  "    staticPodPath: \"%s\"\n",
                  c->manifest_dir);
}

static void write_proxy(FILE *to, const struct cluster *c)
{
    (void)fprintf(to,
                  "  config.conf: |\n"
                  "    apiVersion: kubeproxy.config.k8s.io/v1alpha1\n"
                  "    kind: KubeProxyConfiguration\n"
                  "    bindAddress: 0.0.0.0\n"
                  "    clientConnection:\n"
                  "      kubeconfig: /var/lib/kube-proxy/kubeconfig.conf\n"
                  "    metricsBindAddress: 127.0.0.1:10249\n"
                  "    mode: iptables\n"
                  "  kubeconfig.conf: |\n"
                  "    apiVersion: v1\n"
                  "    kind: Config\n"
                  "    clusters:\n"
                  "    - cluster:\n"
                  "        certificate-authority: "
                  "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt\n"
                  "        server: https://127.0.0.1:%u\n"
                  "      name: default\n"
                  "    contexts:\n"
                  "    - context:\n"
                  "        cluster: default\n"
                  "        namespace: default\n"
                  "        user: default\n"
                  "      name: default\n"
                  "    current-context: default\n"
                  "    users:\n"
                  "    - name: default\n"
                  "      user:\n"
                  "        tokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token\n",
                  c->options.port);
}

static void write_coredns(FILE *to, const struct cluster *c)
{
    (void)c;
    addon_write_corefile(to, "cluster.local");
}

/* Its label is the administrator's to give: a kubelet may not say of itself that it is the control
 * plane's. */
static void write_node(FILE *to, const struct cluster *c)
{
    (void)fprintf(to,
                  "apiVersion: v1\n"
                  "kind: Node\n"
                  "metadata:\n"
                  "  name: %s\n"
                  "  labels:\n"
                  "    node-role.kubernetes.io/control-plane: \"\"\n",
                  c->options.name);
}

/* Nodes read their configuration, as kubeadm's may. */
static void write_configured(FILE *to, const struct cluster *c)
{
    static const char *const maps[][2] = {{"kubeadm:kubelet-config", "kubelet-config"},
                                          {"kube-proxy", "kube-proxy"}};

    (void)c;
    for (size_t i = 0; i < ARRAY_LEN(maps); i++) {
        (void)fprintf(to,
                      "---\n"
                      "apiVersion: rbac.authorization.k8s.io/v1\n"
                      "kind: Role\n"
                      "metadata: {name: \"%s\", namespace: kube-system}\n"
                      "rules:\n"
                      "- {apiGroups: [\"\"], resources: [configmaps], resourceNames: [%s], "
                      "verbs: [get]}\n"
                      "---\n"
                      "apiVersion: rbac.authorization.k8s.io/v1\n"
                      "kind: RoleBinding\n"
                      "metadata: {name: \"%s\", namespace: kube-system}\n"
                      "roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: \"%s\"}\n"
                      "subjects:\n"
                      "- {kind: Group, name: \"system:nodes\"}\n"
                      "- {kind: Group, name: "
                      "\"system:bootstrappers:kubeadm:default-node-token\"}\n",
                      maps[i][0], maps[i][1], maps[i][0], maps[i][0]);
    }
}

static void write_dns(FILE *to, const struct cluster *c)
{
    (void)c;
    addon_write_dns(to, "10.96.0.10", false);
}

static void write_storage(FILE *to, const struct cluster *c)
{
    (void)c;
    addon_write_storage(to);
}

static void write_nothing(FILE *to, const struct cluster *c)
{
    (void)to;
    (void)c;
}

/* A ConfigMap with the data that `write` writes, or whole objects. */
static const struct {
    const char *name;
    const char *label; /* app; NULL: none */
    void (*write)(FILE *to, const struct cluster *c);
    enum { ADDON_DATA, ADDON_OBJECTS, ADDON_FOR_CONTAINERS } what;
} addons[] = {
    {"coredns", NULL, write_coredns, ADDON_DATA},
    {"kube-dns", NULL, write_dns, ADDON_FOR_CONTAINERS},
    {"kube-proxy", "kube-proxy", write_proxy, ADDON_DATA},
    {"kubeadm-config", NULL, write_kubeadm, ADDON_DATA},
    {"kubelet-config", NULL, write_kubelet, ADDON_DATA},
    {"node", NULL, write_node, ADDON_FOR_CONTAINERS},
    {"node-roles", NULL, write_configured, ADDON_FOR_CONTAINERS},
    {"storage", NULL, write_storage, ADDON_OBJECTS},
};

static void write_addon(FILE *to, const struct cluster *c, size_t i)
{
    if (addons[i].what != ADDON_DATA) {
        bool wanted = addons[i].what == ADDON_OBJECTS || c->options.machines > 0;

        (wanted ? addons[i].write : write_nothing)(to, c);
        return;
    }
    (void)fprintf(to,
                  "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: %s\n"
                  "  namespace: kube-system\n",
                  addons[i].name);
    if (addons[i].label != NULL) {
        (void)fprintf(to, "  labels:\n    app: %s\n", addons[i].label);
    }
    (void)fputs("data:\n", to);
    addons[i].write(to, c);
}

int cluster_write_addons(const struct cluster *c, struct kvs_error *error)
{
    for (size_t i = 0; i < sizeof addons / sizeof addons[0]; i++) {
        char path[CLUSTER_PATH_MAX];
        FILE *file;

        (void)snprintf(path, sizeof path, "%.900s/%s.yaml", c->addon_dir, addons[i].name);
        file = fopen(path, "we");
        if (file != NULL) {
            write_addon(file, c, i);
        }
        if (file == NULL || fclose(file) != 0) {
            error->code = KVS_E_IO;
            (void)snprintf(error->msg, sizeof error->msg, "%.200s: %s", path, strerror(errno));
            return KVS_E_IO;
        }
    }
    return 0;
}
