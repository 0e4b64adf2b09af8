kvs_module(flags SRCS flags.c values.c DEPS base)
kvs_module(process_flags SRCS listed.c process_flags.c DEPS flags)
