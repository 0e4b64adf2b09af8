file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_control SRCS ${sources} DEPS kube kube_client loop)
