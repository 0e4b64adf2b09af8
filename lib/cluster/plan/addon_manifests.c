#include "cluster/plan/addon_manifests.h"

#include "cluster/plan/node_paths.h"

/* kubeadm's, to the letter. */
void addon_write_corefile(FILE *to, const char *domain)
{
    (void)fprintf(to,
                  "  Corefile: |\n"
                  "    .:53 {\n"
                  "        errors\n"
                  "        health {\n"
                  "           lameduck 5s\n"
                  "        }\n"
                  "        ready\n"
                  "        kubernetes %s in-addr.arpa ip6.arpa {\n"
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
                  domain);
}

/* The cluster's name service, with the names and rights that it has in a cluster made by kubeadm.
 */
void addon_write_dns(FILE *to, const char *address, bool on_each_server)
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
        "    spec:\n";
    static const char daemon_set[] =
        "---\n"
        "apiVersion: apps/v1\n"
        "kind: DaemonSet\n"
        "metadata: {name: coredns, namespace: kube-system, labels: {k8s-app: kube-dns}}\n"
        "spec:\n"
        "  selector: {matchLabels: {k8s-app: kube-dns}}\n"
        "  updateStrategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}\n"
        "  template:\n"
        "    metadata: {labels: {k8s-app: kube-dns}}\n"
        "    spec:\n"
        "      nodeSelector: {node-role.kubernetes.io/control-plane: \"\"}\n"
        "      securityContext:\n"
        "        runAsNonRoot: true\n"
        "        runAsUser: 65532\n"
        "        runAsGroup: 65532\n"
        "        seccompProfile: {type: RuntimeDefault}\n"
        "        sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: \"53\"}]\n";
    static const char pod[] =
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

    (void)fputs(rights, to);
    (void)fprintf(to,
                  "---\n"
                  "apiVersion: v1\n"
                  "kind: Service\n"
                  "metadata:\n"
                  "  name: kube-dns\n"
                  "  namespace: kube-system\n"
                  "  labels: {k8s-app: kube-dns, kubernetes.io/cluster-service: \"true\", "
                  "kubernetes.io/name: CoreDNS}\n"
                  "spec:\n"
                  "  clusterIP: %s\n"
                  "  selector: {k8s-app: kube-dns}\n"
                  "  ports:\n"
                  "  - {name: dns, port: 53, protocol: UDP}\n"
                  "  - {name: dns-tcp, port: 53, protocol: TCP}\n"
                  "  - {name: metrics, port: 9153, protocol: TCP}\n",
                  address);
    (void)fputs(on_each_server ? daemon_set : deployment, to);
    (void)fputs(pod, to);
}

/* Claims that name no other class get a directory of the node that their pod runs on. */
void addon_write_storage(FILE *to)
{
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
