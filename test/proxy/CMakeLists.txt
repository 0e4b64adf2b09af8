# kube-proxy and an API server in network namespaces of their own. Skipped where there are none.
if(TARGET kube-proxy)
  set(programs --apiserver ${bin}/kube-apiserver --proxy ${bin}/kube-proxy)
  foreach(mode nftables iptables userspace)
    kvs_suite(proxy.${mode} COMMAND run --mode ${mode} ${programs} OPTIONAL LOAD 1 COST 70)
  endforeach()
  kvs_suite(proxy.network COMMAND network ${programs} OPTIONAL LOAD 1)
  kvs_suite(proxy.policies COMMAND policies ${programs} OPTIONAL LOAD 1 COST 20)
  kvs_suite(proxy.tunnels COMMAND tunnels ${programs} --plugin ${bin}/keelson-cni --manager ${bin}/kube-controller-manager
    OPTIONAL LOAD 2 COST 25)
endif()
