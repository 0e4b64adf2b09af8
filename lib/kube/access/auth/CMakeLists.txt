file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_auth SRCS ${sources} DEPS base jws kube)
