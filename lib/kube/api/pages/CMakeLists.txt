file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_pages SRCS ${sources} DEPS kube kube_pki loop rpc)
