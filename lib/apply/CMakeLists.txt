kvs_module(apply
  SRCS alarms.c apply.c apply_auth.c apply_cluster.c apply_kv.c apply_lease.c apply_limit.c codec.c entry.c entry_auth.c
       entry_txn.c feature.c limits.c members.c persist.c persist_auth.c rehearsal.c
  DEPS base mvcc lease auth)
