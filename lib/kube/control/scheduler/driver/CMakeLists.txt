file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_scheduler_driver SRCS ${sources} DEPS kube_scheduler kube_runner kube_client kube_volume loop rpc)
