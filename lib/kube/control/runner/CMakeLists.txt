file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_runner SRCS ${sources} DEPS kube kube_client loop)
