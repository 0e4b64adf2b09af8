/* The ConfigMaps that a cluster made by kubeadm has in kube-system, with what is true of this one.
 * The API server creates them at its first start; they are the user's from then on. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "cluster.h"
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

/* kubeadm's, to the letter. */
static void write_coredns(FILE *to, const struct cluster *c)
{
    (void)c;
    (void)fputs("  Corefile: |\n"
                "    .:53 {\n"
                "        errors\n"
                "        health {\n"
                "           lameduck 5s\n"
                "        }\n"
                "        ready\n"
                "        kubernetes cluster.local in-addr.arpa ip6.arpa {\n"
                "           pods insecure\n"
                "           fallthrough in-addr.arpa ip6.arpa\n"
                "           ttl 30\n"
                "        }\n"
                "        prometheus :9153\n"
                "        forward . /etc/resolv.conf {\n"
                "           max_concurrent 1000\n"
                "        }\n"
                "        cache 30\n"
                "        loop\n"
                "        reload\n"
                "        loadbalance\n"
                "    }\n",
                to);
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

/* The cluster's name service, with the names and rights that it has in a cluster made by kubeadm.
 */
static void write_dns(FILE *to, const struct cluster *c)
{
    static const char rights[] =
        "apiVersion: v1\n"
        "kind: ServiceAccount\n"
        "metadata: {name: coredns, namespace: kube-system}\n"
        "---\n"
        "apiVersion: rbac.authorization.k8s.io/v1\n"
        "kind: ClusterRole\n"
        "metadata: {name: \"system:coredns\"}\n"
        "rules:\n"
        "- {apiGroups: [\"\"], resources: [services, pods, namespaces], verbs: [list, watch]}\n"
        "- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}\n"
        "---\n"
        "apiVersion: rbac.authorization.k8s.io/v1\n"
        "kind: ClusterRoleBinding\n"
        "metadata: {name: \"system:coredns\"}\n"
        "roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "
        "\"system:coredns\"}\n"
        "subjects: [{kind: ServiceAccount, name: coredns, namespace: kube-system}]\n";
    static const char service[] =
        "---\n"
        "apiVersion: v1\n"
        "kind: Service\n"
        "metadata:\n"
        "  name: kube-dns\n"
        "  namespace: kube-system\n"
        "  labels: {k8s-app: kube-dns, kubernetes.io/cluster-service: \"true\", "
        "kubernetes.io/name: CoreDNS}\n"
        "spec:\n"
        "  clusterIP: 10.96.0.10\n"
        "  selector: {k8s-app: kube-dns}\n"
        "  ports:\n"
        "  - {name: dns, port: 53, protocol: UDP}\n"
        "  - {name: dns-tcp, port: 53, protocol: TCP}\n"
        "  - {name: metrics, port: 9153, protocol: TCP}\n";
    static const char deployment[] =
        "---\n"
        "apiVersion: apps/v1\n"
        "kind: Deployment\n"
        "metadata: {name: coredns, namespace: kube-system, labels: {k8s-app: kube-dns}}\n"
        "spec:\n"
        "  replicas: 1\n"
        "  selector: {matchLabels: {k8s-app: kube-dns}}\n"
        "  strategy: {rollingUpdate: {maxUnavailable: 1}}\n"
        "  template:\n"
        "    metadata: {labels: {k8s-app: kube-dns}}\n"
        "    spec:\n"
        "      serviceAccountName: coredns\n"
        "      priorityClassName: system-cluster-critical\n"
        "      dnsPolicy: Default\n"
        "      tolerations:\n"
        "      - {key: CriticalAddonsOnly, operator: Exists}\n"
        "      - {key: node-role.kubernetes.io/control-plane, effect: NoSchedule}\n"
        "      containers:\n"
        "      - name: coredns\n"
        "        image: " CLUSTER_DNS_IMAGE "\n"
        "        imagePullPolicy: IfNotPresent\n"
        "        args: [-conf, /etc/coredns/Corefile]\n"
        "        ports:\n"
        "        - {name: dns, containerPort: 53, protocol: UDP}\n"
        "        - {name: dns-tcp, containerPort: 53, protocol: TCP}\n"
        "        - {name: metrics, containerPort: 9153, protocol: TCP}\n"
        "        readinessProbe: {httpGet: {path: /ready, port: 8181}, periodSeconds: 1}\n"
        "        livenessProbe: {httpGet: {path: /health, port: 8080}, initialDelaySeconds: 60}\n"
        "        resources: {limits: {memory: 170Mi}, requests: {cpu: 100m, memory: 70Mi}}\n"
        "        securityContext:\n"
        "          allowPrivilegeEscalation: false\n"
        "          capabilities: {add: [NET_BIND_SERVICE], drop: [ALL]}\n"
        "          readOnlyRootFilesystem: true\n"
        "        volumeMounts: [{name: config-volume, mountPath: /etc/coredns, readOnly: true}]\n"
        "      volumes:\n"
        "      - name: config-volume\n"
        "        configMap: {name: coredns, items: [{key: Corefile, path: Corefile}]}\n";

    (void)c;
    (void)fputs(rights, to);
    (void)fputs(service, to);
    (void)fputs(deployment, to);
}

/* Claims that name no other class get a directory of the node that their pod runs on. */
static void write_storage(FILE *to, const struct cluster *c)
{
    (void)c;
    (void)fputs("apiVersion: storage.k8s.io/v1\n"
                "kind: StorageClass\n"
                "metadata:\n"
                "  name: standard\n"
                "  annotations: {storageclass.kubernetes.io/is-default-class: \"true\"}\n"
                "provisioner: keelson.io/node-directory\n"
                "volumeBindingMode: WaitForFirstConsumer\n"
                "reclaimPolicy: Delete\n"
                "allowVolumeExpansion: true\n",
                to);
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
