file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_component SRCS ${sources} DEPS kube kube_registry kube_client kube_pages kube_runner kube_pki kube_auth
  rpc client loop)
