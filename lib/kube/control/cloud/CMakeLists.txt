file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_cloud SRCS ${sources} DEPS kube kube_client kube_runner kube_controllers loop)
