# Processes under faults, one ctest per scenario. The same scenarios run on etcd by hand:
#   test/integration/run --server /usr/bin/etcd
add_executable(falsify falsify.c)
target_link_libraries(falsify PRIVATE kvs_options kvs_mvcc kvs_backend kvs_base)
set_target_properties(falsify PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test)
kvs_preload_library(stall)
if(NOT KVS_TSAN) # see test/nemesis
  set(skew_library ${PROJECT_BINARY_DIR}/test/libskew.so)
endif()
kvs_suite(integration COMMAND run --server ${bin}/kvstored LOAD 2
  ENVIRONMENT KEELSON_FALSIFY=${PROJECT_BINARY_DIR}/test/falsify KEELSON_STALL_LIBRARY=${PROJECT_BINARY_DIR}/test/libstall.so
    KEELSON_SKEW_LIBRARY=${skew_library}
  CASES QUICK_CASES keepalive_through_a_follower SERIAL_CASES leader_killed_under_load leader_killed_under_many_clients
  WAITING_CASES a_backup_that_nobody_reads_ends)

# The objects of the other engine take the place of the library's own. make libraft runs all scenarios on that engine.
if(RAFT_FOUND AND KVS_RAFT_CORE STREQUAL "own")
  get_target_property(sources kvstored SOURCES)
  get_target_property(libraries kvstored LINK_LIBRARIES)
  list(TRANSFORM sources PREPEND ${PROJECT_SOURCE_DIR}/server/kvstored/)
  add_executable(kvstored_libraft ${sources} ${KVS_ENGINE_LIBRAFT})
  target_link_libraries(kvstored_libraft PRIVATE ${libraries} PkgConfig::RAFT)
  set_target_properties(kvstored_libraft PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test)
  kvs_suite(integration.libraft COMMAND run --server ${PROJECT_BINARY_DIR}/test/kvstored_libraft
    members_join_by_a_secret a_stopping_voter_hands_its_vote_over a_crashed_member_shows_no_older_state LOAD 2 COST 60)
endif()
