file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_dns_driver SRCS ${sources} DEPS kube_dns kube_client kube_pages rpc loop)
