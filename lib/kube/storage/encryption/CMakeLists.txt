kvs_proto_library(kvs_kms_proto proto/plugins kms)
file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_encryption SRCS ${sources} DEPS loop rpc kube kube_pbc kms_proto
  LIBS PkgConfig::OPENSSL PkgConfig::SODIUM)
