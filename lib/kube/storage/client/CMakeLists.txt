file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_client SRCS ${sources} DEPS kube kube_registry loop rpc)
