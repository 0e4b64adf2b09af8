file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_dns_server SRCS ${sources} DEPS kube_dns kube_client rpc loop)
