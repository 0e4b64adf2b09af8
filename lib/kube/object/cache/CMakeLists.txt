file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_cache SRCS ${sources}
  DEPS base gzip kube_schema kube_json kube_codec kube_custom kube_select)
