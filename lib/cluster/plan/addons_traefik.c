#include "cluster/plan/addons_traefik.h"

static const char common[] =
    "---\n"
    "apiVersion: v1\n"
    "kind: Namespace\n"
    "metadata:\n"
    "  name: " TRAEFIK_NAMESPACE "\n"
    /* The other levels forbid host ports. */
    "  labels: {pod-security.kubernetes.io/enforce: privileged}\n"
    "---\n"
    "apiVersion: v1\n"
    "kind: ServiceAccount\n"
    "metadata: {name: traefik, namespace: " TRAEFIK_NAMESPACE "}\n"
    "---\n"
    "apiVersion: v1\n"
    "kind: ConfigMap\n"
    "metadata: {name: traefik, namespace: " TRAEFIK_NAMESPACE "}\n"
    "data:\n"
    /* Only requests that were not sent are retried. */
    "  retry.yaml: \"http: {middlewares: {retry: {retry: {attempts: 10}}}}\"\n"
    "---\n"
    /* It reserves the ports among load balancers, and its status is copied to Ingresses and
       Gateways. */
    "apiVersion: v1\n"
    "kind: Service\n"
    "metadata: {name: traefik, namespace: " TRAEFIK_NAMESPACE "}\n"
    "spec:\n"
    "  type: LoadBalancer\n"
    "  externalTrafficPolicy: Local\n"
    "  allocateLoadBalancerNodePorts: false\n"
    "  selector: {app.kubernetes.io/name: traefik}\n"
    "  ports: [{name: web, port: 80}, {name: websecure, port: 443}]\n";

static const char ingress_objects[] =
    "---\n"
    "apiVersion: rbac.authorization.k8s.io/v1\n"
    "kind: ClusterRole\n"
    "metadata: {name: \"keelson:ingress\"}\n"
    "rules:\n"
    "- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}\n"
    "- {apiGroups: [\"\"], resources: [services, secrets, nodes], verbs: [list, watch]}\n"
    "- apiGroups: [networking.k8s.io]\n"
    "  resources: [ingresses, ingressclasses]\n"
    "  verbs: [list, watch]\n"
    "- {apiGroups: [networking.k8s.io], resources: [ingresses/status], verbs: [update]}\n"
    "---\n"
    "apiVersion: rbac.authorization.k8s.io/v1\n"
    "kind: ClusterRoleBinding\n"
    "metadata: {name: \"keelson:ingress\"}\n"
    "roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: \"keelson:ingress\"}\n"
    "subjects: [{kind: ServiceAccount, name: traefik, namespace: " TRAEFIK_NAMESPACE "}]\n"
    "---\n"
    "apiVersion: networking.k8s.io/v1\n"
    "kind: IngressClass\n"
    "metadata:\n"
    "  name: traefik\n"
    "  annotations: {ingressclass.kubernetes.io/is-default-class: \"true\"}\n"
    "spec: {controller: traefik.io/ingress-controller}\n";

static const char gateway_objects[] =
    "---\n"
    "apiVersion: rbac.authorization.k8s.io/v1\n"
    "kind: ClusterRole\n"
    "metadata: {name: \"keelson:gateway\"}\n"
    "rules:\n"
    "- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}\n"
    "- apiGroups: [\"\"]\n"
    "  resources: [services, secrets, configmaps, namespaces]\n"
    "  verbs: [list, watch]\n"
    "- apiGroups: [gateway.networking.k8s.io]\n"
    "  resources: [gatewayclasses, gateways, httproutes, grpcroutes, tlsroutes,\n"
    "              referencegrants, backendtlspolicies]\n"
    "  verbs: [list, watch]\n"
    "- apiGroups: [gateway.networking.k8s.io]\n"
    "  resources: [gatewayclasses/status, gateways/status, httproutes/status, grpcroutes/status,\n"
    "              tlsroutes/status, backendtlspolicies/status]\n"
    "  verbs: [update]\n"
    "---\n"
    "apiVersion: rbac.authorization.k8s.io/v1\n"
    "kind: ClusterRoleBinding\n"
    "metadata: {name: \"keelson:gateway\"}\n"
    "roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: \"keelson:gateway\"}\n"
    "subjects: [{kind: ServiceAccount, name: traefik, namespace: " TRAEFIK_NAMESPACE "}]\n"
    "---\n"
    "apiVersion: gateway.networking.k8s.io/v1\n"
    "kind: GatewayClass\n"
    "metadata: {name: traefik}\n"
    "spec: {controllerName: traefik.io/gateway-controller}\n"
    "---\n"
    "apiVersion: gateway.networking.k8s.io/v1\n"
    "kind: Gateway\n"
    "metadata: {name: traefik, namespace: " TRAEFIK_NAMESPACE "}\n"
    "spec:\n"
    "  gatewayClassName: traefik\n"
    "  listeners:\n"
    "  - {name: web, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}\n";

/* Ends inside the list of arguments. */
static const char daemon_set[] =
    "---\n"
    "apiVersion: apps/v1\n"
    "kind: DaemonSet\n"
    "metadata: {name: traefik, namespace: " TRAEFIK_NAMESPACE "}\n"
    "spec:\n"
    "  selector: {matchLabels: {app.kubernetes.io/name: traefik}}\n"
    "  template:\n"
    "    metadata: {labels: {app.kubernetes.io/name: traefik}}\n"
    "    spec:\n"
    "      serviceAccountName: traefik\n"
    "      priorityClassName: system-cluster-critical\n"
    "      tolerations: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}]\n"
    "      securityContext:\n"
    "        runAsNonRoot: true\n"
    "        runAsUser: 65532\n"
    "        runAsGroup: 65532\n"
    "        seccompProfile: {type: RuntimeDefault}\n"
    /* A Gateway's port must be the one that Traefik listens on. */
    "        sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: \"80\"}]\n"
    "      volumes: [{name: config, configMap: {name: traefik}}]\n"
    "      containers:\n"
    "      - name: traefik\n"
    "        image: " TRAEFIK_IMAGE "\n"
    /* Host ports cover every local address, including the virtual one. */
    "        ports:\n"
    "        - {name: web, containerPort: 80, hostPort: 80}\n"
    "        - {name: websecure, containerPort: 443, hostPort: 443}\n"
    "        readinessProbe: {httpGet: {path: /ping, port: 8080}, periodSeconds: 2}\n"
    "        livenessProbe: {httpGet: {path: /ping, port: 8080}, initialDelaySeconds: 60, "
    "timeoutSeconds: 5}\n"
    "        resources: {requests: {cpu: 50m, memory: 64Mi}}\n"
    "        securityContext:\n"
    "          allowPrivilegeEscalation: false\n"
    "          capabilities: {drop: [ALL]}\n"
    "          readOnlyRootFilesystem: true\n"
    "        volumeMounts: [{name: config, mountPath: /etc/keelson, readOnly: true}]\n"
    "        args:\n"
    "        - --global.checkNewVersion=false\n"
    "        - --global.sendAnonymousUsage=false\n"
    "        - --ping=true\n"
    "        - --entryPoints.traefik.address=:8080\n"
    "        - --entryPoints.web.address=:80\n"
    "        - --entryPoints.web.asDefault=true\n"
    "        - --entryPoints.web.http.middlewares=retry@file\n"
    "        - --entryPoints.websecure.address=:443\n"
    "        - --entryPoints.websecure.asDefault=true\n"
    "        - --entryPoints.websecure.http.middlewares=retry@file\n"
    "        - --entryPoints.websecure.http.tls=true\n"
    /* The pods of a lost node stay listed for 40 s. A new connection to one times out and is
       retried elsewhere, but a request on an idle connection would hang. */
    "        - --serversTransport.forwardingTimeouts.dialTimeout=500ms\n"
    "        - --serversTransport.forwardingTimeouts.idleConnTimeout=10ms\n"
    "        - --providers.providersThrottleDuration=200ms\n"
    "        - --providers.file.directory=/etc/keelson\n";

static const char ingress_args[] =
    "        - --providers.kubernetesIngress.allowEmptyServices=true\n"
    "        - --providers.kubernetesIngress.strictPrefixMatching=true\n"
    "        - --providers.kubernetesIngress.ingressEndpoint.publishedService=" TRAEFIK_NAMESPACE
    "/traefik\n";

static const char gateway_args[] =
    "        - --providers.kubernetesGateway.statusAddress.service.name=traefik\n"
    "        - --providers.kubernetesGateway.statusAddress.service.namespace=" TRAEFIK_NAMESPACE
    "\n";

void traefik_write(FILE *to, bool ingress, bool gateway)
{
    if (!ingress && !gateway) {
        return;
    }
    (void)fputs(common, to);
    (void)fputs(ingress ? ingress_objects : "", to);
    (void)fputs(gateway ? gateway_objects : "", to);
    (void)fputs(daemon_set, to);
    (void)fputs(ingress ? ingress_args : "", to);
    (void)fputs(gateway ? gateway_args : "", to);
}
