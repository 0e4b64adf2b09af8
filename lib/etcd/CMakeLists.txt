kvs_module(etcd
  SRCS auth.c auth_diff.c bolt.c bolt_write.c choose.c crc32c.c db.c entry.c export.c fact.c import.c log.c
       log_files.c record.c replay.c replay_auth.c restored.c source.c
  DEPS base backend mvcc lease auth apply rpc)
