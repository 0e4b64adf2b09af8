# The simulated cluster of whole nodes. The second program is built from the library's sources with
# deliberate faults that can be switched on; nothing of that is in the product.
file(GLOB node_sim_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/node_*.c)
set(sim_lib ${CMAKE_SOURCE_DIR}/lib)

# The node without sockets: what kvstored adds to it has tests of its own.
file(GLOB node_pure_sources CONFIGURE_DEPENDS
  ${sim_lib}/node/node.c ${sim_lib}/node/node_*.c ${sim_lib}/node/ident*.c
  ${sim_lib}/node/digest.c ${sim_lib}/node/founding.c ${sim_lib}/node/levels.c ${sim_lib}/node/voters.c)
add_executable(node_sim ${node_sim_sources} ${node_pure_sources})
target_link_libraries(node_sim PRIVATE kvs_options kvs_base kvs_backend kvs_mvcc kvs_lease kvs_watch
  kvs_apply kvs_replica kvs_sim_disk PkgConfig::OPENSSL)
set_target_properties(node_sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)

add_test(NAME sim.node_random COMMAND ${unless_passed} $<TARGET_FILE:node_sim> --seeds 20)
if(NOT KVS_TSAN) # one thread: nothing to find in more of them
  add_test(NAME sim.node_random_more COMMAND ${unless_passed} $<TARGET_FILE:node_sim> --start 21 --seeds 40)
  kvs_label_tests(sim 400 sim.node_random_more)
  set_tests_properties(sim.node_random_more PROPERTIES COST 60)
endif()
add_test(NAME sim.node_repeatable COMMAND node_sim --repeat 42)
add_test(NAME sim.node_repeatable_with_damage COMMAND node_sim --repeat 41)
kvs_label_tests("sim;quick" 180 sim.node_random sim.node_repeatable sim.node_repeatable_with_damage)

# Lives that once failed. What a seed lives through changes with the code; what it showed has a unit
# test as well (test_node_peers, test_replica_guests).
#   23638, 20270  restarted while only the log named the member whose vote was needed: no leader
#   20004         slept while the others were replaced: refused its leader
#   757           snapshots for members that had been removed kept all others waiting
foreach(seed 23638 20270 20004 757)
  add_test(NAME sim.node_seed_${seed} COMMAND node_sim --seed ${seed})
  kvs_label_tests("sim;quick" 180 sim.node_seed_${seed})
endforeach()

# --- sabotage ---

set(sabotage_sources ${node_pure_sources})
foreach(module jws auth backend mvcc lease watch apply)
  file(GLOB sources CONFIGURE_DEPENDS ${sim_lib}/${module}/*.c)
  list(APPEND sabotage_sources ${sources})
endforeach()
file(GLOB sources CONFIGURE_DEPENDS ${sim_lib}/replica/*.c)
list(FILTER sources EXCLUDE REGEX "/peer_(cert|conn|copy|guest|info|link|parser|transport)\\.c$")
list(APPEND sabotage_sources ${sources})
kvs_sabotaged_program(node_sim_sabotaged ${node_sim_sources} ${sabotage_sources} sim_disk.c)
target_link_libraries(node_sim_sabotaged PRIVATE lmdb PkgConfig::OPENSSL PkgConfig::CRYPT PkgConfig::YYJSON)

add_test(NAME sim.node_sabotage COMMAND ${unless_passed} $<TARGET_FILE:node_sim_sabotaged> --mutants --seeds 3000)
kvs_label_tests("sim;sabotage;slow" 3000 sim.node_sabotage)

# The seeds up to 2,000 that do not run with sanitizers.
add_custom_target(sim-2000
  COMMAND ${unless_passed} $<TARGET_FILE:node_sim> --start 61 --seeds 1940 --jobs 2
  COMMAND ${unless_passed} $<TARGET_FILE:core_sim> --start 201 --seeds 1800
  DEPENDS node_sim core_sim
  USES_TERMINAL)
