file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_kinds SRCS ${sources}
  DEPS base kube_text kube_schema kube_json kube_codec kube_meta kube_custom kube_select kube_pod kube_rest kube_cache
  LIBS m PkgConfig::OPENSSL)
