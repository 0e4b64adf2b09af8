file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_json SRCS ${sources}
  DEPS base yaml kube_text kube_schema LIBS PkgConfig::YYJSON PkgConfig::YAML)
