file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_proxy_driver SRCS ${sources} DEPS kube_proxy kube_proxy_policy kube_client kube_pages rpc loop LIBS PkgConfig::NFTABLES PkgConfig::MNL)
