# kvctl beside etcdctl, on etcd and on kvstored.
find_program(ETCD etcd)
find_program(ETCDCTL etcdctl)
if(ETCD AND ETCDCTL)
  kvs_suite(cli.etcd COMMAND run --kvctl ${bin}/kvctl TIMEOUT 600 LOAD 2 COST 100)
  kvs_suite(cli.kvstored COMMAND run --kvctl ${bin}/kvctl ENVIRONMENT KEELSON_SERVER=${bin}/kvstored TIMEOUT 600 LOAD 2
    CASES QUICK_CASES lock_waits_for_etcdctl)
endif()
