file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_history SRCS ${sources} DEPS kube kube_registry kube_encryption loop client)
