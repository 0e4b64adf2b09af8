kvs_module(base
  SRCS alloc.c arena.c assert.c base64.c buf.c checksum.c clock.c duration.c err.c log.c map.c mbox.c metrics.c nearest.c rcbuf.c
  ca_bundle.c cores.c error.c file.c metrics_family.c metrics_filter.c notify.c program.c text_file.c timestamp.c tree.c utf8.c
  LIBS PkgConfig::XXHASH Threads::Threads)
