# Our controllers and scheduler against the recording of Kubernetes' own.
if(TARGET kube-controller-manager AND TARGET kube-scheduler AND EXISTS /usr/bin/python3)
  add_test(NAME kube.sidebyside COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/run --bin ${CMAKE_BINARY_DIR}/bin)
  kvs_label_tests(kube 900 kube.sidebyside)
  set_tests_properties(kube.sidebyside PROPERTIES COST 100)
endif()
