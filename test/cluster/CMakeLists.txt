# The short form of `make cluster`, on packages made from this build.
if(TARGET keelson AND TARGET images AND TARGET kubelet AND TARGET kube-controller-manager AND EXISTS /usr/bin/python3 AND
    NOT KVS_TSAN AND NOT KVS_FUZZ AND NOT KVS_COVERAGE)
  add_test(NAME cluster.short COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/run --short --build ${CMAKE_BINARY_DIR}
    --logs ${CMAKE_BINARY_DIR}/cluster-logs)
  kvs_label_tests(cluster 1200 cluster.short)
  set_tests_properties(cluster.short PROPERTIES SKIP_RETURN_CODE 77 COST 400)
endif()
