# A seeded minute of `make nemesis`, and the tests of its checker.
if(NOT TARGET kvstored OR NOT EXISTS /usr/bin/python3)
  return()
endif()
add_library(skew MODULE skew.c)
target_compile_options(skew PRIVATE -fno-sanitize=all)
target_link_options(skew PRIVATE -fno-sanitize=all)
target_link_libraries(skew PRIVATE kvs_options)
set_target_properties(skew PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test)

add_test(NAME nemesis.checker COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_the_check)
kvs_label_tests(nemesis 60 nemesis.checker)
# skew.c replaces a call that ThreadSanitizer has to see.
if(NOT KVS_TSAN)
  add_test(NAME nemesis.minute COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/run --server $<TARGET_FILE:kvstored>
    --skew $<TARGET_FILE:skew> --seconds 60 --seed 1 --report ${PROJECT_BINARY_DIR}/nemesis)
  kvs_label_tests(nemesis 1200 nemesis.minute) # the first run builds etcd's Go client
  set_tests_properties(nemesis.minute PROPERTIES SKIP_RETURN_CODE 77)
endif()
