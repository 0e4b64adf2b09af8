apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
# Ordinary pods get the default grace period of 30 s, and critical ones the rest.
shutdownGracePeriod: 40s
shutdownGracePeriodCriticalPods: 10s
