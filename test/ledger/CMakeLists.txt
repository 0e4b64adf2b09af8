# Every field and flag has a test of its effect, or is known to be unsupported.
if(TARGET kubelet AND TARGET kvstored AND TARGET kvctl AND EXISTS /usr/bin/python3)
  add_test(NAME ledger.check COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/check --bin ${CMAKE_BINARY_DIR}/bin)
  add_test(NAME ledger.self COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_the_check)
  kvs_label_tests(ledger 300 ledger.check ledger.self)
endif()
