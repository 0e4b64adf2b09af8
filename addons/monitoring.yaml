# Leads Prometheus to one component of the servers, by the label and port that kube-prometheus selects.
apiVersion: v1
kind: Service
metadata: {name: $name, namespace: kube-system, labels: {app.kubernetes.io/name: $name}}
spec: {clusterIP: None, ports: [{name: $scheme-metrics, port: $port}]}
---
# Not an EndpointSlice: Prometheus reads Endpoints by default, and the controller manager mirrors them.
apiVersion: v1
kind: Endpoints
metadata: {name: $name, namespace: kube-system, labels: {app.kubernetes.io/name: $name}}
subsets: [{addresses: $addresses, ports: [{name: $scheme-metrics, port: $port, protocol: TCP}]}]
