kvs_proto_library(kvs_csi_proto proto/plugins csi registration)
file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_csi SRCS ${sources} DEPS loop rpc kube kube_kubelet kube_pbc kube_volume csi_proto)
