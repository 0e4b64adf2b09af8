file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_controllers SRCS ${sources} DEPS kube kube_admission kube_auth kube_cel kube_client kube_pki kube_runner kube_volume)
