kvs_module(gzip SRCS file.c stream.c DEPS base LIBS PkgConfig::ZLIB)
