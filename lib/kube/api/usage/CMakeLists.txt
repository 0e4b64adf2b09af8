file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_usage SRCS ${sources} DEPS base kube)
