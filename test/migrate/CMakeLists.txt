# From Debian's etcd to ours, one ctest per scenario.
find_program(ETCD etcd)
if(ETCD)
  kvs_suite(migrate COMMAND run --server ${bin}/kvstored LOAD 3 CASES QUICK_CASES an_etcd_snapshot_moves_over)
endif()
