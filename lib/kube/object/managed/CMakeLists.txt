file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_managed SRCS ${sources}
  DEPS base kube_text kube_schema kube_json kube_codec kube_custom kube_rest LIBS PkgConfig::YYJSON)
