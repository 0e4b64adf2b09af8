# A seeded minute of `make nemesis`, and the tests of its checker.
kvs_preload_library(skew)

kvs_suite(nemesis.checker COMMAND check_the_check QUICK)
# skew.c replaces a call that ThreadSanitizer has to see.
if(NOT KVS_TSAN)
  kvs_suite(nemesis.minute COMMAND run --server ${bin}/kvstored --skew $<TARGET_FILE:skew> --seconds 60 --seed 1
    --report ${PROJECT_BINARY_DIR}/nemesis OPTIONAL COST 80 TIMEOUT 1200) # the first run builds etcd's Go client
endif()

# For make robustness. These objects take the place of the library's own, so only their faults can be chosen.
get_target_property(sources kvstored SOURCES)
get_target_property(libraries kvstored LINK_LIBRARIES)
list(TRANSFORM sources PREPEND ${PROJECT_SOURCE_DIR}/server/kvstored/)
add_executable(kvstored_sabotaged EXCLUDE_FROM_ALL ${sources} sabotage.c
  ${PROJECT_SOURCE_DIR}/lib/node/node_read.c ${PROJECT_SOURCE_DIR}/lib/watch/hub.c)
target_compile_definitions(kvstored_sabotaged PRIVATE KVS_SABOTAGE)
target_link_libraries(kvstored_sabotaged PRIVATE ${libraries})
set_target_properties(kvstored_sabotaged PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test)
