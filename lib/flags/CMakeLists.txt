kvs_module(flags SRCS flags.c release.c values.c DEPS base)
set_property(SOURCE release.c APPEND PROPERTY COMPILE_DEFINITIONS KEELSON_VERSION="${PROJECT_VERSION}")
kvs_module(process_flags SRCS listed.c process_flags.c DEPS flags)
