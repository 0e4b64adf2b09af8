kvs_module(gzip SRCS file.c DEPS base LIBS PkgConfig::ZLIB)
