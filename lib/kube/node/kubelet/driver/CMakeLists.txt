file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_kubelet_driver SRCS ${sources}
  DEPS gzip process_flags kube_client kube_pages kube_runner kube_kubelet kube_cri kube_csi kube_devices kube_pki kube_relay)
