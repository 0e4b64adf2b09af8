# Read by all nodes.
apiVersion: v1
kind: ConfigMap
metadata: {name: kubelet-config, namespace: kube-system}
data:
  kubelet: |
    apiVersion: kubelet.config.k8s.io/v1beta1
    kind: KubeletConfiguration
    clusterDNS:
    - $address
    clusterDomain: $domain
    fileCheckFrequency: 20s
    nodeLeaseDurationSeconds: 40
    nodeStatusReportFrequency: 5m
    nodeStatusUpdateFrequency: 10s
    staticPodPath: $manifests
