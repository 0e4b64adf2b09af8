file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_meta SRCS ${sources}
  DEPS base kube_text kube_schema kube_json LIBS PkgConfig::YYJSON)
