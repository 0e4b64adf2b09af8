file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_custom SRCS ${sources}
  DEPS base regex kube_text kube_schema kube_json kube_codec kube_meta LIBS PkgConfig::YYJSON)
