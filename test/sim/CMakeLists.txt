# Whole parts under simulation: virtual disk, virtual time, one seed.
add_library(kvs_sim_disk STATIC sim_disk.c wal_model.c)
target_link_libraries(kvs_sim_disk PRIVATE kvs_options PUBLIC kvs_replica)
target_include_directories(kvs_sim_disk PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})

if(CMOCKA_FOUND)
  kvs_cmocka_tests(sim)
  target_link_libraries(test_replica_wal_crash PRIVATE kvs_sim_disk)
endif()

# Programs with deliberate faults have to fail, by the simulators' own checks: optimised, and in no preset with
# sanitizers. The same sources run with them as core_sim and node_sim. A sanitized archive would bring its runtime
# along, so that base/ and backend/ are among the sources.
function(kvs_sabotaged_program name)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/lib/base/*.c)
  add_executable(${name} ${ARGN} ${sources})
  target_compile_definitions(${name} PRIVATE KVS_SABOTAGE)
  target_compile_options(${name} PRIVATE -O2 -fno-sanitize=all)
  target_link_options(${name} PRIVATE -fno-sanitize=all)
  target_link_libraries(${name} PRIVATE kvs_options PkgConfig::XXHASH Threads::Threads)
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
endfunction()

set(unless_passed ${PROJECT_SOURCE_DIR}/tools/unless-passed)
include(core_sim.cmake)
include(node_sim.cmake)
add_subdirectory(cluster)
