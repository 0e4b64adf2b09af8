kvs_module(base
  SRCS alloc.c arena.c assert.c base64.c buf.c checksum.c checksum_avx2.c clock.c duration.c err.c log.c map.c mbox.c metrics.c nearest.c rcbuf.c
  ca_bundle.c confine.c confine_calls.c confine_files.c
  cores.c error.c file.c fork.c metrics_family.c metrics_filter.c metrics_native.c ndp.c notify.c path.c process_memory.c program.c spares.c text_file.c thread.c timestamp.c tree.c utf8.c
  LIBS PkgConfig::XXHASH Threads::Threads)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64") # it is the library's code, so it is built like the library in every preset
  set_source_files_properties(checksum_avx2.c PROPERTIES COMPILE_OPTIONS "-mavx2;-O2;-fno-sanitize=all;-fno-lto")
endif()
