kvs_module(gzip SRCS block.c file.c stream.c DEPS base LIBS PkgConfig::ZLIB)
