file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_proxy_policy SRCS ${sources} DEPS kube_proxy)
