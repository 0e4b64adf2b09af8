file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_admission SRCS ${sources} DEPS kube kube_volume)
