# The short form of `make cluster`, on packages made from this build.
if(TARGET keelson AND TARGET images AND TARGET kubelet AND TARGET kube-controller-manager AND EXISTS /usr/bin/python3 AND
    NOT KVS_TSAN AND NOT KVS_FUZZ AND NOT KVS_COVERAGE)
  add_test(NAME cluster.short COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/run --short --build ${CMAKE_BINARY_DIR}
    --logs ${CMAKE_BINARY_DIR}/cluster-logs)
  kvs_label_tests(cluster 1200 cluster.short)
  set_tests_properties(cluster.short PROPERTIES SKIP_RETURN_CODE 77 COST 400)
  add_test(NAME cluster.addons COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/addons ${CMAKE_BINARY_DIR})
  kvs_label_tests(cluster 900 cluster.addons)
  set_tests_properties(cluster.addons PROPERTIES SKIP_RETURN_CODE 77 COST 100)
  add_test(NAME cluster.settings COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/settings --build ${CMAKE_BINARY_DIR})
  kvs_label_tests(cluster 900 cluster.settings)
  set_tests_properties(cluster.settings PROPERTIES SKIP_RETURN_CODE 77 COST 100)
endif()
