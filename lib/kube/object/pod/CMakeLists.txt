file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_pod SRCS ${sources} DEPS base kube_text kube_json kube_select)
