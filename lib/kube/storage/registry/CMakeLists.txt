file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_registry SRCS ${sources} DEPS kube kube_admission kube_cel kube_encryption loop client)
