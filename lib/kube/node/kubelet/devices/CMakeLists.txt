kvs_proto_library(kvs_devices_proto proto/plugins deviceplugin dra drahealth podresources pods)
file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_devices SRCS ${sources} DEPS kube kube_kubelet kube_pbc devices_proto)
