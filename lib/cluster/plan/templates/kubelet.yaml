# What a local cluster's ConfigMap does not say.
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupRoot: $cgroup
cgroupsPerQOS: $has_cgroups
clusterDNS: [$dns]
clusterDomain: $domain
# The disk is the user's: that it is nearly full is no reason to evict pods or remove images.
evictionHard: {memory.available: 100Mi}
imageGCHighThresholdPercent: 100
resolvConf: /etc/resolv.conf
tlsCipherSuites: [$ciphers]
#if is_first_node
staticPodPath: $manifests
#end
