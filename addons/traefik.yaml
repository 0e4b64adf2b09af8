# The add-ons ingress and gateway, which share one Traefik on each node.
apiVersion: v1
kind: Namespace
metadata:
  name: $namespace
  # The other levels forbid host ports.
  labels: {pod-security.kubernetes.io/enforce: privileged}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: traefik, namespace: $namespace}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: traefik, namespace: $namespace}
data:
  # Only requests that were not sent are retried.
  retry.yaml: "http: {middlewares: {retry: {retry: {attempts: 10}}}}"
---
# It reserves the ports among load balancers, and its status is copied to Ingresses and
# Gateways.
apiVersion: v1
kind: Service
metadata: {name: traefik, namespace: $namespace}
spec:
  type: LoadBalancer
#if dual_stack
  ipFamilyPolicy: RequireDualStack
#end
  externalTrafficPolicy: Local
  allocateLoadBalancerNodePorts: false
  selector: {app.kubernetes.io/name: traefik}
  ports: [{name: web, port: 80}, {name: websecure, port: 443}]
#if ingress
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: "keelson:ingress"}
rules:
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
- {apiGroups: [""], resources: [services, secrets, nodes], verbs: [list, watch]}
- apiGroups: [networking.k8s.io]
  resources: [ingresses, ingressclasses]
  verbs: [list, watch]
- {apiGroups: [networking.k8s.io], resources: [ingresses/status], verbs: [update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: "keelson:ingress"}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "keelson:ingress"}
subjects: [{kind: ServiceAccount, name: traefik, namespace: $namespace}]
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata:
  name: traefik
  annotations: {ingressclass.kubernetes.io/is-default-class: "true"}
spec: {controller: traefik.io/ingress-controller}
#end
#if gateway
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: "keelson:gateway"}
rules:
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
- apiGroups: [""]
  resources: [services, secrets, configmaps, namespaces]
  verbs: [list, watch]
- apiGroups: [gateway.networking.k8s.io]
  resources: [gatewayclasses, gateways, httproutes, grpcroutes, tlsroutes,
              referencegrants, backendtlspolicies]
  verbs: [list, watch]
- apiGroups: [gateway.networking.k8s.io]
  resources: [gatewayclasses/status, gateways/status, httproutes/status, grpcroutes/status,
              tlsroutes/status, backendtlspolicies/status]
  verbs: [update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: "keelson:gateway"}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "keelson:gateway"}
subjects: [{kind: ServiceAccount, name: traefik, namespace: $namespace}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: traefik}
spec: {controllerName: traefik.io/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: traefik, namespace: $namespace}
spec:
  gatewayClassName: traefik
  listeners:
  - {name: web, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
#end
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: traefik, namespace: $namespace}
spec:
  selector: {matchLabels: {app.kubernetes.io/name: traefik}}
  template:
    metadata: {labels: {app.kubernetes.io/name: traefik}}
    spec:
#if has_affinity
      affinity: $affinity
#end
      serviceAccountName: traefik
      priorityClassName: system-cluster-critical
      tolerations: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}]
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
        # A Gateway's port must be the one that Traefik listens on.
        sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: "80"}]
      volumes: [{name: config, configMap: {name: traefik}}]
      containers:
      - name: traefik
        image: $image
        # Host ports cover every local address, including the virtual one.
        ports:
        - {name: web, containerPort: 80, hostPort: 80}
        - {name: websecure, containerPort: 443, hostPort: 443}
        readinessProbe: {httpGet: {path: /ping, port: 8080}, periodSeconds: 2}
        livenessProbe: {httpGet: {path: /ping, port: 8080}, initialDelaySeconds: 60, timeoutSeconds: 5}
        resources: {requests: {cpu: 50m, memory: 64Mi}}
        securityContext:
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
          readOnlyRootFilesystem: true
        volumeMounts: [{name: config, mountPath: /etc/keelson, readOnly: true}]
        args:
        - --global.checkNewVersion=false
        - --global.sendAnonymousUsage=false
        - --ping=true
        - --entryPoints.traefik.address=:8080
        - --entryPoints.web.address=:80
        - --entryPoints.web.asDefault=true
        - --entryPoints.web.http.middlewares=retry@file
        - --entryPoints.websecure.address=:443
        - --entryPoints.websecure.asDefault=true
        - --entryPoints.websecure.http.middlewares=retry@file
        - --entryPoints.websecure.http.tls=true
        # The pods of a lost node stay listed for 40 s. A new connection to one times out and is
        # retried elsewhere, but a request on an idle connection would hang.
        - --serversTransport.forwardingTimeouts.dialTimeout=500ms
        - --serversTransport.forwardingTimeouts.idleConnTimeout=10ms
        - --providers.providersThrottleDuration=200ms
        - --providers.file.directory=/etc/keelson
#if ingress
        - --providers.kubernetesIngress.allowEmptyServices=true
        - --providers.kubernetesIngress.strictPrefixMatching=true
        - --providers.kubernetesIngress.ingressEndpoint.publishedService=$namespace/traefik
#end
#if gateway
        - --providers.kubernetesGateway.statusAddress.service.name=traefik
        - --providers.kubernetesGateway.statusAddress.service.namespace=$namespace
#end
