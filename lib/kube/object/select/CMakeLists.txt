file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_select SRCS ${sources}
  DEPS base kube_text kube_schema kube_meta LIBS PkgConfig::YYJSON)
