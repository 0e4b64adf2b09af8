# Every allocation, every disk operation, every byte fails in turn.
if(CMOCKA_FOUND)
  kvs_cmocka_tests(fault)
  set_tests_properties(fault.replica_wal_damage fault.replica_wal_fault PROPERTIES LABELS fault) # too slow for `make test`
  foreach(test test_replica_wal_fault test_replica_wal_damage test_node_nomem)
    target_link_libraries(${test} PRIVATE kvs_sim_disk)
  endforeach()
endif()
