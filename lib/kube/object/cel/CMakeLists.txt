file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_cel SRCS ${sources} DEPS kube cel)
