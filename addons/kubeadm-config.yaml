# What a cluster made by kubeadm has in kube-system, with what is true of this one.
apiVersion: v1
kind: ConfigMap
metadata: {name: kubeadm-config, namespace: kube-system}
data:
  ClusterConfiguration: |
    apiVersion: kubeadm.k8s.io/v1beta4
    kind: ClusterConfiguration
    clusterName: keelson
    kubernetesVersion: $version
    certificatesDir: $pki
    controlPlaneEndpoint: 127.0.0.1:$port
    networking:
      dnsDomain: $domain
      serviceSubnet: $services
