# The linker's --wrap does not work with link-time optimisation, and one thread needs no ThreadSanitizer.
if(NOT TARGET kvs_kube_kubelet_driver OR CMAKE_INTERPROCEDURAL_OPTIMIZATION OR KVS_TSAN OR CMAKE_CROSSCOMPILING)
  return()
endif()

file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
list(FILTER sources EXCLUDE REGEX "/cluster/(main|sandbox)\\.c$")
add_library(kvs_cluster_sim OBJECT ${sources})
foreach(name settings config config_files field_flags placement)
  target_sources(kvs_cluster_sim PRIVATE ${PROJECT_SOURCE_DIR}/server/kubelet/${name}.c)
endforeach()
target_include_directories(kvs_cluster_sim PUBLIC . ${PROJECT_SOURCE_DIR}/server)
target_compile_definitions(kvs_cluster_sim PUBLIC SIM_STORIES="${CMAKE_CURRENT_SOURCE_DIR}/stories")
target_link_libraries(kvs_cluster_sim PUBLIC kvs_options kvs_kube_api kvs_kube_component kvs_kube_controllers
  kvs_kube_cloud kvs_kube_scheduler_driver kvs_kube_kubelet_driver kvs_kube_proxy kvs_server_shared PkgConfig::XXHASH)

# Every function that the simulator defines as __wrap_NAME replaces NAME.
set(wraps ${CMAKE_CURRENT_BINARY_DIR}/wraps)
add_custom_command(OUTPUT ${wraps}
  COMMAND grep -ohE "__wrap_\\w+" ${sources} sandbox.c | sed s/__wrap_/--wrap=/ | sort -u > ${wraps}
  DEPENDS ${sources} sandbox.c WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR} VERBATIM)

# Further sources take the place of the same files in the product's libraries.
function(kvs_cluster_sim_program name)
  add_executable(${name} ${ARGN} main.c sandbox.c ${wraps})
  target_link_libraries(${name} PRIVATE kvs_cluster_sim)
  target_link_options(${name} PRIVATE -Wl,@${wraps} -Wl,-z,now)
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
endfunction()

kvs_cluster_sim_program(cluster_sim)
add_test(NAME sim.cluster COMMAND $<TARGET_FILE:cluster_sim> --seeds 500)
add_test(NAME sim.cluster_replay COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/replay $<TARGET_FILE:cluster_sim>)
add_test(NAME sim.cluster_mutants_fit COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/mutants check)
kvs_label_tests("sim;quick" 1200 sim.cluster sim.cluster_replay sim.cluster_mutants_fit)
set_tests_properties(sim.cluster PROPERTIES COST 80)

set(kube ${PROJECT_SOURCE_DIR}/lib/kube)

file(GLOB_RECURSE measured CONFIGURE_DEPENDS ${kube}/control/*.c ${kube}/node/kubelet/worker/worker*.c)
kvs_cluster_sim_program(cluster_sim_covered EXCLUDE_FROM_ALL ${measured})
target_compile_definitions(cluster_sim_covered PRIVATE SIM_COVERAGE)
target_compile_options(cluster_sim_covered PRIVATE -O0 --coverage)
target_link_options(cluster_sim_covered PRIVATE --coverage)

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS mutants.txt)
file(STRINGS mutants.txt mutants REGEX "^[a-z]")
list(TRANSFORM mutants REPLACE " .*" "" OUTPUT_VARIABLE names)
list(JOIN names "," names)
list(TRANSFORM mutants REPLACE ".* " "" OUTPUT_VARIABLE files)
list(REMOVE_DUPLICATES files)
list(TRANSFORM files PREPEND ${kube}/ OUTPUT_VARIABLE originals)
list(TRANSFORM files PREPEND ${CMAKE_CURRENT_BINARY_DIR}/sabotaged/ OUTPUT_VARIABLE copies)
add_custom_command(OUTPUT ${copies}
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/mutants write ${CMAKE_CURRENT_BINARY_DIR}/sabotaged
  DEPENDS ${originals} mutants mutants.txt VERBATIM)
kvs_cluster_sim_program(cluster_sim_sabotaged EXCLUDE_FROM_ALL ${copies})
target_compile_options(cluster_sim_sabotaged PRIVATE -Wno-misleading-indentation)
target_compile_definitions(cluster_sim_sabotaged PRIVATE SIM_MUTANTS=",${names},")
