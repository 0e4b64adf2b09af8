# Skipped without root, a container runtime, Chromium or the page.
if(TARGET keelson AND TARGET images AND TARGET kubelet AND EXISTS /usr/bin/python3 AND NOT KVS_TSAN)
  add_test(NAME node.console COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/run --bin ${CMAKE_BINARY_DIR}/bin)
  kvs_label_tests(node 900 node.console)
  set_tests_properties(node.console PROPERTIES SKIP_RETURN_CODE 77 COST 100)
endif()
