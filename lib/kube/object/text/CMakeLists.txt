file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_text SRCS ${sources}
  DEPS base LIBS PkgConfig::GLIB)
