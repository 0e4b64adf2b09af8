kvs_proto_library(kvs_kube_api_proto proto/plugins otlp signer)
file(GLOB sources CONFIGURE_DEPENDS *.c forward/*.c hooks/*.c upkeep/*.c users/*.c)
if(KVS_GZIP STREQUAL "ISAL")
  list(FILTER sources EXCLUDE REGEX "/gzip.c$")
else()
  list(FILTER sources EXCLUDE REGEX "/gzip_isal.c$")
endif()
kvs_module(kube_api SRCS ${sources} DEPS kube kube_registry kube_pki kube_auth kube_flow kube_audit kube_relay kube_usage kube_webhook kube_cel kube_client kube_external jws loop rpc client node
  kube_history kube_pbc kube_api_proto
  LIBS PkgConfig::${KVS_GZIP})
