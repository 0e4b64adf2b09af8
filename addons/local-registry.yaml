# Tells tools such as Tilt where to push images (KEP-1755). Nodes pull by the same name, and pods cannot reach it.
apiVersion: v1
kind: ConfigMap
metadata: {name: local-registry-hosting, namespace: kube-public}
data:
  localRegistryHosting.v1: |
    host: $host
