file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_audit SRCS ${sources} DEPS kube kube_auth)
