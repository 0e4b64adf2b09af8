# Skipped where there is no root or no container runtime.
if(TARGET keelson AND TARGET images AND TARGET kubelet AND EXISTS /usr/bin/python3 AND NOT KVS_TSAN)
  add_test(NAME node.pods COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/run --bin ${CMAKE_BINARY_DIR}/bin)
  kvs_label_tests(node 1500 node.pods)
  set_tests_properties(node.pods PROPERTIES SKIP_RETURN_CODE 77 COST 400)
  add_test(NAME node.socket COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/socket-test ${CMAKE_BINARY_DIR}/bin
    confinement.supplemental_groups lifecycle.static_pod)
  kvs_label_tests(node 600 node.socket)
  set_tests_properties(node.socket PROPERTIES SKIP_RETURN_CODE 77)
endif()
