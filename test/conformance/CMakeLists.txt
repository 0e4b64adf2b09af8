# A few of Kubernetes' conformance tests, from Debian's source package, on a whole control plane. Their time limits are not for
# ThreadSanitizer.
if(TARGET kube-controller-manager AND EXISTS /usr/bin/python3 AND NOT KVS_TSAN)
  add_test(NAME kube.conformance COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/run-chosen
    --bin ${CMAKE_BINARY_DIR}/bin --upstream ${PROJECT_SOURCE_DIR}/build/kubernetes/bin
    --report ${CMAKE_BINARY_DIR}/conformance)
  kvs_label_tests(kube 1800 kube.conformance)
  set_tests_properties(kube.conformance PROPERTIES SKIP_RETURN_CODE 77 COST 450)
endif()
