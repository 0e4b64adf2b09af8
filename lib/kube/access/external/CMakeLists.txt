file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_external SRCS ${sources} DEPS base cel jws kube kube_auth kube_cel)
