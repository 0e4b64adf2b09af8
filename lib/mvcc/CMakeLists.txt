kvs_module(mvcc
  SRCS record.c format.c dbkey.c gen.c gen_order.c view.c scan.c iter.c get.c range.c range_copy.c range_pick.c detach.c count_cache.c history.c lease_keys.c
       load.c measure.c store.c release.c store_job.c compact.c compact_window.c compact_delete.c dump.c write.c txn.c txn_check.c hash.c shrink.c snapshot.c
       open.c verify.c codec.c index.c batch.c migrate.c remains.c rehearsal.c
  DEPS base backend)
