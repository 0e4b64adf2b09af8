file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_dns SRCS ${sources} DEPS kube base)
