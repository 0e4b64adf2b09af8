file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_relay SRCS ${sources} DEPS kube loop rpc)
