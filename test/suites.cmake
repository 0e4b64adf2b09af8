# kvs_suite(GROUP.NAME COMMAND script [argument...] ...) registers a Python script of the calling folder, with the label GROUP.
#
#   TIMEOUT seconds   of each test; the default is 300
#   LOAD slots        ctest runs with 5 slots for each core: 4 keeps a core busy, 1 mostly waits. The default is 4.
#   COST seconds      about how long it takes; ctest starts the longest first
#   ENVIRONMENT NAME=VALUE...
#   OPTIONAL          exit status 77 is a skip, not a failure
#   QUICK             it has the label `quick` and so is part of `make test`: it needs no root, browser or download
#   CASES             each name that `script --list` prints is a test GROUP.NAME.CASE, which may skip itself
#
# With CASES, these take regular expressions for whole names:
#
#   QUICK_CASES       these are quick
#   SLOW_CASES        these are not, although the suite is; QUICK_CASES overrides this
#   WAITING_CASES     these wait for real timers, so they take one slot and start early
#   SERIAL_CASES      these measure time, so nothing runs beside them
set(bin ${PROJECT_BINARY_DIR}/bin)

function(kvs_suite name)
  cmake_parse_arguments(PARSE_ARGV 1 SUITE "OPTIONAL;QUICK;CASES" "TIMEOUT;LOAD;COST"
    "COMMAND;ENVIRONMENT;QUICK_CASES;SLOW_CASES;WAITING_CASES;SERIAL_CASES")
  if(SUITE_UNPARSED_ARGUMENTS OR NOT SUITE_COMMAND)
    message(FATAL_ERROR "kvs_suite(${name}): COMMAND is missing, or these are unknown: ${SUITE_UNPARSED_ARGUMENTS}")
  endif()
  if(NOT SUITE_TIMEOUT)
    set(SUITE_TIMEOUT 300)
  endif()
  if(NOT SUITE_LOAD)
    set(SUITE_LOAD 4)
  endif()
  string(REGEX MATCH "^[^.]+" labels ${name})
  if(SUITE_QUICK)
    list(APPEND labels quick)
  endif()
  set(command /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/${SUITE_COMMAND})
  set(cache ${PROJECT_BINARY_DIR}/test/cache)
  file(MAKE_DIRECTORY ${cache})

  # The test of a suite with cases only lists them. Its cases take their properties from it.
  if(SUITE_CASES)
    add_test(NAME ${name} COMMAND ${command} --list)
  else()
    add_test(NAME ${name} COMMAND ${command})
  endif()
  kvs_label_tests("${labels}" ${SUITE_TIMEOUT} ${name})
  set_property(TEST ${name} PROPERTY PROCESSORS ${SUITE_LOAD})
  # Without cached bytecode, compiling a suite's modules takes longer than most of its cases.
  set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT
    PYTHONDONTWRITEBYTECODE= PYTHONPYCACHEPREFIX=${cache}/python KEELSON_TEST_CACHE=${cache} ${SUITE_ENVIRONMENT})
  if(SUITE_COST)
    set_property(TEST ${name} PROPERTY COST ${SUITE_COST})
  endif()
  if(SUITE_OPTIONAL)
    set_property(TEST ${name} PROPERTY SKIP_RETURN_CODE 77)
  endif()
  if(SUITE_CASES)
    get_test_property(${name} TIMEOUT timeout)
    get_test_property(${name} ENVIRONMENT environment)
    configure_file(${CMAKE_CURRENT_FUNCTION_LIST_DIR}/cases.cmake.in ${name}.cmake @ONLY)
    set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_BINARY_DIR}/${name}.cmake)
  endif()
endfunction()
