file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_volume SRCS ${sources} DEPS base kube LIBS PkgConfig::OPENSSL)
