kvs_proto_library(kvs_cri_proto proto/plugins cri)
file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_cri SRCS ${sources} DEPS loop rpc kube kube_kubelet kube_pbc cri_proto)
