file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_flow SRCS ${sources} DEPS base kube kube_auth LIBS m)
