kvs_module(yaml SRCS events.c lines.c scalar.c DEPS base LIBS PkgConfig::YAML)
