file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_scheduler SRCS ${sources} DEPS base kube kube_cel kube_volume LIBS m)
