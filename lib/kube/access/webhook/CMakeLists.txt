file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_webhook SRCS ${sources} DEPS kube)
