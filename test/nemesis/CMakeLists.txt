# A seeded minute of `make nemesis`, and the tests of its checker.
add_library(skew MODULE skew.c)
target_compile_options(skew PRIVATE -fno-sanitize=all)
target_link_options(skew PRIVATE -fno-sanitize=all)
target_link_libraries(skew PRIVATE kvs_options)
set_target_properties(skew PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test)

kvs_suite(nemesis.checker COMMAND check_the_check QUICK)
# skew.c replaces a call that ThreadSanitizer has to see.
if(NOT KVS_TSAN)
  kvs_suite(nemesis.minute COMMAND run --server ${bin}/kvstored --skew $<TARGET_FILE:skew> --seconds 60 --seed 1
    --report ${PROJECT_BINARY_DIR}/nemesis OPTIONAL COST 80 TIMEOUT 1200) # the first run builds etcd's Go client
endif()
