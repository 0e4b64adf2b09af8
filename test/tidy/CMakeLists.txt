add_test(NAME tidy.rules
  COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/check --build ${CMAKE_BINARY_DIR})
add_test(NAME tidy.self COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_the_check)
kvs_label_tests(tidy 600 tidy.rules tidy.self)
add_test(NAME tidy.absent COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/absent ${CMAKE_BINARY_DIR})
kvs_label_tests(tidy 900 tidy.absent)
set_tests_properties(tidy.absent PROPERTIES SKIP_RETURN_CODE 77)
