file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_openapi SRCS ${sources}
  DEPS base kube_schema kube_json kube_custom LIBS PkgConfig::OPENSSL)
