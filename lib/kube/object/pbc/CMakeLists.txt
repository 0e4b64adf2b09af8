kvs_module(kube_pbc SRCS pbc.c DEPS base LIBS PkgConfig::PROTOBUFC)
