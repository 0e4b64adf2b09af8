# Unmodified etcd clients, and the same questions to etcd and to kvstored.
find_program(ETCD etcd)
if(NOT ETCD)
  message(STATUS "compat tests are left out: etcd is not installed (make deps)")
  return()
endif()

kvs_suite(compat.etcd COMMAND run --server ${bin}/kvstored TIMEOUT 600 LOAD 1 COST 100)
kvs_suite(compat.login COMMAND run --login --server ${bin}/kvstored TIMEOUT 600 LOAD 1 COST 100)
kvs_suite(compat.python_etcd3 COMMAND python_etcd3 ${bin}/kvstored QUICK)
kvs_suite(compat.patroni COMMAND patroni ${bin}/kvstored OPTIONAL LOAD 1)
# Through our gRPC proxy, etcd answers as without it; and the cases say nothing about luck and time.
kvs_suite(compat.grpc_proxy COMMAND run --server ${ETCD} --proxy ${bin}/kvstored TIMEOUT 600 LOAD 1 COST 100)
kvs_suite(compat.grpc_proxy_namespace COMMAND run --server ${ETCD} --proxy ${bin}/kvstored --namespace some/place/
  range/* txn/* delete/* put/* watch/* TIMEOUT 600 LOAD 1 COST 60)
