# The program that starts clusters.
if(TARGET keelson AND TARGET kube-controller-manager AND EXISTS /usr/bin/python3)
  add_test(NAME keelson.cases COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/run ${CMAKE_BINARY_DIR}/bin)
  add_test(NAME keelson.full COMMAND ${CMAKE_SOURCE_DIR}/bench/full --nodes 2 --rate 1 --seconds 0 --signal TERM --untimed
    ${CMAKE_BINARY_DIR}/bin)
  kvs_label_tests(keelson 600 keelson.cases keelson.full)
endif()
# Skipped where there is no root or no container runtime.
if(TARGET keelson AND TARGET images AND TARGET kubelet AND EXISTS /usr/bin/python3 AND NOT KVS_TSAN)
  add_test(NAME keelson.machines COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/machines --bin ${CMAKE_BINARY_DIR}/bin)
  kvs_label_tests(node 900 keelson.machines)
  set_tests_properties(keelson.machines PROPERTIES SKIP_RETURN_CODE 77 COST 100)
endif()
