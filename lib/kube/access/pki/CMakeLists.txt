file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_pki SRCS ${sources} DEPS base LIBS PkgConfig::OPENSSL)
