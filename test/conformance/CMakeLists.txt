if(EXISTS /usr/bin/python3)
  add_test(NAME conformance.verdicts COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/verdicts)
  kvs_label_tests(kube 60 conformance.verdicts)
endif()
