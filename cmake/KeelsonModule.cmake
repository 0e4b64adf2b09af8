# kvs_module(mvcc SRCS store.c txn.c DEPS base backend [LIBS PkgConfig::UV])
#   A folder of lib/ as the static target kvs_mvcc, linked only with what it declares.
function(kvs_module name)
  cmake_parse_arguments(M "" "" "SRCS;DEPS;LIBS" ${ARGN})
  add_library(kvs_${name} STATIC ${M_SRCS})
  target_link_libraries(kvs_${name} PRIVATE kvs_options)
  foreach(dep ${M_DEPS})
    target_link_libraries(kvs_${name} PUBLIC kvs_${dep})
  endforeach()
  target_link_libraries(kvs_${name} PUBLIC ${M_LIBS})
endfunction()

# kvs_program(kvstored SRCS main.c DEPS node client)
function(kvs_program name)
  cmake_parse_arguments(P "" "" "SRCS;DEPS;LIBS" ${ARGN})
  add_executable(${name} ${P_SRCS})
  target_link_libraries(${name} PRIVATE kvs_options ${P_LIBS})
  foreach(dep ${P_DEPS})
    target_link_libraries(${name} PRIVATE kvs_${dep})
  endforeach()
  set_property(GLOBAL APPEND PROPERTY KVS_PROGRAMS ${name})
endfunction()

# kvs_label_tests(unit 120 unit.base_log ...): the label of tests, and their time limit in seconds as
# it is without ThreadSanitizer, which makes a program 5 to 20 times slower. A report ends the
# process at once: a test of its own fails by the status, a server's by its log (test/harness).
# No report is suppressed.
set(KVS_SLOWER_BY 1)
if(KVS_TSAN OR CMAKE_CROSSCOMPILING) # so does an emulator
  set(KVS_SLOWER_BY 8)
endif()
function(kvs_label_tests labels seconds)
  math(EXPR limit_s "${seconds} * ${KVS_SLOWER_BY}")
  set_tests_properties(${ARGN} PROPERTIES LABELS "${labels}" TIMEOUT ${limit_s} PROCESSORS 4) # one core: tools/run-tests
  if(KVS_TSAN)
    set_property(TEST ${ARGN} APPEND PROPERTY ENVIRONMENT
      TSAN_OPTIONS=halt_on_error=1:exitcode=66:second_deadlock_stack=1
      KEELSON_SLOW=8 KEELSON_STEP_S=60 KEELSON_READY_S=120)
  endif()
endfunction()

# Every test_<module>_<what>.c of the calling folder is one cmocka program, linked with
# kvs_<module>; it runs under ctest as <label>.<module>_<what>. Modules below lib/kube have two words,
# and their tests may use all of a Kubernetes object.
function(kvs_cmocka_tests label)
  file(GLOB tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.c)
  if(KVS_RAFT_CORE STREQUAL "libraft")
    list(FILTER tests EXCLUDE REGEX "/test_replica_core_") # of our own engine
  endif()
  foreach(source ${tests})
    get_filename_component(program ${source} NAME_WE)
    string(REGEX REPLACE "^test_" "" what ${program})
    string(REGEX MATCH "^[^_]*_[^_]*" module ${what})
    if(NOT TARGET kvs_${module})
      string(REGEX REPLACE "_.*$" "" module ${what})
    endif()
    if(NOT TARGET kvs_kube AND (what MATCHES "^kube" OR NOT TARGET kvs_${module}))
      continue()
    endif()
    add_executable(${program} ${source})
    set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test)
    target_link_libraries(${program} PRIVATE kvs_options $<TARGET_NAME_IF_EXISTS:kvs_${module}> PkgConfig::CMOCKA)
    target_link_options(${program} PRIVATE ${KVS_QUICK_LINKER})
    if(module MATCHES "^kube_")
      target_link_libraries(${program} PRIVATE kvs_kube)
    endif()
    add_test(NAME ${label}.${what} COMMAND ${program})
    kvs_label_tests("${label};quick" 120 ${label}.${what})
  endforeach()
endfunction()

# kvs_tests_need(REGEX [SRCS ...] [DEPS ...] [INCLUDE ...] [DEFINE ...] [WRAP function...] [OPTIONAL])
#   Adds to the programs test_REGEX of the calling folder. An optional unit test may skip itself with status 77.
function(kvs_tests_need pattern)
  cmake_parse_arguments(T "OPTIONAL" "" "SRCS;DEPS;INCLUDE;DEFINE;WRAP" ${ARGN})
  get_property(programs DIRECTORY PROPERTY BUILDSYSTEM_TARGETS)
  list(FILTER programs INCLUDE REGEX "^test_${pattern}$")
  list(TRANSFORM T_DEPS PREPEND kvs_)
  list(TRANSFORM T_WRAP PREPEND -Wl,--wrap=)
  foreach(program ${programs})
    target_sources(${program} PRIVATE ${T_SRCS})
    target_link_libraries(${program} PRIVATE ${T_DEPS})
    target_include_directories(${program} PRIVATE ${T_INCLUDE})
    target_compile_definitions(${program} PRIVATE ${T_DEFINE})
    if(T_WRAP)
      target_link_options(${program} PRIVATE ${T_WRAP} -fuse-ld=bfd) # lld would also wrap calls within a file
    endif()
    if(T_OPTIONAL)
      string(REGEX REPLACE "^test_" unit. test ${program})
      set_tests_properties(${test} PROPERTIES SKIP_RETURN_CODE 77)
    endif()
  endforeach()
endfunction()
